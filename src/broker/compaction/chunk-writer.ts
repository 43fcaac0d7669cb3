import { QuireError } from "../../base/errors.js";
import { KIB, limits, MIB } from "../../base/limits.js";
import type { Moment } from "../../base/ports.js";
import { Compression } from "../../base/record-batch.js";
import type { RecordCodec } from "../queues/record-codec.js";
import type { ChunkStep } from "./pass-steps.js";
import { type Run, RunTableWriter } from "./runs.js";

/** A chunk is full at this size or this number of runs. A consumer that wants one record reads and decodes its whole chunk. */
export const CHUNK_BYTES = MIB;
const CHUNK_RUNS = 8_192;
/** A chunk also ends when it replaces this many bytes, so that the log is cut during a pass in which few records remain. */
const REPLACED_BYTES = 64 * MIB;

export interface ChunkWriterOptions {
  readonly from: number;
  readonly write: (step: ChunkStep) => Promise<void>;
  readonly records: Pick<RecordCodec, "gzip">;
  readonly now: Moment;
  /** The maximum time between the records of a chunk. Retention deletes whole chunks. */
  readonly spanMsMax: number;
}

class Draft {
  readonly table = new RunTableWriter();
  runs = 0;
  bodyBytes = 0;
  /** The part of `bodyBytes` that was compressed before. */
  compressibleBytes = 0;
  replacedBytes = 0;
  oldestMs = Number.POSITIVE_INFINITY;
  records = 0;
  hiddenBytes = 0;
  maxTimestampMs = 0;
  newestMs = 0;
}

/** Collects the remaining runs of a pass in chunks, which cover all offsets from `from` on. */
export class ChunkWriter {
  readonly #options: ChunkWriterOptions;
  #draft = new Draft();
  /** The bodies are copied, because slices would keep all the removed records between them in memory. */
  #bodies = Buffer.allocUnsafeSlow(16 * KIB);
  #from: number;
  #wholeTo: number;

  constructor(options: ChunkWriterOptions) {
    this.#options = options;
    this.#from = options.from;
    this.#wholeTo = options.from;
  }

  get isFull(): boolean {
    const { table, runs, bodyBytes, replacedBytes } = this.#draft;
    return table.length + bodyBytes >= CHUNK_BYTES || runs >= CHUNK_RUNS || replacedBytes >= REPLACED_BYTES;
  }

  /** Whether a run is too much newer than the first one in the chunk. */
  isTooLate({ acceptedMs }: Run): boolean {
    return acceptedMs - this.#draft.oldestMs > this.#options.spanMsMax;
  }

  add(run: Run, wasCompressed: boolean): void {
    const draft = this.#draft;
    const bytes = run.body.length;
    if (draft.bodyBytes + bytes > this.#bodies.length) this.#bodies = Buffer.concat([this.#bodies], 2 * (draft.bodyBytes + bytes));
    this.#bodies.set(run.body, draft.bodyBytes);
    draft.table.add(run);
    draft.runs += 1;
    draft.bodyBytes += bytes;
    if (wasCompressed && run.compression === Compression.none) draft.compressibleBytes += bytes;
    if (run.isHidden) draft.hiddenBytes += bytes;
    else draft.records += run.recordCount;
    draft.maxTimestampMs = Math.max(draft.maxTimestampMs, run.maxTimestampMs);
    const acceptedMs = this.#dateOf(run);
    draft.oldestMs = Math.min(draft.oldestMs, acceptedMs);
    draft.newestMs = Math.max(draft.newestMs, acceptedMs);
  }

  /** Notes that all runs before `to` are added, and that no batch continues there. */
  passed(to: number, replacedBytes: number): void {
    this.#wholeTo = Math.max(this.#wholeTo, to);
    this.#draft.replacedBytes += replacedBytes;
  }

  /** Ends the chunk before `to`, and leaves the offsets from there to `next` as they are. */
  async flush(to = this.#wholeTo, next = to): Promise<void> {
    const draft = this.#draft;
    const from = this.#from;
    const wholeTo = Math.min(to, this.#wholeTo);
    this.#draft = new Draft();
    this.#from = Math.max(from, next);
    if (to <= from) return;
    const plain = this.#bodies.subarray(0, draft.bodyBytes);
    const compressed = 2 * draft.compressibleBytes > plain.length ? await this.#options.records.gzip(plain) : plain;
    const [bodies, uncompressedBytes] = compressed.length < plain.length ? [compressed, plain.length] : [plain, 0];
    await this.#options.write({ kind: "chunk", from, to, wholeTo, summary: draft, table: draft.table.written, uncompressedBytes, bodies });
  }

  /** Returns a run that fits into an answer. A record of a compressed batch can be larger than any batch, and then stays compressed. */
  async shrink(run: Run): Promise<Run> {
    const body = await this.#options.records.gzip(run.body);
    if (body.length <= limits.batchBytes) return { ...run, compression: Compression.gzip, body };
    throw new QuireError(
      "RECORD_TOO_LARGE",
      `the record at offset ${run.baseOffset} is ${body.length} bytes after compression; the limit is ${limits.batchBytes}; write a smaller record with its key`,
    );
  }

  /** Frames of version 1 have no accepted time, and a time in the future comes from a wrong clock. Such records count as accepted now. */
  #dateOf({ acceptedMs }: Run): number {
    const { latestMs, isCertain } = this.#options.now;
    return acceptedMs === 0 || (isCertain && acceptedMs > latestMs) ? latestMs : acceptedMs;
  }
}
