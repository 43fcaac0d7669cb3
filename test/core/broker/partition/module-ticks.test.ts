import assert from "node:assert/strict";
import { test } from "node:test";
import { ModuleTicks } from "../../../../src/core/broker/partition/module-ticks.ts";
import { EntryKind } from "../../../../src/core/replica/replica-ports.ts";
import { installedModules } from "../../../../src/installed/state.ts";
import { batchOf, headerOf } from "../../../support/batches.ts";
import { settle } from "../../../support/fake-clock.ts";
import { immediateLane } from "../../../support/immediate-lane.ts";
import { fixture } from "../fixture.ts";

test("a leader forgets idle producers by an entry in the log, and proposes nothing where nobody writes", async () => {
  const { dataPlane, replica, clock } = fixture();
  const ticks = new ModuleTicks(
    {
      replicas: () => [replica],
      leaderships: dataPlane.leaderships,
      clock,
      lane: immediateLane,
      settings: { producers: { expireMs: 60_000, perPartitionMax: 1_000 } },
    },
    installedModules,
  );
  const entries = (): number => replica.frames.filter(({ kind }) => kind === EntryKind.producers).length;
  const pass = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += 1_000) {
      clock.advance(1_000);
      await settle();
    }
  };
  replica.propose(
    { kind: EntryKind.records, batch: { ...headerOf(batchOf(["a"])), producerId: 7 }, body: batchOf(["a"]).body },
    () => {},
  );
  await settle();
  await pass(59_000);
  assert.ok(replica.producers.get(7) !== undefined);
  assert.equal(entries(), 1, "one entry begins to count the idle time");
  replica.serving = false;
  await pass(10_000);
  assert.ok(replica.producers.get(7) !== undefined);
  replica.serving = true;
  await pass(10_000);
  assert.deepEqual([replica.producers.size, entries()], [0, 2]);
  await pass(200_000);
  assert.equal(entries(), 2);
  ticks.stop();
});
