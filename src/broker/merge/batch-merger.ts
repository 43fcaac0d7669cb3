import { QuireError } from "../../base/errors.js";
import { offset, type Term } from "../../base/ids.js";
import { limits } from "../../base/limits.js";
import { EntryKind } from "../../base/records/entry-kind.js";
import { Compression, type RecordBatchHeader } from "../../base/records/record-batch.js";
import type { Committed, Placed, Proposal, Replica } from "../../replica/replica-ports.js";
import type { ProduceRequest } from "../data-plane-port.js";
import { encodeMergedIndex } from "../formats/merged-index.js";
import { type EncodedBatch, isMergeable, mergedBytesMax, mergeRecords } from "./merge-records.js";

/** An admitted batch. Its callbacks are those of `Replica.propose`, with the offset of the batch's own first record. */
export interface AdmittedBatch {
  readonly proposal: Proposal & EncodedBatch;
  /** Called with true when the batch begins to wait in the merger, and with false just before it is proposed. */
  waits(isWaiting: boolean): void;
  placed(at: Placed): void;
  onDisk(at: Placed): void;
  settle(outcome: Committed | Error): void;
}

interface EntryProgress {
  /** `writing` from the entry's placement until it is on this broker's disk or has an outcome. */
  stage: "proposed" | "writing" | "done";
  failure: Error | undefined;
}

/**
 * Proposes the batches of one partition during one term, in the order of their admission. While the newest entry is being written, small batches wait, and
 * then become one entry. No batch is placed after an earlier one was refused without its producer having been told, which keeps runs and sequences in order.
 */
export class BatchMerger {
  readonly term: Term;
  readonly #replica: Replica;
  #waiting: AdmittedBatch[] = [];
  #waitingBytes = 0;
  #newest: EntryProgress = { stage: "done", failure: undefined };

  constructor(replica: Replica) {
    this.#replica = replica;
    this.term = replica.term;
  }

  /**
   * Returns whether a batch may wait. Proposes the waiting batches if it cannot join them. Call this before any check that depends on the end of the log.
   *
   * @param bytesMax the limit for the size of a batch in this topic; 0 if the cluster does not allow merged batches
   * @returns the refusal of the waiting batches, if any. It applies to this batch too, which would otherwise overtake them
   */
  makeWay(request: ProduceRequest, batch: RecordBatchHeader, bytesMax: number): boolean | Error {
    if (this.#newest.stage !== "writing" && this.#waiting.length === 0) return false;
    const encoded = { batch, body: request.batch.body };
    const mayWait = bytesMax > 0 && isPlain(request) && encoded.body.length <= limits.mergedPartBytes && isMergeable(encoded);
    const first = this.#waiting[0]?.proposal.batch;
    if (first === undefined) return mayWait;
    const fits = this.#waitingBytes + mergedBytesMax(encoded) <= Math.min(bytesMax, limits.mergedBatchBytes);
    if (mayWait && fits && areAlike(first, batch)) return true;
    return this.flush() ?? mayWait;
  }

  /** @param mayWait the result of `makeWay` */
  add(admitted: AdmittedBatch, mayWait: boolean): void {
    this.#waiting.push(admitted);
    this.#waitingBytes += mergedBytesMax(admitted.proposal);
    if (mayWait && this.#newest.stage === "writing") admitted.waits(true);
    else this.flush();
  }

  /** Proposes the waiting batches now. Returns the error if they are refused at once. */
  flush(): Error | undefined {
    const parts = this.#waiting;
    if (parts.length === 0) return undefined;
    this.#waiting = [];
    this.#waitingBytes = 0;
    const entry: EntryProgress = { stage: "proposed", failure: undefined };
    this.#newest = entry;
    for (const part of parts) part.waits(false);
    const settle = (outcome: Committed | Error): void => {
      if (outcome instanceof Error) {
        entry.failure = outcome;
        for (const part of parts) part.settle(outcome);
      } else forEachAt(parts, outcome, (part, at) => part.settle(at));
      this.#written(entry);
    };
    const placed = (position: Placed): void => {
      entry.stage = "writing";
      forEachAt(parts, position, (part, at) => part.placed(at));
    };
    const onDisk = (position: Placed): void => {
      forEachAt(parts, position, (part, at) => part.onDisk(at));
      this.#written(entry);
    };
    // The sequences were checked against the log of this term, and another leader may have appended the same batches since.
    if (this.#replica.term !== this.term) settle(new QuireError("LEADER_UNKNOWN", "the partition has had an election; send the batch again"));
    else this.#replica.propose(proposalOf(parts), settle, { placed, onDisk });
    return entry.failure;
  }

  #written(entry: EntryProgress): void {
    entry.stage = "done";
    if (entry === this.#newest) this.flush();
  }
}

/** The mergers of the partitions that this broker leads. */
export class BatchMergers {
  readonly #mergers = new WeakMap<Replica, BatchMerger>();

  of(replica: Replica): BatchMerger {
    const known = this.#mergers.get(replica);
    if (known?.term === replica.term) return known;
    const merger = new BatchMerger(replica);
    this.#mergers.set(replica, merger);
    known?.flush();
    return merger;
  }
}

/** Whether the entry of a batch needs nothing but its records and its producer. */
const isPlain = ({ batch, jobs, isTransactional }: ProduceRequest): boolean =>
  batch.compression === Compression.none && batch.kafka === undefined && jobs === undefined && isTransactional !== true;

const areAlike = (a: RecordBatchHeader, b: RecordBatchHeader): boolean =>
  a.priority === b.priority && Math.abs(a.baseTimestampMs - b.baseTimestampMs) <= limits.mergedSpreadMs;

function proposalOf(parts: readonly AdmittedBatch[]): Proposal {
  if (parts.length === 1) return (parts[0] as AdmittedBatch).proposal;
  const { batch, body } = mergeRecords(parts.map(({ proposal }) => proposal));
  const recordIndex = encodeMergedIndex(parts.map(({ proposal }) => proposal.batch));
  return { kind: EntryKind.records, batch, recordIndex, isTransactional: undefined, bodyFormat: undefined, body };
}

/** Calls `visit` with each part and its position: that of the entry, with the part's own base offset. */
function forEachAt<At extends Placed>(parts: readonly AdmittedBatch[], entry: At, visit: (part: AdmittedBatch, at: At) => void): void {
  let records = 0;
  for (const part of parts) {
    visit(part, records === 0 ? entry : { ...entry, baseOffset: offset(entry.baseOffset + records) });
    records += part.proposal.batch.recordCount;
  }
}
