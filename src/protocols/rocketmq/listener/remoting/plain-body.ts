import { inflateSync } from "node:zlib";
import { QuireError } from "../../../../base/errors.js";
import { loadUncompress } from "../../../../wire/compression/codecs.js";
import { ResponseCode } from "./command.js";
import { RemotingRefusal } from "./refusal.js";

const COMPRESSED = 1;
/** By bits 8 to 10 of the system flag. Clients before 4.9.4 set none of them. */
const CODECS = ["zlib", "lz4", "zstd", "zlib"] as const;
/** Java compresses from 4 KiB. Node would allocate 16 KiB for each body. */
const CHUNK_BYTES_MIN = 4_096;

/**
 * Returns the body as other protocols must read it. Only lz4 and zstd need a promise. The caller checks the size of a
 * body that is not compressed.
 *
 * @throws RemotingRefusal MESSAGE_ILLEGAL
 */
export function plainBody(body: Buffer, sysFlag: number, bytesMax: number): Buffer | Promise<Buffer> {
  if ((sysFlag & COMPRESSED) === 0) return body;
  const codec = CODECS[(sysFlag >> 8) & 7];
  const refuse = (thrown: unknown): never => {
    if (thrown instanceof QuireError) throw thrown;
    throw new RemotingRefusal(
      ResponseCode.MESSAGE_ILLEGAL,
      `the body is damaged, or has more than ${bytesMax} bytes after decompression (${(thrown as Error).message}); ` +
        "for larger messages, raise produce.recordBytesMax, or the topic's own limit",
    );
  };
  if (codec === undefined)
    throw new RemotingRefusal(ResponseCode.MESSAGE_ILLEGAL, "the compression is unknown; use ZLIB, LZ4 or ZSTD");
  if (codec !== "zlib")
    return loadUncompress(codec)
      .then((uncompress) => uncompress(body, bytesMax))
      .catch(refuse);
  try {
    const chunkSize = Math.max(CHUNK_BYTES_MIN, Math.min(4 * body.length, bytesMax));
    return inflateSync(body, { maxOutputLength: bytesMax, chunkSize });
  } catch (thrown) {
    return refuse(thrown);
  }
}
