import { type BinaryLike, createHash, createHmac, getFips, type Hash } from "node:crypto";
import { systemClock } from "../../base/system-ports.js";
import type { Keys } from "./credentials.js";
import type { BucketLocation } from "./locate-bucket.js";

export interface S3Request {
  readonly method: string;
  /** Below the URL of the bucket. It has only characters that need no escape. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer;
}

/** About half a millisecond of work. */
const SLICE_BYTES = 256 * 1_024;

/** The hash in the form that the signer expects. */
class Sha256 {
  readonly #hash: Hash | ReturnType<typeof createHmac>;

  constructor(secret?: unknown) {
    this.#hash = secret === undefined ? createHash("sha256") : createHmac("sha256", secret as BinaryLike);
  }

  update(data: unknown): void {
    this.#hash.update(data as BinaryLike);
  }

  async digest(): Promise<Uint8Array> {
    return this.#hash.digest();
  }
}

// A bundle would load a static import at the start of every broker.
let library: Promise<typeof import("@smithy/signature-v4")> | undefined;

/** The signature covers the session token and the checksum of the body, so the body needs no second hash. */
export async function signed(
  { url, region }: BucketLocation,
  { method, path, query = {}, headers }: S3Request,
  credentials: Keys,
) {
  library ??= import("@smithy/signature-v4");
  const signer = new (await library).SignatureV4({
    service: "s3",
    region,
    credentials,
    sha256: Sha256,
    uriEscapePath: false,
  });
  const { protocol, host, hostname, pathname, href } = new URL(`${url}/${path}`);
  const request = await signer.sign({
    method,
    protocol,
    hostname,
    path: pathname,
    query,
    headers: { ...headers, host, "x-amz-content-sha256": "UNSIGNED-PAYLOAD" },
  });
  const pairs = Object.entries(query).map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
  return { url: pairs.length === 0 ? href : `${href}?${pairs.join("&")}`, headers: request.headers };
}

/**
 * The service refuses a damaged upload by this header, and Object Lock requires one. Every service knows MD5, but
 * Node.js lacks it in FIPS mode. The event loop runs between the slices. `crypto.subtle` would use another thread, but
 * copies its input first, and has no MD5.
 */
export async function checksumHeader(content: Buffer): Promise<Record<string, string>> {
  const [name, algorithm] = getFips() === 0 ? ["content-md5", "md5"] : ["x-amz-checksum-sha256", "sha256"];
  const hash = createHash(algorithm);
  for (let at = 0; at < content.length; at += SLICE_BYTES) {
    if (at > 0) await new Promise<void>((resolve) => systemClock.soon(resolve));
    hash.update(content.subarray(at, at + SLICE_BYTES));
  }
  return { [name]: hash.digest("base64") };
}
