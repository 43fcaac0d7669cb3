import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../../src/base/ports.ts";
import { GroupExpiry } from "../../../src/core/cluster/group-expiry.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { FakeGroupsView } from "../../support/fake-groups-view.ts";
import { wallTime } from "../../support/wall-time.ts";
import { change, member } from "./group-examples.ts";

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test("the controller deletes groups that have had no members for the configured time", async () => {
  const clock = new FakeClock();
  const groups = new FakeGroupsView();
  const replica = { role: "follower", serving: false } as { role: "leader" | "follower"; serving: boolean };
  const expiry = new GroupExpiry({
    groups,
    admin: groups,
    metadata: () => replica,
    clock,
    time: wallTime(clock),
    logger: silentLogger,
    expireMs: 1_000,
  });
  const nowMs = clock.wallMs();
  await groups.changeGroup({ ...change(undefined, { nowMs }), group: "idle" });
  await groups.changeGroup({ ...change(undefined, { nowMs: nowMs + 900 }), group: "fresh" });
  await groups.changeGroup({ ...change(undefined, { nowMs, entered: [member("a")] }), group: "busy" });
  const names = (): string[] => groups.groups().map(({ name }) => name);
  clock.advance(1_100);
  await settled();
  assert.equal(names().length, 3, "only the controller deletes groups");
  replica.role = "leader";
  replica.serving = true;
  clock.advance(100);
  await settled();
  assert.deepEqual(names(), ["busy", "fresh"]);
  clock.advance(5_000);
  await settled();
  assert.deepEqual(names(), ["busy"]);
  expiry.stop();
});
