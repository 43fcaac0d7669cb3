import { crc32 } from "../../../base/algorithms/crc32.ts";
import { QuireError, toRefusal } from "../../../base/errors.ts";
import type { RecordMatcher } from "../../../base/filters/compile-filter.ts";
import { type Offset, offset } from "../../../base/ids.ts";
import { filterLimits, KIB, MIB } from "../../../base/limits.ts";
import type { Clock } from "../../../base/ports.ts";
import { ConversionCache } from "../../../base/records/conversion-cache.ts";
import { BodyFormat, endOffsetOf, type Frame, hasPlainBody } from "../../../base/records/frame.ts";
import { frameBytes } from "../../../base/records/frame-codec.ts";
import { Compression } from "../../../base/records/record-batch.ts";
import type { ClientLane, Scheduler } from "../../../base/scheduler/scheduler.ts";
import type { RecordCodec } from "../formats/record-codec.ts";

const CACHE_BYTES = 16 * MIB;
/**
 * An uncompressed batch with at most this many records is divided again for each read, which is cheaper than the cache.
 */
const UNCACHED_RECORDS_MAX = 2_000;
/** A fragment ends at this size, because an uncompressed batch may be 30 times as large as a message to a client. */
const FRAGMENT_BYTES = 512 * KIB;
/** A selection ends after this much work, so that the other subscriptions of its stream get their turn. */
const SELECTION_STEPS_MAX = 16 * filterLimits.stepsPerTurn;
/** The work beside matching, in the steps of a matcher. */
const Steps = { batch: 500, record: 20, fragment: 500, byte: 0.25 } as const;

export interface SelectionRequest {
  readonly frames: readonly Frame[];
  readonly replicaSetId: number;
  readonly matcher: RecordMatcher;
  /** Earlier records are not selected. */
  readonly from: Offset;
  /**
   * The maximum size of the fragments with their headers. With `atLeastOne`, the first record is selected even if it is
   * larger.
   */
  readonly bytesMax: number;
  readonly atLeastOne: boolean;
  /** See `servedBytesMaxOf`. Default: the limit of a usual topic. */
  readonly recordBytesMax?: number;
  readonly lane?: ClientLane | undefined;
}

export interface Selected {
  /** Uncompressed batches of consecutive matching records, with their original offsets. */
  readonly fragments: Frame[];
  readonly fragmentBytes: number;
  /** The first record that is neither selected nor skipped, and its frame. Undefined if there is none. */
  readonly rest: { readonly frame: Frame; readonly offset: Offset } | undefined;
  /**
   * Set if the frame of `rest` cannot be read. It is never passed on, because its readable records would be unfiltered.
   */
  readonly error: QuireError | undefined;
}

/** The records of a batch, uncompressed and in Quire's format, and the position after each of them. */
interface Divided {
  readonly body: Buffer;
  readonly ends: Int32Array;
}

/**
 * Selects the records that match a filter from committed batches of any format. One instance serves all partitions of a
 * broker. The records travel as fragments with their original offsets, so readers see only the gaps that they know from
 * compaction.
 */
export class RecordSelector {
  readonly #records: RecordCodec;
  readonly #scheduler: Scheduler;
  readonly #pause: () => Promise<void>;
  readonly #cache = new ConversionCache<Divided | QuireError>(CACHE_BYTES, (divided) =>
    divided instanceof QuireError ? KIB : divided.body.length + divided.ends.byteLength,
  );

  constructor(records: RecordCodec, clock: Pick<Clock, "soon">, scheduler: Scheduler) {
    this.#records = records;
    this.#scheduler = scheduler;
    this.#pause = () => new Promise((resolve) => clock.soon(resolve));
  }

  /** Makes progress unless the first matching record does not fit, or the first frame cannot be read. */
  async select(request: SelectionRequest): Promise<Selected> {
    const selection = new Selection(request);
    const lane = this.#scheduler.of(request);
    let pausedAt = 0;
    for (let frame = selection.frame; frame !== undefined && !selection.isOver; frame = selection.frame) {
      if (selection.divided === undefined && !isCheap(frame)) selection.begin(await this.#divideCached(frame, request));
      await lane.turn();
      this.#work(selection);
      // The lane cannot see this work in the simulation, where no time passes during a step.
      if (selection.steps - pausedAt < filterLimits.stepsPerTurn) continue;
      pausedAt = selection.steps;
      await this.#pause();
    }
    return selection.result();
  }

  /** Continues for one turn, or up to a frame that needs the cache. */
  #work(selection: Selection): void {
    const stepsMax = selection.steps + filterLimits.stepsPerTurn;
    for (
      let frame = selection.frame;
      frame !== undefined && !selection.isOver && selection.steps < stepsMax;
      frame = selection.frame
    ) {
      if (selection.divided === undefined) {
        if (!isCheap(frame)) break;
        selection.begin(this.#divide(frame));
      }
      selection.advance(frame, stepsMax);
    }
  }

  #divide({ body, batch }: Frame): Divided | QuireError {
    try {
      return { body, ends: this.#records.layout(body, batch.recordCount, body.length).ends };
    } catch (thrown) {
      return toRefusal(thrown);
    }
  }

  async #divideCached(frame: Frame, { replicaSetId, recordBytesMax }: SelectionRequest): Promise<Divided | QuireError> {
    const key = `${ConversionCache.keyOf(replicaSetId, frame)}/${frame.offsetSpan}/${recordBytesMax}`;
    return (
      this.#cache.find(key) ??
      (await this.#cache.convert(key, () => this.#divideInSlices(frame, recordBytesMax).catch(toRefusal)))
    );
  }

  async #divideInSlices(frame: Frame, recordBytesMax: number | undefined): Promise<Divided> {
    const body = await this.#plainBody(frame);
    return {
      body,
      ends: (await this.#records.layoutInSlices(body, frame.batch.recordCount, this.#pause, recordBytesMax)).ends,
    };
  }

  #plainBody(frame: Frame): Buffer | Promise<Buffer> {
    const { baseOffset, batch, body } = frame;
    if (frame.bodyFormat === BodyFormat.kafkaBatch)
      return this.#records.fromKafka({ baseOffset, baseTimestampMs: batch.baseTimestampMs, body }, this.#pause);
    // The cache gets a copy, because a slice would keep the whole read in memory.
    return hasPlainBody(frame) ? Buffer.from(body) : this.#records.uncompress(frame);
  }
}

const isCheap = (frame: Frame): boolean => hasPlainBody(frame) && frame.batch.recordCount <= UNCACHED_RECORDS_MAX;

/** The progress of one request. */
class Selection {
  readonly #request: SelectionRequest;
  readonly #fragments: Frame[] = [];
  #fragmentBytes = 0;
  #frameAt = 0;
  #recordAt = 0;
  #isFull = false;
  #error: QuireError | undefined;
  /** The records of `frame`, after `begin`. */
  divided: Divided | undefined;
  steps = 0;

  constructor(request: SelectionRequest) {
    this.#request = request;
  }

  get frame(): Frame | undefined {
    return this.#request.frames[this.#frameAt];
  }

  get isOver(): boolean {
    return this.#isFull || this.#error !== undefined;
  }

  begin(divided: Divided | QuireError): void {
    if (divided instanceof QuireError) this.#error = divided;
    else this.divided = divided;
  }

  /** Matches at least one record of `frame`, and further ones until `steps` has reached `stepsMax`. */
  advance(frame: Frame, stepsMax: number): void {
    const { divided } = this;
    if (divided === undefined) return;
    const { body, ends } = divided;
    const { matcher, from, bytesMax, atLeastOne } = this.#request;
    const headerBytes = frameBytes(frame) - frame.body.length - (frame.recordIndex?.bytes.length ?? 0);
    let at = Math.max(this.#recordAt, from - frame.baseOffset);
    let first = at;
    const startOf = (record: number): number => (record === 0 ? 0 : (ends[record - 1] as number));
    const endFragment = (): void => {
      if (first === at) return;
      // A copy, because a few records would otherwise keep the whole batch in memory while they wait for a slow client.
      const fragment = fragmentOf(frame, first, at - first, Buffer.from(body.subarray(startOf(first), startOf(at))));
      this.#fragments.push(fragment);
      this.#fragmentBytes += headerBytes + fragment.body.length;
      this.steps += Steps.fragment + fragment.body.length * Steps.byte;
      first = at;
    };
    // Covers the division of the batch, even if only its first record is matched.
    if (this.#recordAt === 0) this.steps += Steps.batch + (isCheap(frame) ? body.length * Steps.byte : 0);
    while (at < ends.length) {
      const start = startOf(at);
      const end = ends[at] as number;
      const before = matcher.steps;
      const isMatch = matcher.matchesItem(body, start, end);
      this.steps += matcher.steps - before + Steps.record;
      if (!isMatch || end - startOf(first) > FRAGMENT_BYTES) endFragment();
      const isExempt = atLeastOne && this.#fragments.length === 0 && first === at;
      this.#isFull = isMatch && !isExempt && this.#fragmentBytes + headerBytes + end - startOf(first) > bytesMax;
      if (this.#isFull) break;
      at += 1;
      if (!isMatch) first = at;
      if (this.steps >= stepsMax) break;
    }
    endFragment();
    this.#isFull ||= this.steps >= SELECTION_STEPS_MAX;
    this.#recordAt = at;
    if (at < ends.length) return;
    this.#frameAt += 1;
    this.#recordAt = 0;
    this.divided = undefined;
  }

  result(): Selected {
    const { frame } = this;
    const rest = frame && { frame, offset: offset(Math.max(this.#request.from, frame.baseOffset + this.#recordAt)) };
    return {
      fragments: this.#fragments,
      fragmentBytes: this.#fragmentBytes,
      rest,
      error: frame && this.#error && unreadable(frame, this.#error),
    };
  }
}

function unreadable(frame: Frame, cause: QuireError): QuireError {
  const nextOffset = endOffsetOf(frame);
  const message =
    `the filter cannot read the batch at offset ${frame.baseOffset}: ${cause.message}; ` +
    `to skip the batch, continue at offset ${nextOffset}`;
  return new QuireError(cause.reason, message, {
    cause,
    details: cause.reason === "CORRUPT_BATCH" ? { offset: frame.baseOffset, nextOffset } : {},
  });
}

/**
 * A fragment has no producer, like the batches that compaction writes. Its largest timestamp is that of the whole
 * batch.
 */
const fragmentOf = (frame: Frame, first: number, recordCount: number, body: Buffer): Frame => ({
  version: frame.version,
  index: frame.index,
  term: frame.term,
  kind: frame.kind,
  baseOffset: offset(frame.baseOffset + first),
  offsetSpan: recordCount,
  acceptedTimeMs: frame.acceptedTimeMs,
  bodyFormat: BodyFormat.quireRecords,
  isTransactional: frame.isTransactional,
  batch: {
    recordCount,
    compression: Compression.none,
    baseTimestampMs: frame.batch.baseTimestampMs,
    maxTimestampMs: frame.batch.maxTimestampMs,
    producerId: 0,
    producerEpoch: 0,
    baseSequence: 0,
    priority: frame.batch.priority,
    crc32: crc32(body),
    uncompressedBytes: body.length,
  },
  recordIndex: undefined,
  body,
});
