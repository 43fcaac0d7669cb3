import { crc32 } from "node:zlib";
import { firstPosition } from "../../../../src/core/broker/formats/first-position.ts";
import type { QueueState } from "../../../../src/core/broker/queues/state/queue-state.ts";
import { type TriedJob, UNTRIED } from "../../../../src/core/broker/queues/state/tried-jobs.ts";
import type { Problem } from "../violation.ts";

const FIELDS = Object.keys(UNTRIED) as (keyof TriedJob)[];

/**
 * Compares the queue state of each replica of a partition with that of the first replica that has applied the same
 * entry.
 */
export class SameQueueState {
  /** After each entry that may change the state, in the order of the log. */
  readonly #digests: { readonly index: number; readonly digest: number }[] = [];

  /** A replica has applied an entry that may change the state. */
  applied(index: number, state: QueueState): Problem | undefined {
    if (index <= (this.#digests.at(-1)?.index ?? 0)) return this.problemAt(index, state);
    this.#digests.push({ index, digest: digestOf(state) });
    return undefined;
  }

  /** Checks a state after any applied entry, such as the last one of a snapshot. */
  problemAt(index: number, state: QueueState | undefined): Problem | undefined {
    const first =
      this.#digests[firstPosition(this.#digests.length, (at) => (this.#digests[at]?.index ?? 0) > index) - 1];
    const [expected, actual] = [first?.digest ?? 0, digestOf(state)];
    if (expected === actual) return undefined;
    return {
      invariant: "all replicas have the same queue state, also after restoring a snapshot",
      expected: `the digest ${expected} after entry ${index}`,
      actual: `the digest ${actual}`,
    };
  }
}

/** Reads the jobs themselves too, because a field that `encode` leaves out would go unnoticed. */
function digestOf(state: QueueState | undefined): number {
  if (state === undefined || state.isEmpty) return 0;
  const groups = [...state.groups.values()].map(({ tried, leases, dead }) => [
    [...tried.all.values()].map((job) => FIELDS.map((field) => job[field])),
    [...leases.values()].map(({ id, worker, leaseMs, jobs }) => [id, worker, leaseMs, jobs]),
    [...dead.holding],
  ]);
  const flows = [...(state.flows?.jobs.values() ?? [])].map(
    ({ offset, dueMs, unmet, fatal, bytes, ends, childEnds }) => [
      [offset, dueMs, unmet, fatal, bytes, state.flows?.blocked.has(offset)],
      [...ends.map(({ end }) => end), ...childEnds].map(
        (end) => end && [end.state, end.version, end.result, end.error],
      ),
    ],
  );
  return crc32(
    JSON.stringify([groups, flows, [...state.occurrences], state.pieces, state.marks.offsets.size, state.jobIds.size]),
    crc32(state.encode()),
  );
}
