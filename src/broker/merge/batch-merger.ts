import { QuireError } from "../../base/errors.js";
import { type Offset, offset, type Term } from "../../base/ids.js";
import { limits } from "../../base/limits.js";
import type { RecordBatchHeader } from "../../base/records/record-batch.js";
import type { Committed, Placed, Proposal, Replica } from "../../replica/replica-ports.js";
import type { ProduceRequest } from "../data-plane-port.js";
import type { RecordCodec } from "../formats/record-codec.js";
import { type EncodedBatch, mergedBytesMax } from "./merge-records.js";
import { areAlike, isPart, mergedEntry } from "./waiting-parts.js";

/** An admitted batch. Its callbacks are those of `Replica.propose`, with the offset of the batch's own first record. */
export interface AdmittedBatch {
  readonly proposal: Proposal & EncodedBatch;
  /** Called with true when the batch begins to wait in the merger, and with false just before it is proposed. */
  waits(isWaiting: boolean): void;
  placed(term: Term): void;
  onDisk(term: Term, baseOffset: Offset): void;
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
  readonly #records: RecordCodec;
  #waiting: AdmittedBatch[] = [];
  #waitingBytes = 0;
  #newest: EntryProgress = { stage: "done", failure: undefined };

  constructor(replica: Replica, records: RecordCodec) {
    this.#records = records;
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
    const mayWait = bytesMax > 0 && isPart(request, encoded);
    const first = this.#waiting[0]?.proposal;
    if (first === undefined) return mayWait;
    const fits = this.#waitingBytes + mergedBytesMax(encoded) <= Math.min(bytesMax, limits.mergedBatchBytes);
    if (mayWait && fits && areAlike(first, request, batch)) return true;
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
      } else forEachAt(parts, outcome, settleAt);
      this.#written(entry);
    };
    const placed = (position: Placed): void => {
      entry.stage = "writing";
      for (const part of parts) part.placed(position.term);
    };
    const onDisk = (position: Placed): void => {
      forEachAt(parts, position, onDiskAt);
      this.#written(entry);
    };
    // The sequences were checked against the log of this term, and another leader may have appended the same batches since.
    if (this.#replica.term !== this.term) settle(new QuireError("LEADER_UNKNOWN", "the partition has had an election; send the batch again"));
    else this.#replica.propose(proposalOf(parts, this.#records), settle, { placed, onDisk });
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
  readonly #records: RecordCodec;

  constructor(records: RecordCodec) {
    this.#records = records;
  }

  of(replica: Replica): BatchMerger {
    const known = this.#mergers.get(replica);
    if (known?.term === replica.term) return known;
    const merger = new BatchMerger(replica, this.#records);
    this.#mergers.set(replica, merger);
    known?.flush();
    return merger;
  }
}

function proposalOf(parts: readonly AdmittedBatch[], records: RecordCodec): Proposal {
  if (parts.length === 1) return (parts[0] as AdmittedBatch).proposal;
  return mergedEntry(
    parts.map(({ proposal }) => proposal),
    records,
  );
}

const onDiskAt = (part: AdmittedBatch, { term }: Placed, baseOffset: Offset): void => part.onDisk(term, baseOffset);

const settleAt = (part: AdmittedBatch, { index, term, replicasOnDisk }: Committed, baseOffset: Offset): void =>
  part.settle({ index, term, baseOffset, replicasOnDisk });

/** Calls `visit` with each part, the position of the entry, and the part's own base offset. */
function forEachAt<At extends Placed>(parts: readonly AdmittedBatch[], entry: At, visit: (part: AdmittedBatch, entry: At, baseOffset: Offset) => void): void {
  let records = 0;
  for (const part of parts) {
    visit(part, entry, offset(entry.baseOffset + records));
    records += part.proposal.batch.recordCount;
  }
}
