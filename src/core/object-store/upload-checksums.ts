/** The headers by which a service refuses a damaged upload. Object Lock requires one of them. */

import { createHash, getFips } from "node:crypto";
import { crc32 } from "../../base/algorithms/crc32.ts";
import { KIB, MIB } from "../../base/limits.ts";
import { zeroedBuffer } from "../../base/own-buffer.ts";
import { systemClock } from "../../base/system-ports.ts";
import type { HttpAnswer } from "./send-http.ts";

type Headers = Readonly<Record<string, string>>;

const CRC_HEADER = "x-amz-checksum-crc32";
/** The digest of a smaller upload costs less than its request. */
const CRC_BYTES_MIN = MIB;
/** After an upload without a confirmed CRC, this many have only a digest. The cause may have been transient. */
const PAUSE_UPLOADS = 100;
/** About half a millisecond of work for a digest. */
const SLICE_BYTES = 256 * KIB;

/**
 * Every service knows MD5, but Node.js lacks it in FIPS mode. `crypto.subtle` would use another thread, but copies its
 * input first, and has no MD5.
 */
export async function digestHeader(content: Buffer): Promise<Headers> {
  const [name, algorithm] = getFips() === 0 ? ["content-md5", "md5"] : ["x-amz-checksum-sha256", "sha256"];
  const hash = createHash(algorithm);
  await forEachSlice(content, (slice) => hash.update(slice));
  return { [name]: hash.digest("base64") };
}

/**
 * Replaces the digest of large uploads by a CRC-32, which halves their CPU time. Some services refuse that header, and
 * others ignore it. Uploads therefore have both headers until the service has confirmed a CRC in its answer.
 */
export class CrcOffers {
  readonly #isAllowed: boolean;
  #isConfirmed = false;
  #pausedUploads = 0;

  /**
   * Without TLS, only the signed digest keeps an attacker from changing the content. In FIPS mode the digest is a
   * checksum header too, and S3 accepts only one of those.
   */
  constructor(url: string) {
    this.#isAllowed = url.startsWith("https:") && getFips() === 0;
  }

  /**
   * Returns whether the service has stored and checked the content. Otherwise the caller uploads it with a digest.
   *
   * @param upload makes one attempt, and resolves with undefined if it fails
   */
  async offer(content: Buffer, upload: (headers: Headers) => Promise<HttpAnswer | undefined>): Promise<boolean> {
    if (!this.#isAllowed || content.length < CRC_BYTES_MIN) return false;
    if (this.#pausedUploads > 0) {
      this.#pausedUploads -= 1;
      return false;
    }
    const digest = this.#isConfirmed ? undefined : await digestHeader(content);
    const crc = await crcOf(content);
    const answer = await upload({ ...digest, [CRC_HEADER]: crc });
    this.#isConfirmed = answer?.headers[CRC_HEADER] === crc;
    if (!this.#isConfirmed) this.#pausedUploads = PAUSE_UPLOADS;
    return this.#isConfirmed || (answer !== undefined && digest !== undefined);
  }
}

async function crcOf(content: Buffer): Promise<string> {
  let crc = 0;
  await forEachSlice(content, (slice) => {
    crc = crc32(slice, crc);
  });
  const bytes = zeroedBuffer(4);
  bytes.writeUInt32BE(crc);
  return bytes.toString("base64");
}

/** The event loop runs between the slices. */
async function forEachSlice(content: Buffer, visit: (slice: Buffer) => unknown): Promise<void> {
  for (let at = 0; at < content.length; at += SLICE_BYTES) {
    if (at > 0) await new Promise<void>((resolve) => systemClock.soon(resolve));
    visit(content.subarray(at, at + SLICE_BYTES));
  }
}
