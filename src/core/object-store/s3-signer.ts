import { type BinaryLike, createHash, createHmac, type Hash } from "node:crypto";
import type { Keys } from "./credentials.ts";
import type { BucketLocation } from "./locate-bucket.ts";

export interface S3Request {
  readonly method: string;
  /** Below the URL of the bucket. It has only characters that need no escape. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer;
}

/** The hash in the form that the signer expects. */
class Sha256 {
  readonly #hash: Hash | ReturnType<typeof createHmac>;

  constructor(secret?: unknown) {
    this.#hash = secret === undefined ? createHash("sha256") : createHmac("sha256", secret as BinaryLike);
  }

  update(data: Uint8Array): void {
    this.#hash.update(data);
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
