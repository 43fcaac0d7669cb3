import { QuireError } from "../../../../base/errors.ts";
import { offset as toOffset } from "../../../../base/ids.ts";
import { limits } from "../../../../base/limits.ts";
import { BodyFormat, type Frame, hasPlainBody, isCompressed } from "../../../../base/records/frame.ts";
import { decodeExpiries, encodeExpiries } from "../../../../core/broker/formats/job-expiries.ts";
import type { Cursor } from "../../../../core/broker/read/cursor.ts";
import { earliestOffset, readableOffset } from "../../../../core/broker/readable-range.ts";
import { storedParts } from "../../../../core/broker/tiers/state/needs.ts";
import type { CountDropped } from "../../model/losses.ts";
import type { StoredMessage } from "../../model/message.ts";
import { expiryHeader, MqttHeader, messageOfRecord } from "../../model/message-record.ts";
import { type Copy, copyOfMessage, messageOfValue } from "./retained-entry.ts";
import { retainedLimits } from "./retained-limits.ts";
import type { RetainedStore } from "./retained-store.ts";

export interface IndexerOptions {
  /** Returns the offset from which records are messages; infinity if the partition is no source. */
  readonly firstOffset: () => number;
  readonly admits: (message: StoredMessage) => boolean;
  /** Updates the mappings that `admits` uses. */
  readonly catchUp: () => Promise<void>;
  readonly dropped: CountDropped;
}

interface Found {
  readonly message: StoredMessage;
  readonly copy: Copy;
}

const RETAIN = Buffer.from(MqttHeader.retain);
/** A client needs at least this long to give up on its broker. */
const LATE_MS = 1_000;
/** Timestamps that are closer together say nothing about the order of two messages. */
const CLOCK_ERROR_MS = 500;

/** Follows the readable records of a partition, and copies the retained messages among them to the store. */
export class Indexer {
  readonly #store: RetainedStore;
  readonly #options: IndexerOptions;
  readonly #cursor: Cursor;
  /** Ahead of the stored `indexedTo` by records that change nothing. */
  #scannedTo: number;
  /**
   * An interrupted write, also of an earlier leader, may have stored records before this offset. An older record must
   * not replace them.
   */
  #proposedTo: number;
  #unsavedBytes = 0;
  #step: Promise<void> | undefined;

  constructor(store: RetainedStore, options: IndexerOptions) {
    this.#store = store;
    this.#options = options;
    this.#scannedTo = store.state.progress.indexedTo;
    this.#proposedTo = store.replica.highWatermark;
    this.#cursor = store.local.cursor(store.at, toOffset(0));
  }

  /** The table reflects all records before this offset. */
  get position(): number {
    return Math.max(this.#scannedTo, this.#options.firstOffset(), earliestOffset(this.#store.replica));
  }

  /** Resolves when `position` has reached an offset. Calls share their work. @throws QuireError */
  async reach(end: number = readableOffset(this.#store.replica)): Promise<void> {
    while (this.position < end) {
      if (end > readableOffset(this.#store.replica)) throw this.#store.notReady(`offset ${end} is not readable yet`);
      await this.step();
    }
  }

  /**
   * Whether the next leader would scan uploaded records again. All new subscriptions could then wait for the object
   * store.
   */
  get needsCheckpoint(): boolean {
    const { state, replica } = this.#store;
    return (
      state.progress.indexedTo < Math.min(this.#scannedTo, storedParts(replica).at(-1)?.endOffset ?? 0) &&
      this.position <= readableOffset(replica)
    );
  }

  /** Scans the next records, if any, and stores the progress if that is due. */
  step(): Promise<void> {
    this.#step ??= this.#scan().finally(() => {
      this.#step = undefined;
    });
    return this.#step;
  }

  async #scan(): Promise<void> {
    const { stepBytes, sliceRows, checkpointBytes } = retainedLimits;
    const from = this.position;
    await this.#store.pause();
    if (this.#cursor.position !== from) this.#cursor.seek(toOffset(from));
    const frames = await this.#cursor.read(stepBytes, true, () => true);
    const found: Found[] = [];
    let bytes = 0;
    for (const frame of frames) {
      this.#unsavedBytes += frame.body.length;
      if (!isCompressed(frame) && !frame.body.includes(RETAIN)) continue;
      for await (const each of this.#retainedIn(frame, from)) {
        bytes += each.copy.key.length + each.copy.value.length;
        if (found.push(each) < sliceRows && bytes < stepBytes) continue;
        await this.#save(found.splice(0), each.message.offset + 1);
        bytes = 0;
      }
    }
    if (found.length > 0 || this.#unsavedBytes >= checkpointBytes || this.needsCheckpoint)
      await this.#save(found, this.#cursor.position);
    this.#store.check();
    this.#scannedTo = this.#cursor.position;
  }

  async *#retainedIn(frame: Frame, from: number): AsyncGenerator<Found> {
    const { body, ends } = await this.#unpack(frame);
    const { records } = this.#store.local;
    const expiries = ends.length === 0 ? undefined : decodeExpiries(encodeExpiries(frame));
    for (let at = Math.max(0, from - frame.baseOffset), hit = -1, decoded = 0; at < ends.length; at++) {
      const start = ends[at - 1] ?? 0;
      const end = ends[at] as number;
      if (hit < start) hit = body.indexOf(RETAIN, start);
      if (hit < 0) return;
      if (hit >= end) continue;
      const record = body.subarray(start, end);
      const { key, value, headers, timestampDeltaMs } = records.decode(record);
      const timestampMs = frame.batch.baseTimestampMs + timestampDeltaMs;
      const message = messageOfRecord({ key, value, headers, timestampMs }, frame.baseOffset + at, expiries?.get(at));
      if (message?.retain === true) {
        // The copy has no record index.
        const copied =
          message.expiresAtMs === undefined
            ? record
            : records.encode({
                key,
                value,
                headers: [...headers, expiryHeader(message.expiresAtMs)],
                timestampDeltaMs,
              });
        yield { message, copy: copyOfMessage(message, copied, frame.acceptedTimeMs) };
      }
      if (++decoded % retainedLimits.sliceRows === 0) await this.#store.pause();
    }
  }

  /** An unreadable batch has no records here. Otherwise one writer could stop all subscriptions, and retention too. */
  async #unpack(frame: Frame): Promise<{ readonly body: Buffer; readonly ends: ArrayLike<number> }> {
    const { local, pause, at } = this.#store;
    const { baseOffset, batch } = frame;
    let { body } = frame;
    try {
      if (frame.bodyFormat === BodyFormat.kafkaBatch)
        body = await local.records.fromKafka({ baseOffset, baseTimestampMs: batch.baseTimestampMs, body }, pause);
      else if (!hasPlainBody(frame)) body = await local.records.uncompress(frame);
      if (body.includes(RETAIN))
        return {
          body,
          ends: (await local.records.layoutInSlices(body, batch.recordCount, pause, limits.largeBatchBytes)).ends,
        };
    } catch (thrown) {
      if (!(thrown instanceof QuireError) || thrown.reason === "NOT_READY") throw thrown;
      this.#options.dropped("foreign_record", batch.recordCount, { ...at, offset: baseOffset, why: thrown.message });
    }
    return { body, ends: [] };
  }

  /**
   * Returns the last copy of each name. A broker that was cut off can store a message after its client has moved on and
   * published a newer one. The newer one then stays, although it is earlier in the log.
   */
  async #newestOf(found: readonly Found[]): Promise<Copy[]> {
    const newest = new Map<string, Found>();
    for (const each of found) {
      const { message, copy } = each;
      const isLate = message.clientId !== "" && copy.acceptedMs - message.timestampMs > LATE_MS;
      const present = isLate
        ? (newest.get(copy.key)?.message ?? (await this.#storedSince(copy.key, message.timestampMs)))
        : undefined;
      if (present === undefined || !this.#isNewer(present, message)) newest.set(copy.key, each);
    }
    return Array.from(newest.values(), ({ copy }) => copy);
  }

  /** A timestamp that may lie in the future proves nothing, because a broker that did not know the time has set it. */
  #isNewer(present: StoredMessage, message: StoredMessage): boolean {
    // On one or two machines, `earliestMs` stays behind for a day after a shutdown.
    const { earliestMs, latestMs } = this.#store.local.time.now();
    return (
      present.clientId === message.clientId &&
      present.timestampMs - message.timestampMs >= CLOCK_ERROR_MS &&
      earliestMs > 0 &&
      present.timestampMs - latestMs < CLOCK_ERROR_MS
    );
  }

  async #storedSince(key: string, timeMs: number): Promise<StoredMessage | undefined> {
    const store = this.#store;
    const row = store.state.table.get(key);
    const [copy] = row === undefined || row.acceptedMs <= timeMs ? [] : await store.read([row]);
    return copy?.value.length ? messageOfValue(store.local.records, copy.value, copy.offset) : undefined;
  }

  async #save(found: readonly Found[], indexedTo: number): Promise<void> {
    const store = this.#store;
    const { admits, catchUp } = this.#options;
    const admitted = (): Found[] => found.filter(({ message }) => admits(message));
    let kept = admitted();
    if (kept.length < found.length) kept = await catchUp().then(admitted);
    const newest = await this.#newestOf(kept);
    const proposedTo = this.#proposedTo;
    this.#proposedTo = Math.max(proposedTo, indexedTo);
    const isNew = ({ key, offset }: Copy): boolean =>
      offset >= proposedTo || (store.state.table.get(key)?.offset ?? -1) < offset;
    await store.exclusively(() => store.add(newest.filter(isNew), { indexedTo }));
    this.#scannedTo = indexedTo;
    this.#unsavedBytes = 0;
  }
}
