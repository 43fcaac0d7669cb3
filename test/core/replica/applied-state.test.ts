import assert from "node:assert/strict";
import { test } from "node:test";
import { Slots } from "../../../src/base/algorithms/slots.ts";
import { logIndex, offset, term } from "../../../src/base/ids.ts";
import { PartitionState } from "../../../src/core/broker/partition/partition-state.ts";
import { AppliedState } from "../../../src/core/replica/applied-state.ts";
import { installedModules } from "../../../src/installed/state.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";
import { frames } from "../../support/frames.ts";
import { MemoryStore } from "../../support/memory-store.ts";
import { wallTime } from "../../support/wall-time.ts";
import { MemoryLog } from "../storage/memory-log.ts";
import { SET } from "./replica-cluster.ts";

test("a snapshot that ends before the applied records is refused, and the records stay", async () => {
  const clock = new FakeClock();
  const settings = { segmentBytes: 1 << 20, segmentAgeMs: 0, flush: "batch", flushIntervalMs: 1 } as const;
  const log = new MemoryLog({
    clock,
    time: wallTime(clock),
    settings,
    callbacks: { onSynced: () => undefined, onFailed: assert.ifError },
  });
  log.append(frames(1, 5));
  await settle();
  const configuration = { voters: [], learners: [], w: 1, r: 1 };
  const machine = new PartitionState(installedModules);
  const restoredFrom = { index: logIndex(0), nextOffset: offset(0), configuration };
  const state = new AppliedState(
    {
      replicaSetId: SET,
      log,
      store: new MemoryStore(),
      machine,
      cutPolicy: "records",
      restoredFrom,
      snapshotsKept: [],
      budget: { applyReads: new Slots(1) },
    },
    { onApplied: () => undefined, onAdvanced: () => undefined, onCompacted: () => undefined, fail: assert.ifError },
  );
  state.applyThrough(logIndex(5));
  await settle();

  assert.throws(
    () =>
      state.install(
        { index: logIndex(7), term: term(2), configuration },
        { nextOffset: offset(4), state: machine.snapshot() },
      ),
    {
      reason: "REPLICA_FAILED",
      message:
        /snapshot at entry 7 ends at offset 4, but this replica has committed records up to offset 5: one of the two disks has lost/,
    },
  );
  await settle();
  assert.deepEqual([log.startOffset, log.endOffset], [0, 5]);
});
