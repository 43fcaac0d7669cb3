import { QuireError, type Reason } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { pause } from "../../base/waiting.ts";
import { copyService } from "../../wire/services.ts";
import type { CallLimits } from "./calls.ts";
import type { Metadata } from "./metadata.ts";

interface Transfer {
  readonly topic: string;
  readonly partition: number;
  /** Whether the request or its response can contain records, or a page of jobs. */
  readonly hasRecords: boolean;
  /** The time limit on a fast link. */
  readonly usualMs: number;
}

type Call<Response> = (limits: CallLimits & { readonly timeoutMs: number }) => Promise<Response>;

const GROWTH = 4;
const TIMEOUT_MS_MAX = 300_000;
const PROBE_MS = 5_000;
const QUOTA_PAUSE_MS = 1_000;
/** A call that takes less time leaves room on the link for another one. */
const QUICK_MS = 2_000;
const UNANSWERED: ReadonlySet<Reason> = new Set(["DEADLINE", "BROKER_UNREACHABLE", "WRITE_OUTCOME_UNKNOWN"]);

/**
 * Adapts the calls of backups, restores and mirrors to slow links and quotas. A link is slow if a call with records
 * gets no answer although its leader answers a small one. Calls then get more time, and fewer run at once, because they
 * would otherwise share the link until all have failed.
 *
 * @internal
 */
export class Transfers {
  static readonly #byClient = new WeakMap<Metadata, Transfers>();
  readonly #metadata: Metadata;
  readonly #clock: Clock;
  readonly #waiting: (() => void)[] = [];
  #running = 0;
  #runningMax = Number.POSITIVE_INFINITY;
  /** The duration of the last successful call with records. */
  #recentMs = 0;

  private constructor(metadata: Metadata, clock: Clock) {
    this.#metadata = metadata;
    this.#clock = clock;
  }

  /** Returns the one instance of a client. */
  static of(metadata: Metadata, clock: Clock): Transfers {
    return Transfers.#byClient.getOrInsertComputed(metadata, () => new Transfers(metadata, clock));
  }

  /** Makes a call that can be repeated. A `timeoutMs` in `limits` is never extended. */
  async run<Response>(transfer: Transfer, limits: CallLimits, call: Call<Response>): Promise<Response> {
    if (limits.timeoutMs !== undefined) return await call({ ...limits, timeoutMs: limits.timeoutMs });
    const { hasRecords, usualMs } = transfer;
    let timeoutMs = hasRecords ? Math.max(usualMs, grown(this.#recentMs)) : usualMs;
    const attempt = (): Promise<Response> => call({ ...limits, timeoutMs });
    for (;;) {
      try {
        return await (hasRecords ? this.#inTurn(attempt) : attempt());
      } catch (thrown) {
        if (exceedsRate(thrown))
          await pause(this.#clock, QUOTA_PAUSE_MS, limits.signal ?? new AbortController().signal);
        else if (hasRecords && (await this.#slowsDown(transfer, limits, thrown)) && timeoutMs < TIMEOUT_MS_MAX)
          timeoutMs = grown(timeoutMs);
        else throw thrown;
      }
    }
  }

  async #inTurn<Response>(attempt: () => Promise<Response>): Promise<Response> {
    await new Promise<void>((resolve) => {
      this.#waiting.push(resolve);
      this.#admit();
    });
    const beginMs = this.#clock.monotonicMs();
    try {
      const response = await attempt();
      this.#recentMs = this.#clock.monotonicMs() - beginMs;
      if (this.#recentMs >= QUICK_MS) this.#runningMax = Math.max(1, this.#runningMax - 1);
      else if (this.#waiting.length > 0) this.#runningMax += 1;
      return response;
    } finally {
      this.#running -= 1;
      this.#admit();
    }
  }

  #admit(): void {
    for (; this.#running < this.#runningMax && this.#waiting.length > 0; this.#running++) this.#waiting.shift()?.();
  }

  /**
   * Returns whether a slow link explains a failure. An outage lifts the limit on calls, so that partitions without a
   * leader do not hold up the others.
   */
  async #slowsDown({ topic, partition }: Transfer, limits: CallLimits, thrown: unknown): Promise<boolean> {
    if (!(thrown instanceof QuireError) || thrown.retry === "never") return false;
    const place = { topic, partition };
    const probe = (): Promise<unknown> =>
      this.#metadata.callLeader(place, copyService.ReadCopy, place, { ...limits, timeoutMs: PROBE_MS });
    const isSlow = UNANSWERED.has(thrown.reason) && (await probe().then(() => true, exceedsRate));
    limits.signal?.throwIfAborted();
    this.#runningMax = isSlow ? 1 : Number.POSITIVE_INFINITY;
    this.#admit();
    return isSlow;
  }
}

const grown = (ms: number): number => Math.min(TIMEOUT_MS_MAX, Math.ceil(GROWTH * ms));

/** Waiting does not help against a quota on connections. */
const exceedsRate = (thrown: unknown): boolean =>
  thrown instanceof QuireError &&
  thrown.reason === "THROTTLED" &&
  String(thrown.details["quota"]).endsWith("_per_second");
