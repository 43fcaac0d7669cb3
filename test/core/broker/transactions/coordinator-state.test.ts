import assert from "node:assert/strict";
import { test } from "node:test";
import { transactionLimits } from "../../../../src/base/limits.ts";
import { EntryKind } from "../../../../src/base/records/entry-kind.ts";
import { encodeSteps } from "../../../../src/core/broker/formats/steps-codec.ts";
import type { NamedInstance } from "../../../../src/core/broker/transactions/transactions-port.ts";
import { TransactionLog } from "./transaction-log.ts";

function coordinator() {
  const log = new TransactionLog();
  return {
    log,
    register: (producerId: number, named?: NamedInstance, nowMs?: number) =>
      log.decide({ kind: "register", producerId, timeoutMs: 1_000, description: "", named }, nowMs),
    commit: (producerId: number, epoch: number) => log.decide({ kind: "commit", producerId, epoch, participants: [5] }),
    abort: (producerId: number, epoch: number) => log.decide({ kind: "abort", producerId, epoch }),
  };
}

test("the first decision about a transaction is final", () => {
  const { log, register, commit, abort } = coordinator();
  register(1);
  assert.deepEqual(
    [abort(1, 0), commit(1, 0), commit(1, 1), abort(1, 1)],
    ["aborts", "aborted", "commits", "committed"],
  );
  log.decide({ kind: "complete", names: ["1-1"] });
  assert.deepEqual([abort(1, 2), commit(1, 1), log.coordinator.committing.size], ["aborts", "committed", 0]);
  assert.deepEqual([commit(1, 3), commit(1, 1), commit(1, 2)], ["commits", "superseded", "superseded"]);
});

test("a new instance of a name fences the producers of earlier ones, but not their commits", () => {
  const { log, register, commit } = coordinator();
  register(1, { producerId: 7, epoch: 0 });
  register(2);
  commit(1, 0);
  log.decide({ kind: "fence", producerId: 7, epoch: 10 });
  log.decide({ kind: "fence", producerId: 7, epoch: 5 });
  assert.deepEqual([commit(1, 0), commit(1, 1), commit(2, 0)], ["committed", "fenced", "commits"]);
  assert.deepEqual(
    [register(3, { producerId: 7, epoch: 5 }), register(4, { producerId: 7, epoch: 10 }), commit(4, 0)],
    ["fenced", "done", "commits"],
  );
});

test("an idle producer is forgotten and commits nothing more, while its undelivered commit stays", () => {
  const { register, commit } = coordinator();
  register(1);
  commit(1, 0);
  register(2, undefined, 1_000 + transactionLimits.producerIdleMs);
  assert.deepEqual([commit(1, 0), commit(1, 1)], ["committed", "unknown"]);
});

test("a user who floods a coordinator displaces only its own producers, unless the steps are from below feature level 9", () => {
  for (const [isFair, expected] of [
    [true, "commits"],
    [undefined, "unknown"],
  ] as const) {
    const { log, commit } = coordinator();
    const owners = ["ada", ...Array.from({ length: transactionLimits.producersPerCoordinator + 500 }, () => "eve")];
    const steps = owners.map((owner, at) =>
      JSON.stringify({ kind: "register", producerId: at + 1, timeoutMs: 1_000, description: "", owner, isFair }),
    );
    log.apply(EntryKind.coordinatorSteps, encodeSteps(steps), { acceptedTimeMs: 1_000 });
    assert.deepEqual([commit(1, 0), commit(2, 0)], [expected, "unknown"]);
    assert.ok(log.coordinator.producers.size <= transactionLimits.producersPerCoordinator);
  }
});
