import assert from "node:assert/strict";
import { test } from "node:test";
import { type CallContext, ownCall } from "../../../../../src/base/call-context.ts";
import { QuireError } from "../../../../../src/base/errors.ts";
import type { AmqpRouting } from "../../../../../src/protocols/amqp/service/amqp-routing.ts";
import { MetadataLease } from "../../../../../src/protocols/amqp/service/topology/metadata-lease.ts";
import { FakeClock, settle } from "../../../../support/fake-clock.ts";

test("a broker that stays 1.5 s behind a stream of changes answers a declaration once it has the changes that came before", async () => {
  const clock = new FakeClock();
  const watchers = new Set<() => void>();
  const watch = (changed: () => void) => {
    watchers.add(changed);
    return () => watchers.delete(changed);
  };
  const amqp = { version: 0 };
  const view = { ready: true, self: 2, controller: 1, section: () => amqp, watch };
  const calls = { version: async () => amqp.version + 15 };
  const lease = new MetadataLease({ clock, view, amqp: { calls } } as unknown as AmqpRouting);
  let versionSeen: number | undefined;
  void lease.catchUp(ownCall(() => 30_000))?.then(() => {
    versionSeen = amqp.version;
  });
  for (let change = 0; change < 40; change++) {
    await settle();
    clock.advance(100);
    amqp.version += 1;
    for (const changed of [...watchers]) changed();
  }
  assert.equal(versionSeen, 15);
});

test("a controller that takes 1.5 s for every answer delays a declaration, and does not fail it", async () => {
  const clock = new FakeClock();
  const view = {
    ready: true,
    self: 2,
    controller: 1,
    section: () => ({ version: 3 }),
    watch: () => () => {},
  };
  const version = (_request: unknown, { remainingMs }: CallContext) =>
    new Promise((resolve, reject) => {
      if (remainingMs() < 1_500) clock.after(remainingMs(), () => reject(new QuireError("DEADLINE", "no answer")));
      else clock.after(1_500, () => resolve(3));
    });
  const lease = new MetadataLease({ clock, view, amqp: { calls: { version } } } as unknown as AmqpRouting);
  const caughtUp = lease.catchUp(ownCall(() => 30_000));
  const passTime = async (): Promise<void> => {
    for (let step = 0; step < 120; step++) {
      await settle();
      clock.advance(100);
    }
  };
  await assert.doesNotReject(Promise.all([caughtUp, passTime()]));
});
