import type { QuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { retryDelayMs } from "../../base/retry.ts";
import { StoreFull } from "../../base/store-failures.ts";
import { holdProcess, systemClock, systemRandom } from "../../base/system-ports.ts";
import { pause } from "../../base/waiting.ts";
import { type Credentials, type Keys, NoCredentials } from "./credentials.ts";
import type { BucketLocation } from "./locate-bucket.ts";
import { Patience } from "./patience.ts";
import { checked, pageOf, rangeOf, S3Refusal } from "./s3-answers.ts";
import { type S3Request, signed } from "./s3-signer.ts";
import { type HttpAnswer, sendHttp } from "./send-http.ts";
import { type ByteRange, checkedKey, listAll, type Store, type StoredFile } from "./store.ts";
import { type StoreUse, storeError, storeFull, type Verb, within } from "./store-use.ts";
import { CrcOffers, digestHeader } from "./upload-checksums.ts";

export interface S3Options extends BucketLocation {
  readonly credentials: Credentials;
  readonly use: StoreUse;
  /** Ends all calls. */
  readonly stopped?: AbortSignal;
}

interface S3Ports {
  readonly send: typeof sendHttp;
  readonly clock: Pick<Clock, "after">;
}

interface Call<Result> extends S3Request {
  readonly verb: Verb;
  readonly key: string;
  readonly bytes: number | undefined;
  readonly into?: Buffer | undefined;
  /** The call makes one attempt. A failure that may pass is thrown after the usual pause before a retry. */
  readonly isRetriedByCaller?: boolean;
  /** @throws S3Refusal */
  readonly resultOf: (answer: HttpAnswer) => Result;
}

/** The limit until the service has answered once, because a wrong endpoint is then more likely than an outage. */
const UNANSWERED_ATTEMPTS_MAX = 5;

/**
 * Files in a bucket.
 *
 * Libraries of the AWS SDK sign the requests and find credentials, and are loaded at their first use. The requests
 * themselves go through `node:http`. Each object fits in one request, so no unfinished multipart upload can stay
 * behind. The service checks every upload by a digest or a CRC.
 */
export class S3Store implements Store {
  readonly name: string;
  keepsDeletedFiles = false;
  ignoresRanges = false;
  readonly #options: S3Options;
  readonly #ports: S3Ports;
  readonly #patience: Patience;
  readonly #crcOffers: CrcOffers;
  #hasAnswered = false;

  constructor(options: S3Options, ports: S3Ports = { send: sendHttp, clock: systemClock }) {
    this.name = `s3://${options.bucket}/${options.prefix}`.replace(/\/$/, "");
    this.#options = options;
    this.#ports = ports;
    this.#patience = new Patience(options.use, ports.clock);
    this.#crcOffers = new CrcOffers(options.url);
  }

  async put(key: string, body: Buffer): Promise<void> {
    const call = { verb: "write", key, bytes: body.length, method: "PUT", path: this.#path(key), body } as const;
    const isStored = await this.#crcOffers.offer(body, (headers) =>
      // A service that refuses a header may just close the connection, so any failure can have this cause.
      this.#call({ ...call, headers, resultOf: checked, isRetriedByCaller: true }).catch((thrown: unknown) =>
        thrown instanceof StoreFull ? Promise.reject(thrown) : undefined,
      ),
    );
    if (!isStored) await this.#call({ ...call, headers: await digestHeader(body), resultOf: checked });
  }

  async get(key: string, range?: ByteRange, into?: Buffer): Promise<Buffer | undefined> {
    // HTTP has no empty range.
    const headers = range === undefined ? {} : { range: `bytes=${range.from}-${Math.max(range.from, range.to - 1)}` };
    const resultOf = (answer: HttpAnswer): Buffer | undefined => {
      if (this.#isMissing(answer)) return undefined;
      if (range === undefined) return checked(answer).body;
      const content = rangeOf(answer, range);
      this.ignoresRanges ||= answer.status === 200 && content.length < answer.body.length;
      return content;
    };
    return await this.#call({
      verb: "read",
      key,
      bytes: range && range.to - range.from,
      method: "GET",
      path: this.#path(key),
      headers,
      into,
      resultOf,
    });
  }

  /** Each page has its own attempts, so that a service that throttles cannot keep a long listing from ending. */
  async *pages(folder: string): AsyncIterable<StoredFile[]> {
    const first = { "list-type": "2", "max-keys": "1000", prefix: `${this.#path(folder)}/` };
    let token = "";
    do {
      const query: Record<string, string> = token === "" ? first : { "continuation-token": token, ...first };
      const page = await this.#call({
        verb: "list",
        key: folder,
        bytes: 0,
        method: "GET",
        path: "",
        query,
        resultOf: pageOf,
      });
      yield page.files.map((file) => ({ ...file, key: file.key.slice(this.#options.prefix.length) }));
      token = page.token;
    } while (token !== "");
  }

  list(folder: string): Promise<StoredFile[]> {
    return listAll(this.pages(folder));
  }

  /** Never deletes a version: a bucket has versions so that a mistake or an intruder cannot destroy its content. */
  async delete(key: string): Promise<void> {
    // Google Cloud Storage answers 404 to the deletion of a missing object.
    const resultOf = (answer: HttpAnswer) =>
      !this.#isMissing(answer) && checked(answer).headers["x-amz-delete-marker"] === "true";
    if (await this.#call({ verb: "delete", key, bytes: 0, method: "DELETE", path: this.#path(key), resultOf }))
      this.keepsDeletedFiles = true;
  }

  #path(key: string): string {
    return this.#options.prefix + checkedKey(key);
  }

  #isMissing(answer: HttpAnswer): boolean {
    if (answer.status !== 404) return false;
    const { code } = new S3Refusal(answer);
    return this.#options.use.trustsAny404 ? code !== "NoSuchBucket" : code === "NoSuchKey";
  }

  async #call<Result>(call: Call<Result>): Promise<Result> {
    const { stopped } = this.#options;
    // Timers do not keep the process alive, and some commands have no connection that would.
    const release = holdProcess();
    try {
      return await this.#patience.run(call.verb, call.bytes, ({ callMs }) =>
        within(this.#ports.clock, callMs, stopped, (signal) => this.#repeat(call, signal)),
      );
    } catch (thrown) {
      throw this.#failure(`cannot ${call.verb} ${this.name}/${call.key}`, thrown);
    } finally {
      release();
    }
  }

  async #repeat<Result>(call: Call<Result>, signal: AbortSignal): Promise<Result> {
    const { use, credentials } = this.#options;
    for (let attempt = 1; ; attempt++) {
      signal.throwIfAborted();
      const keys = await credentials.keys();
      try {
        return call.resultOf(await this.#send(call, keys, signal));
      } catch (thrown) {
        const refusal = thrown instanceof S3Refusal ? thrown : undefined;
        if (refusal?.isFull) throw thrown;
        const mayPass = refusal === undefined || refusal.isTransient || (refusal.isDenial && credentials.renew(keys));
        if (!mayPass || attempt >= use.attemptsMax || (!this.#hasAnswered && attempt >= UNANSWERED_ATTEMPTS_MAX))
          throw thrown;
        const askedMs = Math.max(0, Math.min(refusal?.retryAfterMs ?? 0, use.retryDelayMsMax));
        await pause(this.#ports.clock, retryDelayMs(attempt, use, systemRandom) + askedMs, signal);
        if (call.isRetriedByCaller) throw thrown;
      }
    }
  }

  async #send(call: Call<unknown>, keys: Keys, outer: AbortSignal): Promise<HttpAnswer> {
    const { method, body, into } = call;
    const { url, headers } = await signed(this.#options, call, keys);
    if (body !== undefined) headers["content-type"] = "application/octet-stream";
    const answer = await this.#patience.run(call.verb, call.bytes, ({ silenceMs, attemptMs }) =>
      within(this.#ports.clock, attemptMs, outer, (signal) =>
        this.#ports.send({ method, url, headers, body, into, silenceMs, signal }),
      ),
    );
    this.#hasAnswered = true;
    return answer;
  }

  #failure(what: string, cause: unknown): QuireError {
    const { url, bucket, region, use, stopped } = this.#options;
    const { words } = use;
    const { origin } = new URL(url);
    if (stopped?.aborted) return storeError(use, `${what}: ${words.program} is stopping`, cause);
    if (cause instanceof NoCredentials)
      return storeError(use, `${what} without keys; ${cause.message}`, cause, "PERMISSION_DENIED");
    if (!(cause instanceof S3Refusal)) {
      // The error for a host with several addresses has no message.
      const { message, code } = cause as NodeJS.ErrnoException;
      return storeError(
        use,
        `${what}: ${message || code}; check that ${origin} can be reached${words.again || ` (${words.endpoint})`}`,
        cause,
      );
    }
    if (cause.code === "NoSuchBucket")
      return storeError(use, `${origin} has no bucket ${bucket}; create it first`, cause, "BACKUP_NOT_FOUND");
    if (cause.isFull) return storeFull(use, `${what}: ${origin} answered ${cause.message}`, cause);
    const failure = (remedy: string, reason?: QuireError["reason"]) =>
      storeError(use, `${what}: ${origin} answered ${cause.message}; ${remedy}`, cause, reason);
    if (cause.isTransient) return failure(`${use.attemptsMax} attempts have failed, so ${words.later}`);
    if (cause.code === "RequestTimeTooSkewed") return failure("set the clock of this machine");
    if (cause.code === "InvalidObjectState")
      return failure("bring the file back from its archive, and give the bucket no rule that archives objects");
    if (cause.code === "ExpiredToken")
      return failure(
        "renew AWS_SESSION_TOKEN, or use a profile or a role, whose keys are refreshed",
        "PERMISSION_DENIED",
      );
    if (cause.isDenial)
      return failure(
        "check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and the policy of the bucket, or the profile or role",
        "PERMISSION_DENIED",
      );
    if (cause.region !== "" && cause.region !== region)
      return failure(`the bucket is in ${cause.region}, so set ${words.region} and ${words.endpoint} to that region`);
    return failure(`check ${words.endpoint}, ${words.addressing} and the region, which is ${region} (${words.region})`);
  }
}
