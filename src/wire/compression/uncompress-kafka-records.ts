import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { KafkaCompression } from "../../base/records/kafka-batch.ts";
import { loadCodec } from "./codecs.ts";
import { uncompressSnappy } from "./snappy.ts";

const NAMES = ["none", "gzip", "snappy", "lz4", "zstd"] as const satisfies readonly (keyof typeof KafkaCompression)[];

/**
 * Uncompresses the bytes after the header of a Kafka batch. Such a batch does not state its uncompressed size, so only
 * `limits.uncompressedBytes` bounds it.
 *
 * @param compression one of `KafkaCompression`
 * @throws QuireError CORRUPT_BATCH; UNSUPPORTED if this process lacks the compression
 */
export async function uncompressKafkaRecords(compression: number, records: Buffer): Promise<Buffer> {
  const name = NAMES[compression];
  const bytesMax = limits.uncompressedBytes;
  if (name === undefined) throw new QuireError("CORRUPT_BATCH", `Kafka has no compression ${compression}`);
  if (name === "none") return records;
  try {
    if (name === "snappy") return await uncompressSnappy(records, bytesMax);
    // The last four bytes of gzip are the size. It only saves memory here, so it need not be true.
    const expectedBytes =
      compression === KafkaCompression.gzip && records.length >= 4
        ? records.readUInt32LE(records.length - 4)
        : undefined;
    return await (await loadCodec(name)).uncompress(records, bytesMax, expectedBytes);
  } catch (cause) {
    if (cause instanceof QuireError) throw cause;
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new QuireError(
      "CORRUPT_BATCH",
      `the records are not at most ${bytesMax} bytes compressed with ${name}: ${why}`,
      { cause },
    );
  }
}
