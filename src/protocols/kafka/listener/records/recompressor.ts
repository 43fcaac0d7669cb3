import { Slots } from "../../../../base/algorithms/slots.ts";
import {
  KafkaBatchAt as At,
  KafkaAttribute,
  KafkaCompression,
  kafkaAttributesOf,
  kafkaCompressionOf,
} from "../../../../base/records/kafka-batch.ts";
import type { SizeLimits } from "../../../../base/topics/size-limits.ts";
import type { TopicSettings } from "../../../../core/cluster/view.ts";
import { loadCodec } from "../../../../wire/compression/codecs.ts";
import { compressSnappy } from "../../../../wire/compression/snappy.ts";
import { uncompressKafkaRecords } from "../../../../wire/compression/uncompress-kafka-records.ts";
import { crc32c } from "../../../../wire/kafka-batches/crc32c.ts";
import { type OfferedKafkaBatch, offerKafkaBatch } from "./offer-kafka-batch.ts";

type CompressionName = keyof typeof KafkaCompression;

/** Each unpacked batch may take `limits.uncompressedBytes`. */
const UNPACKING_MAX = 2;

const NAMES: ReadonlyMap<string, CompressionName> = new Map([
  ["uncompressed", "none"],
  ["gzip", "gzip"],
  ["snappy", "snappy"],
  ["lz4", "lz4"],
  ["zstd", "zstd"],
]);

/** Returns the compression that a topic's `compression.type` asks for, unless the batch has it already. */
export function otherCompressionFor({ kafkaConfigs }: TopicSettings, batch: Buffer): CompressionName | undefined {
  const text = kafkaConfigs?.["compression.type"];
  const name = text == null ? undefined : NAMES.get(text.toLowerCase());
  return name !== undefined && KafkaCompression[name] === kafkaCompressionOf(batch) ? undefined : name;
}

/** Gives arriving batches the compression of their topic. One instance serves all connections of a broker. */
export class Recompressor {
  readonly #slots = new Slots(UNPACKING_MAX);

  /**
   * Returns the batch itself if either form exceeds a limit. The limits thus apply to what the producer has sent, which
   * is the only size that it can control.
   *
   * @param unpacked is told the size of the uncompressed records, which decides the cost
   * @throws QuireError CORRUPT_BATCH, INVALID_FIELD, UNSUPPORTED
   */
  async recompress(
    batch: OfferedKafkaBatch,
    name: CompressionName,
    { batchBytesMax, recordBytesMax }: SizeLimits,
    unpacked: (bytes: number) => void,
  ): Promise<OfferedKafkaBatch> {
    if (batch.body.length > batchBytesMax) return batch;
    await this.#slots.acquire();
    try {
      const records = await uncompressKafkaRecords(kafkaCompressionOf(batch.body), batch.body.subarray(At.records));
      unpacked(records.length);
      const packed = await compress(name, records);
      if (At.records + packed.length > batchBytesMax) return batch;
      const body = withRecords(batch.body, packed, KafkaCompression[name]);
      if (name !== "none") return { ...batch, body, uncompressedBytes: body.length };
      // Readers rely on the check of every uncompressed batch.
      const checked = offerKafkaBatch(body);
      return checked.kafka.largestBytes > recordBytesMax ? batch : checked;
    } finally {
      this.#slots.release();
    }
  }
}

async function compress(name: CompressionName, records: Buffer): Promise<Buffer> {
  if (name === "none") return records;
  return await (name === "snappy" ? compressSnappy(records) : (await loadCodec(name)).compress(records));
}

function withRecords(original: Buffer, records: Buffer, compression: number): Buffer {
  const batch = Buffer.concat([original.subarray(0, At.records), records]);
  batch.writeInt32BE(batch.length - At.leaderEpoch, At.length);
  batch[At.attributes + 1] = (kafkaAttributesOf(original) & ~KafkaAttribute.compression) | compression;
  batch.writeUInt32BE(crc32c(batch.subarray(At.attributes)), At.crc);
  return batch;
}
