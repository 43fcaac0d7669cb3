import assert from "node:assert/strict";
import { test } from "node:test";
import { PartitionState } from "../../../../src/core/broker/partition/partition-state.ts";
import { AbortedOffsets } from "../../../../src/core/broker/transactions/participant/aborted-offsets.ts";
import { installedModules } from "../../../../src/installed/state.ts";
import { checkTransactions } from "./check-transactions.ts";
import { RecordLedger } from "./record-ledger.ts";
import { SameTransactionState } from "./same-transaction-state.ts";
import type { CommittedRead, GroupProgress, ProgramTransaction, TransactionHistory } from "./transaction-history.ts";

const SOURCE = { group: "g", partition: "in/0", offset: 0 };

interface Changes {
  readonly transaction?: Partial<ProgramTransaction>;
  readonly read?: Partial<CommittedRead>;
  readonly progress?: Partial<GroupProgress>;
  /** The markers of the second attempt in `a/0` and `b/0`. */
  readonly markers?: readonly ["committed" | "aborted", "committed" | "aborted"];
  readonly firstAttempt?: "committed" | "aborted";
  readonly history?: Partial<TransactionHistory>;
}

const transactionWith = (changes: Partial<ProgramTransaction> = {}): ProgramTransaction => ({
  name: "t",
  writes: [
    { partition: "a/0", value: "x" },
    { partition: "b/0", value: "y" },
  ],
  source: SOURCE,
  instance: { name: "n", startedAt: 0, knownAt: 1 },
  requestedAt: 10,
  outcome: "committed",
  offsets: [1, 0],
  ...changes,
});

/**
 * Checks a correct history with some changes: a transaction processes a record, and its second attempt commits at
 * time 20.
 */
function violatedBy({
  transaction,
  read,
  progress,
  markers = ["committed", "committed"],
  firstAttempt = "aborted",
  history,
}: Changes): string | undefined {
  const [source, a, b] = [new RecordLedger(), new RecordLedger(), new RecordLedger()];
  source.append(["input"], undefined, 1);
  a.append(["x"], "1-0", 11);
  a.mark("1-0", firstAttempt, 12);
  a.append(["x"], "1-1", 13);
  b.append(["y"], "1-1", 13);
  a.mark("1-1", markers[0], 30);
  b.mark("1-1", markers[1], 30);
  return checkTransactions({
    logs: new Map(Object.entries({ "in/0": source.records, "a/0": a.records, "b/0": b.records })),
    commits: new Map([["1-1", 20]]),
    transactions: [transactionWith(transaction)],
    reads:
      read === undefined
        ? []
        : [
            {
              reader: "r",
              partition: "a/0",
              at: 25,
              records: [{ offset: 1, value: "x" }],
              range: { from: 0, to: 2 },
              ...read,
            },
          ],
    instances: [],
    progress: [{ group: "g", partition: "in/0", processedBefore: 1, excused: new Set(), ...progress }],
    ...history,
  })?.invariant;
}

const NO_EFFECT: Changes = { markers: ["aborted", "aborted"], transaction: { outcome: "unknown" } };
const successor = (knownAt: number): Changes => ({ history: { instances: [{ name: "n", startedAt: 2, knownAt }] } });
const halfOf = (partition: string, value: string): ProgramTransaction =>
  transactionWith({ writes: [{ partition, value }], offsets: undefined });

const BROKEN: Readonly<Record<string, Changes>> = {
  "invented read": { read: { records: [{ offset: 1, value: "z" }] } },
  "aborted read": { read: { records: [{ offset: 0, value: "x" }], range: undefined } },
  "uncommitted read": { read: { at: 19 } },
  "repeated read": { read: { range: { from: 2, to: 2 } } },
  "skipped read": { read: { records: [] } },
  "an aborted transaction has no effect": { transaction: { outcome: "aborted" } },
  "a transaction is committed once": { firstAttempt: "committed" },
  "the result of a transaction names its records": { transaction: { offsets: [0, 0] } },
  "partial transaction": { markers: ["committed", "aborted"], transaction: { outcome: "unknown" } },
  "a committed transaction is visible": { markers: ["aborted", "aborted"] },
  "a fenced instance commits nothing": successor(9),
  "doubled effect": { history: { transactions: [halfOf("a/0", "x"), halfOf("b/0", "y")] } },
  "lost effect": NO_EFFECT,
  "effect without progress": { progress: { processedBefore: 0 } },
};

for (const [invariant, changes] of Object.entries(BROKEN))
  test(`the check finds: ${invariant}`, () => assert.equal(violatedBy(changes), invariant));

test("a read between the commit and the marker, a commit before the next instance, and a trimmed source are no violations", () => {
  assert.equal(violatedBy({ read: {} }), undefined);
  assert.equal(violatedBy(successor(11)), undefined);
  assert.equal(violatedBy({ ...NO_EFFECT, progress: { excused: new Set([0]) } }), undefined);
});

test("a trim must not delete a record of an open transaction", () => {
  const ledger = new RecordLedger();
  ledger.append(["plain"], undefined, 1);
  ledger.append(["open"], "1-0", 2);

  assert.equal(ledger.trim(1, 3), undefined);
  assert.equal(ledger.trim(2, 4)?.invariant, "a trim stops at the readable offset");
});

test("replicas must have the same state after the same entry", () => {
  const [same, other] = [new SameTransactionState(), new PartitionState(installedModules)];
  other.stateOf(AbortedOffsets).offsets.add(0, 1);

  assert.equal(same.applied(1, new PartitionState(installedModules)), undefined);
  assert.equal(same.applied(1, new PartitionState(installedModules)), undefined);
  assert.match(same.applied(1, other)?.invariant ?? "", /same state/);
});
