import { QuireError } from "../../../base/errors.ts";
import { KIB, MIB } from "../../../base/limits.ts";
import { ownBuffer } from "../../../base/own-buffer.ts";
import type { Moment } from "../../../base/ports.ts";
import { Compression } from "../../../base/records/record-batch.ts";
import type { RecordCodec } from "../formats/record-codec.ts";
import type { ChunkSummary } from "./chunk-directory.ts";
import { endOfFragment, type Fragment, FragmentTableWriter } from "./fragments.ts";
import type { ChunkStep } from "./pass-steps.ts";

/**
 * A chunk is full at this size or this number of fragments. A consumer that wants one record reads and decodes its
 * whole chunk.
 */
export const CHUNK_BYTES = MIB;
const CHUNK_FRAGMENTS = 8_192;
/**
 * A chunk also ends when it replaces this many bytes, so that the log is cut during a pass in which few records remain.
 */
const REPLACED_BYTES = 64 * MIB;

export interface ChunkWriterOptions {
  readonly from: number;
  readonly write: (step: ChunkStep) => Promise<void>;
  readonly records: Pick<RecordCodec, "gzip">;
  readonly now: Moment;
  /** The maximum time between the records of a chunk. Retention deletes whole chunks. */
  readonly spanMsMax: number;
}

/** Where a fragment comes from. */
export interface FragmentSource {
  /** Undefined for a batch. */
  readonly chunk: Pick<ChunkSummary, "newestMs"> | undefined;
  readonly wasCompressed: boolean;
}

class Draft {
  readonly table = new FragmentTableWriter();
  fragments = 0;
  fragmentsFrom: number | undefined;
  fragmentsTo: number | undefined;
  bodyBytes = 0;
  /** The part of `bodyBytes` that was compressed before. */
  compressibleBytes = 0;
  replacedBytes = 0;
  /** The latest date of a fragment that may join. */
  newestMsMax = Number.POSITIVE_INFINITY;
  records = 0;
  hiddenBytes = 0;
  maxTimestampMs = 0;
  newestMs = 0;
}

/**
 * Collects the remaining fragments of a pass in chunks, which cover all offsets from `from` on.
 *
 * Records that were compressed are compressed again as a whole chunk, because single fragments would hardly shrink. The
 * codec is gzip, which every broker has.
 */
export class ChunkWriter {
  readonly #options: ChunkWriterOptions;
  #draft = new Draft();
  /** The bodies are copied, because slices would keep all the removed records between them in memory. */
  #bodies = ownBuffer(16 * KIB);
  #from: number;
  #wholeTo: number;

  constructor(options: ChunkWriterOptions) {
    this.#options = options;
    this.#from = options.from;
    this.#wholeTo = options.from;
  }

  get isFull(): boolean {
    const { table, fragments, bodyBytes, replacedBytes } = this.#draft;
    return table.length + bodyBytes >= CHUNK_BYTES || fragments >= CHUNK_FRAGMENTS || replacedBytes >= REPLACED_BYTES;
  }

  /** Whether a fragment is too much newer than the first one in the chunk. */
  isTooLate(fragment: Fragment, source: FragmentSource): boolean {
    return this.#dateOf(fragment, source) > this.#draft.newestMsMax;
  }

  add(fragment: Fragment, source: FragmentSource): void {
    const draft = this.#draft;
    const bytes = fragment.body.length;
    if (draft.bodyBytes + bytes > this.#bodies.length)
      this.#bodies = Buffer.concat(
        [this.#bodies],
        draft.bodyBytes + bytes + Math.min(draft.bodyBytes + bytes, CHUNK_BYTES),
      );
    this.#bodies.set(fragment.body, draft.bodyBytes);
    draft.table.add(fragment);
    draft.fragments += 1;
    draft.fragmentsFrom ??= fragment.baseOffset;
    draft.fragmentsTo = endOfFragment(fragment);
    draft.bodyBytes += bytes;
    if (source.wasCompressed && fragment.compression === Compression.none) draft.compressibleBytes += bytes;
    if (fragment.isHidden) draft.hiddenBytes += bytes;
    else draft.records += fragment.recordCount;
    draft.maxTimestampMs = Math.max(draft.maxTimestampMs, fragment.maxTimestampMs);
    const { spanMsMax } = this.#options;
    const dateMs = this.#dateOf(fragment, source);
    // Only the chunk remembers a date that is not the fragment's own. Newer fragments would move that date forward in
    // each pass.
    const hasOwnDate = acceptedMsOf(fragment) <= dateMs + spanMsMax;
    draft.newestMsMax = Math.min(draft.newestMsMax, hasOwnDate ? dateMs + spanMsMax : dateMs);
    draft.newestMs = Math.max(draft.newestMs, dateMs);
  }

  /** Notes that all fragments before `to` are added, and that no batch continues there. */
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
    // A malformed batch stays whole even if it begins before the log start offset.
    const { fragmentsFrom = from, fragmentsTo = from } = draft;
    await this.#options.write({
      kind: "chunk",
      from: Math.min(from, fragmentsFrom),
      to,
      wholeTo,
      fragmentsFrom,
      fragmentsTo,
      summary: draft,
      table: draft.table.written,
      uncompressedBytes,
      bodies,
    });
  }

  /**
   * Returns a fragment that fits into an answer. A record of a compressed batch can be larger than any batch, and then
   * stays compressed.
   */
  async shrink(fragment: Fragment, bytesMax: number): Promise<Fragment> {
    const body = await this.#options.records.gzip(fragment.body);
    if (body.length <= bytesMax) return { ...fragment, compression: Compression.gzip, body };
    throw new QuireError(
      "RECORD_TOO_LARGE",
      `the record at offset ${fragment.baseOffset} is ${body.length} bytes after compression; ` +
        `the limit is ${bytesMax}; write a smaller record with its key`,
    );
  }

  /**
   * Frames of version 1 have no accepted time, and a time in the future comes from a wrong clock. Such records count
   * from their first pass.
   */
  #dateOf(fragment: Fragment, { chunk }: FragmentSource): number {
    const { latestMs, isCertain } = this.#options.now;
    const dateMs = Math.min(acceptedMsOf(fragment), chunk?.newestMs ?? Number.POSITIVE_INFINITY);
    return dateMs === Number.POSITIVE_INFINITY || (isCertain && dateMs > latestMs) ? latestMs : dateMs;
  }
}

const acceptedMsOf = ({ acceptedMs }: Fragment): number => acceptedMs || Number.POSITIVE_INFINITY;
