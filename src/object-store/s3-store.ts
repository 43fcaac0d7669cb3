import { createHash, getFips } from "node:crypto";
import { type AWSHeaders, S3mini } from "s3mini";
import { QuireError } from "../base/errors.js";
import type { Clock } from "../base/ports.js";
import { retryDelayMs } from "../base/retry.js";
import { holdProcess, systemClock, systemRandom } from "../base/system-ports.js";
import { delay } from "../base/waiting.js";
import { checkedResponse, S3Refusal } from "./s3-refusal.js";
import { byKey, checkedKey, type Store, type StoredFile } from "./store.js";

export interface S3Options {
  /** The URL of the bucket. */
  readonly url: string;
  readonly region: string;
  readonly bucket: string;
  /** Empty, or a path that ends in `/`. */
  readonly prefix: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
}

/** The pauses between these attempts add up to about a minute. */
const ATTEMPTS_MAX = 10;
/** The limit until the service has answered once, because a wrong endpoint is then more likely than an outage. */
const UNANSWERED_ATTEMPTS_MAX = 5;
const DELAYS = { retryDelayMsMin: 200, retryDelayMsMax: 20_000 } as const;
/** Enough for a chunk at 100 kB/s. */
const REQUEST_MS_MAX = 200_000;
const PAGE_KEYS = 1_000;

/** A destination in a bucket. It contacts the URL of the bucket and nothing else: the library looks for no credentials, and redirects are not followed. */
export class S3Store implements Store {
  readonly name: string;
  keepsDeletedFiles = false;
  readonly #options: S3Options;
  readonly #clock: Pick<Clock, "after">;
  readonly #s3: S3mini;
  #hasAnswered = false;

  constructor(options: S3Options, ports: { readonly fetch: typeof fetch; readonly clock: Pick<Clock, "after"> } = { fetch, clock: systemClock }) {
    const { url: endpoint, region, bucket, prefix, accessKeyId, secretAccessKey } = options;
    this.name = `s3://${bucket}/${prefix}`.replace(/\/$/, "");
    this.#options = options;
    this.#clock = ports.clock;
    this.#s3 = new S3mini({
      endpoint,
      region,
      accessKeyId,
      secretAccessKey,
      requestAbortTimeout: REQUEST_MS_MAX,
      fetch: async (url, init) => {
        const response = await ports.fetch(url, { ...init, redirect: "manual" });
        this.#hasAnswered = true;
        return await checkedResponse(response, { isListing: new URL(String(url)).searchParams.has("list-type") });
      },
    });
  }

  async put(key: string, content: Buffer): Promise<void> {
    const path = this.#path(key);
    const checksum = checksumHeader(content);
    await this.#request("write", key, () => this.#s3.putObject(path, content, undefined, undefined, checksum));
  }

  async get(key: string): Promise<Buffer | undefined> {
    const path = this.#path(key);
    const content = await this.#request("read", key, () => this.#s3.getObjectArrayBuffer(path).catch(unlessMissing));
    return content ? Buffer.from(content) : undefined;
  }

  /** Each page has its own attempts, so that a service that throttles cannot keep a long listing from ending. */
  async list(folder: string): Promise<StoredFile[]> {
    const path = `${this.#path(folder)}/`;
    const { length } = this.#options.prefix;
    const files: StoredFile[] = [];
    let token: string | undefined;
    do {
      const page = await this.#request("list", folder, () => this.#s3.listObjectsPaged("/", path, PAGE_KEYS, token));
      for (const { Key, Size, LastModified } of page?.objects ?? []) files.push({ key: Key.slice(length), bytes: Size, modifiedMs: LastModified.getTime() });
      token = page?.nextContinuationToken;
    } while (token);
    return files.sort(byKey);
  }

  /** Never deletes a version: a bucket has versions so that a mistake or an intruder cannot destroy its content. */
  async delete(key: string): Promise<void> {
    const path = this.#path(key);
    const deleted = await this.#request("delete", key, () => this.#s3.deleteObject(path, { versionInfo: true }).catch(unlessMissing));
    this.keepsDeletedFiles ||= deleted?.deleteMarker === true;
  }

  #path(key: string): string {
    return this.#options.prefix + checkedKey(key);
  }

  async #request<Result>(verb: string, key: string, send: () => Promise<Result>): Promise<Result> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await send();
      } catch (thrown) {
        const refusal = thrown instanceof S3Refusal ? thrown : undefined;
        const isLast = attempt >= (this.#hasAnswered ? ATTEMPTS_MAX : UNANSWERED_ATTEMPTS_MAX);
        if (isLast || refusal?.isTransient === false) throw this.#failure(`cannot ${verb} ${this.name}/${key}`, thrown);
        const delayMs = retryDelayMs(attempt, DELAYS, systemRandom) + Math.max(0, Math.min(refusal?.retryAfterMs ?? 0, DELAYS.retryDelayMsMax));
        // Timers do not keep the process alive, and some commands have no connection that would.
        const release = holdProcess();
        await delay(this.#clock, delayMs);
        release();
      }
    }
  }

  #failure(what: string, cause: unknown): QuireError {
    const { url, bucket, region } = this.#options;
    const { origin } = new URL(url);
    if (!(cause instanceof S3Refusal)) {
      const { message, cause: inner } = cause as Error;
      const why = inner instanceof Error && message === "fetch failed" ? inner.message : message;
      return new QuireError("BACKUP_STORE_FAILED", `${what}: ${why}; check that ${origin} can be reached, and run the command again`, { cause });
    }
    if (cause.code === "NoSuchBucket") return new QuireError("BACKUP_NOT_FOUND", `${origin} has no bucket ${bucket}; create it first`, { cause });
    const failure = (remedy: string, reason: QuireError["reason"] = "BACKUP_STORE_FAILED"): QuireError =>
      new QuireError(reason, `${what}: ${origin} answered ${cause.message}; ${remedy}`, { cause });
    if (cause.isTransient) return failure(`${ATTEMPTS_MAX} attempts have failed, so run the command again later`);
    if (cause.code === "RequestTimeTooSkewed") return failure("set the clock of this machine");
    if (cause.code === "InvalidObjectState") return failure("bring the file back from its archive, and give the bucket no rule that archives objects");
    if (cause.status === 401 || cause.status === 403)
      return failure("check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and the policy of the bucket", "PERMISSION_DENIED");
    if (cause.region !== "" && cause.region !== region) return failure(`the bucket is in ${cause.region}, so set AWS_REGION and the endpoint to that region`);
    return failure(`check the endpoint, --s3-addressing and the region, which is ${region} (AWS_REGION)`);
  }
}

/** The service refuses a damaged upload by this header, and Object Lock requires one. Every service knows MD5, but Node.js lacks it in FIPS mode. */
function checksumHeader(content: Buffer): AWSHeaders {
  const [name, algorithm] = getFips() === 0 ? ["content-md5", "md5"] : ["x-amz-checksum-sha256", "sha256"];
  return { [name]: createHash(algorithm).update(content).digest("base64") };
}

/** Google Cloud Storage answers 404 to the deletion of a missing object too. */
function unlessMissing(thrown: unknown): undefined {
  if (thrown instanceof S3Refusal && thrown.status === 404 && thrown.code !== "NoSuchBucket") return undefined;
  throw thrown;
}
