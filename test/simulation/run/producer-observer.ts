import { offset, type ReplicaSetId } from "../../../src/base/ids.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import { isMerged, partsOf } from "../../../src/core/broker/formats/merged-index.ts";
import type { PartitionState } from "../../../src/core/broker/partition/partition-state.ts";
import { ProducerTable } from "../../../src/core/broker/producers/producer-table.ts";
import { decodeProducersEntry } from "../../../src/core/broker/producers/producers-entry.ts";
import { AppliedProducers } from "../checkers/applied-producers.ts";
import { Violation } from "../checkers/violation.ts";
import type { PartitionNames } from "./partition-names.ts";

/**
 * Checks the idempotent producers that each replica of a partition knows: after it has restored a snapshot, and at each
 * `producers` entry and merged batch.
 */
export class ProducerObserver {
  readonly #applied = new Map<ReplicaSetId, AppliedProducers>();
  readonly #merged = new Set<string>();
  readonly #names: PartitionNames;
  readonly #onViolation: (violation: Violation) => void;

  constructor(names: PartitionNames, onViolation: (violation: Violation) => void) {
    this.#names = names;
    this.#onViolation = onViolation;
  }

  /** The number of applied entries with a merged batch. */
  get mergedEntries(): number {
    return this.#merged.size;
  }

  observe(id: ReplicaSetId, machine: PartitionState): void {
    const applied = this.#appliedBy(id);
    const [apply, restore] = [machine.apply.bind(machine), machine.restore.bind(machine)];
    let isRestored = false;
    const check = (index: number): void => {
      const problem = applied.problemOf(index, machine.stateOf(ProducerTable));
      if (problem === undefined) return;
      this.#onViolation(
        new Violation({
          invariant: "all replicas know the same producers, also after failovers, snapshots and restarts",
          subject: `${this.#names.describe(id)} at index ${index}`,
          expected: "each producer with its last applied batches",
          actual: problem,
          evidence: [],
        }),
      );
    };
    machine.restore = (state) => {
      restore(state);
      isRestored = true;
    };
    machine.apply = (frame) => {
      const { index, kind } = frame;
      if (isRestored) check(index - 1);
      isRestored = false;
      let { baseOffset } = frame;
      for (const { producerId, producerEpoch, baseSequence, recordCount } of kind === EntryKind.records
        ? partsOf(frame)
        : []) {
        if (producerId > 0)
          applied.addBatch(index, producerId, producerEpoch, { baseSequence, recordCount, baseOffset });
        baseOffset = offset(baseOffset + recordCount);
      }
      if (isMerged(frame)) this.#merged.add(`${id}/${index}`);
      if (kind === EntryKind.producers) applied.forget(index, decodeProducersEntry(frame.body).forgotten);
      applied.applied(index);
      apply(frame);
      if (kind === EntryKind.producers || isMerged(frame)) check(index);
    };
  }

  #appliedBy(id: ReplicaSetId): AppliedProducers {
    return this.#applied.getOrInsertComputed(id, () => new AppliedProducers());
  }
}
