import { crc32 } from "node:zlib";
import { EntryKind } from "../../../../src/base/records/entry-kind.ts";
import type { Frame } from "../../../../src/base/records/frame.ts";
import { transactionName } from "../../../../src/base/transaction-id.ts";
import { decodeSteps } from "../../../../src/core/broker/formats/steps-codec.ts";
import { GroupOffsetTable } from "../../../../src/core/broker/group-offsets/group-offset-table.ts";
import type { PartitionState } from "../../../../src/core/broker/partition/partition-state.ts";
import { QueueState } from "../../../../src/core/broker/queues/state/queue-state.ts";
import { decodeSteps as decodeQueueSteps } from "../../../../src/core/broker/queues/state/queue-steps.ts";
import {
  CoordinatorState,
  type CoordinatorStep,
} from "../../../../src/core/broker/transactions/coordinator/coordinator-state.ts";
import { OpenTransactions } from "../../../../src/core/broker/transactions/participant/open-transactions.ts";
import type { ParticipantStep } from "../../../../src/core/broker/transactions/participant/participant-steps.ts";
import { RecordsCursor } from "../../../../src/wire/codecs/records-codec.ts";
import { RecordLedger } from "../../checkers/transactions/record-ledger.ts";
import { SameTransactionState } from "../../checkers/transactions/same-transaction-state.ts";
import type { Problem } from "../../checkers/violation.ts";
import { MEMBERS_GROUP, QUEUE_GROUP, RAW_GROUP } from "./transaction-plan.ts";

export type ProtocolStep = "batch" | ParticipantStep["kind"] | CoordinatorStep["kind"];

export interface PartitionEvents {
  now(): number;
  /** The highest offset to which the operator has requested a trim. */
  requestedTrim(): number;
  /** The first replica has applied a step. */
  onStep(step: ProtocolStep, text: () => string): void;
  onProblem(problem: Problem | undefined): void;
}

const CONSUMER_GROUPS = [MEMBERS_GROUP, RAW_GROUP];

/** A participant or a coordinator, according to the first replica that applies each entry. */
export class ObservedPartition {
  readonly ledger = new RecordLedger();
  /** The names of the transactions that are open here, or that this coordinator is committing. */
  pending: readonly string[] = [];
  /** By group, the first offset that it has not processed. */
  readonly processedBefore = new Map<string, number>();
  /** By group, as in `GroupProgress`. */
  readonly excused = new Map([...CONSUMER_GROUPS, QUEUE_GROUP].map((group) => [group, new Set<number>()]));
  /** Of a coordinator, when it committed each transaction. */
  readonly commits = new Map<string, number>();
  readonly #sameState = new SameTransactionState();
  /** The proposed batches by their checksum, because replicas apply batches without their bodies. */
  readonly #bodies = new Map<number | undefined, Buffer>();
  #index = 0;

  proposed(body: Buffer): void {
    this.#bodies.set(crc32(body), body);
  }

  /** Called after any replica has applied an entry. */
  applied(frame: Frame, state: PartitionState, events: PartitionEvents): void {
    const { index, kind } = frame;
    if (kind === EntryKind.transaction || kind === EntryKind.coordinatorSteps || kind === EntryKind.noOp)
      events.onProblem(this.#sameState.applied(index, state));
    if (index <= this.#index) return;
    this.#index = index;
    if (kind === EntryKind.records) this.#addBatch(frame, events);
    if (kind === EntryKind.transaction || kind === EntryKind.coordinatorSteps) this.#addSteps(frame, events);
    if (kind === EntryKind.queueSteps) this.#addPurges(frame, events);
    if (state.logStartOffset() > this.ledger.logStart) this.#trim(state.logStartOffset(), events);
    const committing = [...(state.find(CoordinatorState)?.committing.keys() ?? [])];
    for (const name of committing) if (!this.commits.has(name)) this.commits.set(name, events.now());
    this.pending = [...(state.find(OpenTransactions)?.all.keys() ?? []), ...committing];
    for (const group of CONSUMER_GROUPS)
      this.processedBefore.set(group, state.find(GroupOffsetTable)?.get(group)?.offset ?? 0);
    for (const group of state.find(QueueState)?.groups.values() ?? [])
      this.processedBefore.set(QUEUE_GROUP, group.nextUnfinished(0));
  }

  #addBatch({ batch, body, isTransactional, baseOffset }: Frame, events: PartitionEvents): void {
    const cursor = new RecordsCursor(this.#bodies.get(batch.crc32) ?? body);
    const values: string[] = [];
    while (cursor.next()) values.push(wholeValue(cursor.value));
    const transaction = isTransactional
      ? transactionName({ producerId: batch.producerId, epoch: batch.producerEpoch })
      : undefined;
    this.ledger.append(values, transaction, events.now());
    if (isTransactional)
      events.onStep("batch", () => `batch of ${transaction} at offset ${baseOffset}: ${values.join(" ")}`);
  }

  #addSteps({ body }: Frame, events: PartitionEvents): void {
    for (const step of decodeSteps<ParticipantStep | CoordinatorStep>(body)) {
      if (step.kind === "marker")
        this.ledger.mark(transactionName(step), step.commit ? "committed" : "aborted", events.now());
      events.onStep(step.kind, () => JSON.stringify(step));
    }
  }

  /** A trim of the operator first discards the jobs. They are gone even if the trim then fails. */
  #addPurges({ body }: Frame, events: PartitionEvents): void {
    for (const step of decodeQueueSteps(body)) {
      if (step.kind !== "purge") continue;
      events.onProblem(this.ledger.problemOfDiscarding(step.before));
      for (let offset = 0; offset < Math.min(step.before, events.requestedTrim()); offset++)
        this.excused.get(QUEUE_GROUP)?.add(offset);
    }
  }

  /** Excuses no job of a queue group that has begun, because retention carries unfinished jobs forward. */
  #trim(logStart: number, events: PartitionEvents): void {
    for (const [group, excused] of this.excused) {
      if (group === QUEUE_GROUP && this.processedBefore.has(group)) continue;
      for (let offset = this.processedBefore.get(group) ?? 0; offset < logStart; offset++) excused.add(offset);
    }
    events.onProblem(this.ledger.trim(logStart, events.now()));
  }
}

/** Returns a value without its padding. The values of plain producers contain dots. */
export const wholeValue = (body: Uint8Array | undefined): string =>
  Buffer.from(body ?? [])
    .toString("latin1")
    .replace(/\.+$/, "");
