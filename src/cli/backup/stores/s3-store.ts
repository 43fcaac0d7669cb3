import { S3mini, S3ServiceError } from "s3mini";
import { QuireError } from "../../../base/errors.js";
import { holdProcess, systemClock } from "../../../base/system-ports.js";
import { byKey, checkedKey, type Store, type StoredFile } from "./store.js";

export interface S3Options {
  /** The address of the service, without the bucket. */
  readonly endpoint: string;
  readonly region: string;
  readonly bucket: string;
  /** Empty, or a path that ends in `/`. */
  readonly prefix: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
}

const ATTEMPTS_MAX = 5;
const RETRY_DELAY_MS_MIN = 200;
/** Enough for a chunk at 100 kB/s. */
const REQUEST_MS_MAX = 200_000;

/** A destination in a bucket. It contacts the endpoint and nothing else: the library looks for no credentials, and redirects are not followed. */
export class S3Store implements Store {
  readonly name: string;
  readonly #options: S3Options;
  readonly #s3: S3mini;

  constructor(options: S3Options) {
    const { endpoint, region, bucket, prefix, accessKeyId, secretAccessKey } = options;
    this.name = `s3://${bucket}/${prefix}`.replace(/\/$/, "");
    this.#options = options;
    this.#s3 = new S3mini({
      endpoint: `${endpoint}/${bucket}`,
      region,
      accessKeyId,
      secretAccessKey,
      requestAbortTimeout: REQUEST_MS_MAX,
      fetch: (url, init) => fetch(url, { ...init, redirect: "manual" }),
    });
  }

  async put(key: string, content: Buffer): Promise<void> {
    const path = this.#path(key);
    // An unread response would keep its connection.
    await this.#request("write", key, async () => (await this.#s3.putObject(path, content)).arrayBuffer());
  }

  async get(key: string): Promise<Buffer | undefined> {
    const path = this.#path(key);
    const content = await this.#request("read", key, () => this.#s3.getObjectArrayBuffer(path));
    return content === null ? undefined : Buffer.from(content);
  }

  async list(folder: string): Promise<StoredFile[]> {
    const path = this.#path(folder);
    const objects = await this.#request("list", folder, () => this.#s3.listObjects("/", `${path}/`));
    if (objects === null) throw this.#noBucket();
    const { length } = this.#options.prefix;
    return objects.map(({ Key, Size, LastModified }) => ({ key: Key.slice(length), bytes: Size, modifiedMs: LastModified.getTime() })).sort(byKey);
  }

  async delete(key: string): Promise<void> {
    const path = this.#path(key);
    await this.#request("delete", key, () => this.#s3.deleteObject(path));
  }

  #path(key: string): string {
    return this.#options.prefix + checkedKey(key);
  }

  async #request<Result>(verb: string, key: string, send: () => Promise<Result>): Promise<Result> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await send();
      } catch (thrown) {
        const isFinal = thrown instanceof S3ServiceError && thrown.status < 500 && thrown.status !== 429 && thrown.status !== 408;
        if (isFinal || attempt === ATTEMPTS_MAX) throw this.#failure(`cannot ${verb} ${this.name}/${key}`, thrown);
        // Timers do not keep the process alive, and some commands have no connection that would.
        const release = holdProcess();
        await new Promise<void>((resolve) => systemClock.after(RETRY_DELAY_MS_MIN * 2 ** (attempt - 1), resolve));
        release();
      }
    }
  }

  #failure(what: string, cause: unknown): QuireError {
    const { endpoint, region } = this.#options;
    if (!(cause instanceof S3ServiceError)) {
      const { message, cause: inner } = cause as Error;
      const why = inner instanceof Error && message === "fetch failed" ? inner.message : message;
      return new QuireError("BACKUP_STORE_FAILED", `${what}: ${why}; check that ${endpoint} can be reached, and run the command again`, { cause });
    }
    if (cause.serviceCode === "NoSuchBucket") return this.#noBucket();
    const answer = `${what}: ${endpoint} answered ${cause.status} ${cause.serviceCode ?? ""}`.trimEnd();
    if (cause.status === 401 || cause.status === 403) {
      return new QuireError("PERMISSION_DENIED", `${answer}; check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and the policy of the bucket`, { cause });
    }
    return new QuireError("BACKUP_STORE_FAILED", `${answer}; check the endpoint and the region, which is ${region} (AWS_REGION)`, { cause });
  }

  #noBucket(): QuireError {
    return new QuireError("BACKUP_NOT_FOUND", `${this.#options.endpoint} has no bucket ${this.#options.bucket}; create it first`);
  }
}
