import { crc32 } from "node:zlib";
import type { PartitionState } from "../../../../src/core/broker/partition/partition-state.ts";
import { QueueState } from "../../../../src/core/broker/queues/state/queue-state.ts";
import { OpenTransactions } from "../../../../src/core/broker/transactions/participant/open-transactions.ts";
import type { Problem } from "../violation.ts";

/** Compares the state of each replica of a partition with that of the first replica that has applied the same entry. */
export class SameTransactionState {
  /** By log index. */
  readonly #digests = new Map<number, number>();

  applied(index: number, state: PartitionState): Problem | undefined {
    const actual = digestOf(state);
    const expected = this.#digests.getOrInsert(index, actual);
    if (expected === actual) return undefined;
    return {
      invariant: "all replicas have the same state of transactions, also after restoring a snapshot",
      expected: `the digest ${expected} after entry ${index}`,
      actual: `the digest ${actual}`,
    };
  }
}

/** Includes what a replica derives from a snapshot, because the snapshot itself would not show an error in it. */
function digestOf(state: PartitionState): number {
  const open = state.find(OpenTransactions);
  const holders = [...(open?.all.values() ?? [])].flatMap(({ offsets }) =>
    offsets.map(({ group }) => open?.holderOf(group)?.producerId),
  );
  const heldJobs = [...(state.find(QueueState)?.groups.values() ?? [])].map(({ held }) => held.size);
  return crc32(
    `${open?.firstNeededOffset() ?? Number.POSITIVE_INFINITY} ${holders} ${heldJobs}`,
    crc32(state.snapshot()),
  );
}
