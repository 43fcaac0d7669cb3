import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { codecName, loadCodec } from "./codecs.ts";

/**
 * Returns the records of a compressed batch, whose checksum the caller has verified. `name` describes the batch in
 * errors.
 *
 * @throws QuireError CORRUPT_BATCH; UNSUPPORTED if this process lacks the compression
 */
export async function uncompressBatch(
  name: string,
  { compression, uncompressedBytes }: { readonly compression: number; readonly uncompressedBytes: number },
  compressed: Buffer,
): Promise<Buffer> {
  const codec = codecName(compression);
  if (codec === undefined) {
    throw new QuireError(
      "UNSUPPORTED",
      `${name} has compression ${compression}, which this version cannot read; it reads none, gzip, lz4 and zstd`,
      {
        details: { compression },
      },
    );
  }
  if (uncompressedBytes < 1 || uncompressedBytes > limits.uncompressedBytes) {
    throw new QuireError(
      "CORRUPT_BATCH",
      `${name} states ${uncompressedBytes} bytes before compression; it must be 1 to ${limits.uncompressedBytes}`,
    );
  }
  let body: Buffer;
  try {
    body = await (await loadCodec(codec)).uncompress(compressed, uncompressedBytes);
  } catch (cause) {
    if (cause instanceof QuireError)
      throw new QuireError(cause.reason, `${name} cannot be read: ${cause.message}`, { cause });
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new QuireError(
      "CORRUPT_BATCH",
      `${name} is not ${uncompressedBytes} bytes compressed with ${codec}: ${why}`,
      { cause },
    );
  }
  if (body.length === uncompressedBytes) return body;
  throw new QuireError(
    "CORRUPT_BATCH",
    `${name} states ${uncompressedBytes} bytes before compression, but contains ${body.length}`,
  );
}
