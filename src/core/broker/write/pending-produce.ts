/** Follows an admitted batch until its producer has an answer. */
import { QuireError } from "../../../base/errors.ts";
import { type Offset, offset, type Term } from "../../../base/ids.ts";
import type { Duplicate } from "../../../base/queues/job-options.ts";
import { BodyFormat } from "../../../base/records/frame.ts";
import { type Committed, EntryKind } from "../../replica/replica-ports.ts";
import type { PreparedRequest, ProduceResult } from "../data-plane-port.ts";
import type { AdmittedBatch } from "../merge/batch-merger.ts";
import type { Part } from "../merge/part.ts";
import type { Expiring, Slot } from "../partition/deadlines.ts";
import type { PendingBatch } from "../producers/sequence-check.ts";
import { type Admitted, noteRefusal } from "./admit-batch.ts";
import type { ProduceOptions } from "./produce-options.ts";

export type Done = (outcome: ProduceResult | Error) => void;

/** The answer for acks=none. */
export const unconfirmed = (term: Term): ProduceResult => ({ baseOffset: offset(-1), term, replicasOnDisk: 0 });

export const withDuplicates = (result: ProduceResult, duplicates: readonly Duplicate[] | undefined): ProduceResult =>
  duplicates === undefined || duplicates.length === 0 ? result : { ...result, duplicates };

/**
 * An admitted batch, with the callback for its outcome. The callback is called once: when the batch meets the condition
 * of `acks`, when it has failed, or at the deadline.
 */
export class PendingProduce implements Expiring, AdmittedBatch {
  readonly proposal: AdmittedBatch["proposal"];
  readonly part: Part | undefined;
  readonly jobs: AdmittedBatch["jobs"];
  readonly #options: ProduceOptions;
  readonly #request: PreparedRequest;
  readonly #admitted: Admitted;
  readonly #admittedMs: number;
  readonly #slot: Slot;
  #begun: PendingBatch | undefined;
  #done: Done | undefined;
  /** The term in which the leader has accepted the batch; undefined until then. */
  placedIn: Term | undefined;

  constructor(options: ProduceOptions, request: PreparedRequest, admitted: Admitted, done: Done) {
    const { batch, indexed } = admitted;
    const { body, kafka } = request.batch;
    const bodyFormat = kafka && BodyFormat.kafkaBatch;
    this.proposal = {
      kind: EntryKind.records,
      batch,
      recordIndex: indexed?.recordIndex,
      isTransactional: request.isTransactional,
      bodyFormat,
      body,
    };
    this.part = admitted.part;
    this.jobs = indexed?.jobs;
    this.#admitted = admitted;
    this.#admittedMs = options.clock.monotonicMs();
    this.#options = options;
    this.#request = request;
    this.#done = done;
    this.#slot = options.deadlines.add(this, request.timeoutMs);
  }

  get awaitsCommit(): boolean {
    return this.#request.acks === "quorum";
  }

  propose(): void {
    const { replica, batch, sequences, reservation, merger, rounds } = this.#admitted;
    this.#begun = sequences?.begin(batch);
    reservation?.proposed();
    merger.add(this, rounds, this.#request.lane);
    this.#options.queues.batchProposed(replica);
  }

  waits(isWaiting: boolean): void {
    if (isWaiting) this.placedIn = this.#admitted.merger.leadership.term;
    this.#admitted.indexed?.waits(isWaiting);
    if (this.#begun !== undefined) this.#begun.mayBeFollowed = isWaiting;
  }

  placed(term: Term, baseOffset: Offset): void {
    this.placedIn = term;
    this.#admitted.indexed?.placed(baseOffset);
    if (this.#begun !== undefined) this.#begun.mayBeFollowed = true;
    if (this.#request.acks === "none") this.#answer(unconfirmed(term));
  }

  onDisk(term: Term, baseOffset: Offset): void {
    const { acks } = this.#request;
    if (acks === "leader")
      this.#answer(withDuplicates({ baseOffset, term, replicasOnDisk: 1 }, this.#admitted.indexed?.duplicates));
  }

  settle(outcome: Committed | Error): void {
    const { replica, batch, sequences, indexed, reservation } = this.#admitted;
    const { clock, onCommitted, traffic, refusedBatches } = this.#options;
    if (this.#begun !== undefined) sequences?.settle(this.#begun, outcome);
    if (outcome instanceof Error) noteRefusal(this.#options, this.#request, outcome);
    else {
      refusedBatches.committed(this.#request);
      const bytes = this.#request.batch.body.length;
      onCommitted(bytes, clock.monotonicMs() - this.#admittedMs);
      traffic.written(replica.replicaSetId, batch.recordCount, bytes);
    }
    indexed?.settled();
    reservation?.settled(outcome instanceof Error ? undefined : outcome.baseOffset);
    this.#settle(outcome instanceof Error ? outcome : withDuplicates(outcome, indexed?.duplicates));
  }

  /**
   * Answers a retry of a batch that is not committed yet: immediately for acks=none, otherwise with the outcome of the
   * original.
   */
  follow(original: PendingBatch): void {
    const { replica, intake } = this.#admitted;
    const { term } = replica;
    const { jobs, inherited } = this.#request;
    this.placedIn = term;
    if (this.#request.acks === "none") this.#answer(unconfirmed(term));
    original.followers.push((outcome) => {
      this.#settle(
        outcome instanceof Error
          ? outcome
          : withDuplicates(outcome, jobs && intake?.duplicatesOf(jobs, outcome.baseOffset, inherited)),
      );
    });
  }

  expire(): void {
    const { topic, partition, timeoutMs, batch } = this.#request;
    const remedy =
      batch.producerId === 0
        ? "so send it again only if duplicates do no harm"
        : "so send the same batch again; it is written only once";
    this.#answer(
      new QuireError(
        "WRITE_OUTCOME_UNKNOWN",
        `the batch for ${topic}/${partition} was not confirmed within ${Math.round(timeoutMs)} ms; ` +
          `the batch may or may not have been written, ${remedy}`,
        {
          details: { topic, partition, timeoutMs },
        },
      ),
    );
  }

  #settle(outcome: ProduceResult | Error): void {
    this.#options.inflight.give(this.#request.batch.body.length);
    this.#answer(outcome instanceof Error ? this.#options.partitions.explain(this.#request, outcome) : outcome);
  }

  #answer(outcome: ProduceResult | Error): void {
    const done = this.#done;
    if (done === undefined) return;
    this.#done = undefined;
    this.#slot.delete(this);
    done(outcome);
  }
}
