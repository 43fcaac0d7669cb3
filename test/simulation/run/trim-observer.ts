import type { ReplicaSetId } from "../../../src/base/ids.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import { decodeTrimEntry } from "../../../src/core/broker/formats/trim-entry.ts";
import type { StateMachine } from "../../../src/core/replica/replica-ports.ts";
import { Violation } from "../checkers/violation.ts";
import type { HistoryRecorder } from "./history-recorder.ts";
import type { PartitionNames } from "./partition-names.ts";
import { isTimeCertain, type Plan } from "./plan.ts";

export interface TrimObserverOptions {
  readonly plan: Plan;
  readonly names: PartitionNames;
  readonly recorder: HistoryRecorder;
  readonly now: () => number;
  readonly onViolation: (violation: Violation) => void;
}

/** Records the committed trims, and checks the age of the records that the retention job deletes. */
export class TrimObserver {
  readonly #options: TrimObserverOptions;
  /** By topic. Empty if several clocks are wrong, because cluster time may then be wrong too. */
  readonly #retentionMs: ReadonlyMap<string, number>;
  /** By replica set, the committed trim. */
  readonly #trimmedBefore = new Map<ReplicaSetId, number>();
  /** By replica set, the existing batches, oldest first, and when their leader received them. */
  readonly #accepted = new Map<ReplicaSetId, { readonly baseOffset: number; readonly atMs: number }[]>();

  constructor(options: TrimObserverOptions) {
    this.#options = options;
    const retention = options.plan.topics.flatMap(({ name, retention }): [string, number][] =>
      retention === undefined ? [] : [[name, retention.retentionMs]],
    );
    this.#retentionMs = new Map(isTimeCertain(options.plan) ? retention : []);
  }

  /** A batch that a leader received at `atMs` was committed. */
  accepted(id: ReplicaSetId, baseOffset: number, atMs: number): void {
    const batches = this.#accepted.get(id);
    if (batches === undefined) this.#accepted.set(id, [{ baseOffset, atMs }]);
    else batches.push({ baseOffset, atMs });
  }

  /** Observes the trims that a replica applies. The first replica to apply a trim shows that it is committed. */
  observe(id: ReplicaSetId, machine: StateMachine): void {
    const apply = machine.apply.bind(machine);
    machine.apply = (frame) => {
      apply(frame);
      if (frame.kind !== EntryKind.trim) return;
      const before = decodeTrimEntry(frame.body);
      const partition = this.#options.names.get(id);
      if (partition === undefined || before <= (this.#trimmedBefore.get(id) ?? 0)) return;
      this.#trimmedBefore.set(id, before);
      // A higher offset than any that the operator has requested is a trim by the retention job.
      if (before > this.#options.recorder.requestedTrim(partition)) this.#checkAge(id, partition, before);
      this.#options.recorder.trimmed(partition, before);
    };
  }

  #checkAge(id: ReplicaSetId, partition: string, before: number): void {
    const batches = this.#accepted.get(id) ?? [];
    const deleted = batches.filter(({ baseOffset }) => baseOffset < before);
    this.#accepted.set(
      id,
      batches.filter(({ baseOffset }) => baseOffset >= before),
    );
    const retentionMs = this.#retentionMs.get(partition.split("/")[0] ?? "") ?? 0;
    const ageMs = this.#options.now() - Math.max(...deleted.map(({ atMs }) => atMs));
    // Half of the retention time, because clocks differ and cluster time is known only within bounds.
    if (ageMs >= retentionMs / 2) return;
    this.#options.onViolation(
      new Violation({
        invariant: "the retention job deletes only expired records",
        subject: partition,
        expected: `records are kept for ${retentionMs} ms`,
        actual: `the records before offset ${before} were deleted, and one of them was ${Math.round(ageMs)} ms old`,
        evidence: [],
      }),
    );
  }
}
