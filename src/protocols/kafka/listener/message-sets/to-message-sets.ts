import { crc32 } from "../../../../base/algorithms/crc32.ts";
import { MIB } from "../../../../base/limits.ts";
import { ownBuffer } from "../../../../base/own-buffer.ts";
import type { Clock } from "../../../../base/ports.ts";
import { ConversionCache } from "../../../../base/records/conversion-cache.ts";
import type { Frame } from "../../../../base/records/frame.ts";
import {
  KafkaAttribute,
  KafkaBatchAt,
  kafkaAttributesOf,
  kafkaCompressionOf,
  writeInt64BE,
} from "../../../../base/records/kafka-batch.ts";
import { uncompressKafkaRecords } from "../../../../wire/compression/uncompress-kafka-records.ts";
import { KafkaCursor } from "../../../../wire/kafka-batches/kafka-cursor.ts";
import { MessageAt as At, emptyMessageBytes, keyAt, messageEnd } from "./message-layout.ts";
import { Pacer } from "./pacer.ts";

const CACHE_BYTES = 16 * MIB;
const FETCH_TIMESTAMPS_FROM = 2;

interface WantedMessages {
  /** Identifies the partition in the cache. */
  readonly partition: string;
  readonly fetchVersion: number;
  readonly offset: number;
  /** Only the first message may exceed it. */
  readonly bytesMax: number;
}

interface Messages {
  /** May be shared with other readers. */
  readonly bytes: Buffer;
  readonly count: number;
  /** Whether later records of the batch are left out. */
  readonly isCut: boolean;
}

/**
 * Converts batches for Fetch 0 to 3. Headers are lost, and before version 2 also timestamps. One instance serves all
 * connections of a broker.
 *
 * Readers get uncompressed messages. A response can then begin at the requested offset and end at the client's limit,
 * and zstd batches are readable too.
 */
export class ToMessageSets {
  readonly #cache = new ConversionCache<Buffer>(CACHE_BYTES, (set) => set.buffer.byteLength);
  readonly #pacer: Pacer;

  constructor(clock: Pick<Clock, "soon">) {
    this.#pacer = new Pacer(clock);
  }

  /** @param batch the committed frame as a Kafka batch @throws QuireError CORRUPT_BATCH, UNSUPPORTED */
  async messagesOf(
    frame: Frame,
    batch: Buffer,
    { partition, fetchVersion, offset, bytesMax }: WantedMessages,
  ): Promise<Messages> {
    const magic = fetchVersion >= FETCH_TIMESTAMPS_FROM ? 1 : 0;
    const key = `${magic}/${ConversionCache.keyOf(partition, frame)}`;
    const set = this.#cache.find(key) ?? (await this.#cache.convert(key, () => this.#convert(frame, batch, magic)));
    let start = 0;
    for (let skipped: number = frame.baseOffset; skipped < offset && start < set.length; skipped++)
      start = messageEnd(set, start);
    let end = start;
    let count = 0;
    for (; end < set.length && (count === 0 || messageEnd(set, end) - start <= bytesMax); count++)
      end = messageEnd(set, end);
    // A response must not keep a large set alive for a small part of it, because it may have thousands of partitions.
    const part = set.subarray(start, end);
    return {
      bytes: 2 * part.length < set.buffer.byteLength ? Buffer.from(part) : part,
      count,
      isCut: end < set.length,
    };
  }

  async #convert({ baseOffset }: Frame, batch: Buffer, magic: number): Promise<Buffer> {
    const records = await uncompressKafkaRecords(kafkaCompressionOf(batch), batch.subarray(KafkaBatchAt.records));
    // The stated count of a compressed batch is not checked yet.
    const countMax = Math.min(batch.readInt32BE(KafkaBatchAt.recordCount), records.length);
    const set = ownBuffer(records.length + countMax * emptyMessageBytes(magic));
    const writeField = (at: number, from: number, to: number): number => {
      const start = set.writeInt32BE(from < 0 ? -1 : to - from, at);
      return from < 0 ? start : start + records.copy(set, start, from, to);
    };
    let start = 0;
    for (const cursor = new KafkaCursor(batch, records); cursor.nextStored();) {
      writeInt64BE(set, start + At.offset, baseOffset + cursor.offsetDelta);
      set[start + At.magic] = magic;
      set[start + At.attributes] = magic === 0 ? 0 : kafkaAttributesOf(batch) & KafkaAttribute.logAppendTime;
      if (magic > 0) writeInt64BE(set, start + At.timestamp, cursor.timestampMs);
      const keyEnd = writeField(start + keyAt(magic), cursor.keyStart, cursor.keyEnd);
      const end = writeField(keyEnd, cursor.valueStart, cursor.valueEnd);
      set.writeInt32BE(end - start - At.crc, start + At.length);
      set.writeUInt32BE(crc32(set.subarray(start + At.magic, end)), start + At.crc);
      start = end;
      if (this.#pacer.isDueAfter(cursor.bytes)) await this.#pacer.pause();
    }
    return set.subarray(0, start);
  }
}
