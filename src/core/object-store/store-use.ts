/**
 * A backup waits out an outage. A broker gives up early, because its callers retry and its readers wait. Their errors
 * name different settings.
 */
import { QuireError } from "../../base/errors.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { Clock } from "../../base/ports.ts";
import { StoreFull } from "../../base/store-failures.ts";
import { abortable } from "../../base/waiting.ts";

export type Verb = "write" | "read" | "list" | "delete";

export interface TimeLimits {
  /** The longest time without a byte in either direction. */
  readonly silenceMs: number;
  readonly attemptMs: number;
  /** For all attempts and their pauses. */
  readonly callMs: number;
}

export interface StoreUse {
  /** `bytes` is undefined for a read of unknown size. `Patience` extends these limits for a slow store. */
  limitsOf(verb: Verb, bytes: number | undefined): TimeLimits;
  readonly attemptsMax: number;
  readonly retryDelayMsMin: number;
  readonly retryDelayMsMax: number;
  /**
   * Whether a 404 without the code NoSuchKey, which a proxy without a route also sends, means that an object is
   * missing.
   */
  readonly trustsAny404: boolean;
  /** Replaces the reasons of all failed calls. */
  readonly reason?: QuireError["reason"];
  readonly words: Readonly<
    Record<
      "store" | "program" | "endpoint" | "setEndpoint" | "addressing" | "region" | "again" | "later" | "makeRoom",
      string
    >
  >;
}

export const BACKUP_USE: StoreUse = {
  // Enough for a chunk at 100 kB/s.
  limitsOf: () => ({ silenceMs: 200_000, attemptMs: 200_000, callMs: 3_600_000 }),
  // The pauses between these attempts add up to about a minute.
  attemptsMax: 10,
  retryDelayMsMin: 200,
  retryDelayMsMax: 20_000,
  trustsAny404: true,
  words: {
    store: "destination",
    program: "the command",
    endpoint: "the endpoint",
    setEndpoint: "--s3-endpoint or AWS_ENDPOINT_URL",
    addressing: "--s3-addressing",
    region: "AWS_REGION",
    again: ", and run the command again",
    later: "run the command again later",
    makeRoom: "run quire backup prune",
  },
};

const BYTES_PER_MS_MIN = 500;
const OBJECT_BYTES = 64 * 2 ** 20;

export const BROKER_USE: StoreUse = {
  limitsOf(verb, bytes = OBJECT_BYTES) {
    const silenceMs = verb === "read" ? 3_000 : 10_000;
    // The time for the bytes is used only while they flow: three silent attempts end a read of any size.
    const callMs = 3 * silenceMs + 1_000 + bytes / BYTES_PER_MS_MIN;
    return { silenceMs, attemptMs: callMs, callMs };
  },
  attemptsMax: 3,
  retryDelayMsMin: 100,
  retryDelayMsMax: 1_000,
  trustsAny404: false,
  reason: "STORE_UNAVAILABLE",
  words: {
    store: "value for tiering.store",
    program: "the broker",
    endpoint: "tiering.endpoint",
    setEndpoint: "tiering.endpoint or AWS_ENDPOINT_URL_S3",
    addressing: "tiering.addressing",
    region: "tiering.region",
    again: "",
    later: "check the service at tiering.endpoint",
    makeRoom: "trim or delete tiered topics",
  },
};

export const storeError = (
  use: StoreUse,
  message: string,
  cause?: unknown,
  reason: QuireError["reason"] = "BACKUP_STORE_FAILED",
): QuireError => new QuireError(use.reason ?? reason, message, { cause });

export const storeFull = (use: StoreUse, what: string, cause: unknown): StoreFull =>
  new StoreFull(
    use.reason ?? "BACKUP_STORE_FAILED",
    `${what}; the store is full, so give it more space, or ${use.words.makeRoom}`,
    { cause },
  );

export class NoAnswer extends Error {
  constructor(ms: number) {
    super(`no answer within ${Math.round(ms / 1_000)} s`);
  }
}

/** Rejects after `ms`, or when `outer` is aborted, even if `run` ignores its signal. */
export async function within<T>(
  clock: Pick<Clock, "after">,
  ms: number,
  outer: AbortSignal | undefined,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  outer?.throwIfAborted();
  const ended = new AbortController();
  const timer = clock.after(ms, () => ended.abort(new NoAnswer(ms)));
  // `run` may leave listeners behind. With `AbortSignal.any`, `outer` would keep them until the broker stops.
  const stopListening = outer && onAbort(outer, () => ended.abort(outer.reason));
  try {
    return await abortable(run(ended.signal), ended.signal);
  } finally {
    stopListening?.();
    timer.cancel();
  }
}
