import assert from "node:assert/strict";
import { test } from "node:test";
import { ownCall } from "../../../../src/base/call-context.js";
import { AMQP_LEVEL } from "../../../../src/base/feature-level.js";
import { MetadataLease } from "../../../../src/routing/amqp/topology/metadata-lease.js";
import type { Routing } from "../../../../src/routing/routing.js";
import { FakeClock, settle } from "../../../support/fake-clock.js";

test("a broker that stays 1.5 s behind a stream of changes answers a declaration once it has the changes that came before", async () => {
  const clock = new FakeClock();
  const watchers = new Set<() => void>();
  const watch = (changed: () => void) => {
    watchers.add(changed);
    return () => watchers.delete(changed);
  };
  const view = { ready: true, self: 2, controller: 1, featureLevel: AMQP_LEVEL, amqp: { version: 0 }, watch };
  const forwarder = { run: async () => view.amqp.version + 15 };
  const lease = new MetadataLease({ clock, view, forwarder } as unknown as Routing);
  let versionSeen: number | undefined;
  void lease.catchUp(ownCall(() => 30_000))?.then(() => {
    versionSeen = view.amqp.version;
  });
  for (let change = 0; change < 40; change++) {
    await settle();
    clock.advance(100);
    view.amqp.version += 1;
    for (const changed of [...watchers]) changed();
  }
  assert.equal(versionSeen, 15);
});
