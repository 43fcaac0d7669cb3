import type { CallContext } from "../../../base/call-context.ts";
import { QuireError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import type { Clock } from "../../../base/ports.ts";
import { delay } from "../../../base/waiting.ts";
import { RateBucket } from "./rate-bucket.ts";

/** A request that would wait longer is refused, which bounds the requests that wait. */
const WAIT_MS_MAX = 1_000;
const SWEEP_MS = 10_000;

/**
 * Limits the producer ids that each user gets. Asking for them needs no permission, but costs entries in the logs of
 * the cluster metadata and of coordinators, which all users share.
 */
export class ProducerIdRate {
  readonly #clock: Clock;
  /** By user. Contains only recent users. */
  readonly #buckets = new Map<string, RateBucket>();
  #sweptMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves when the caller may have `count` more ids. @throws QuireError THROTTLED */
  async take({ caller: { principal: user }, permissions, forwarded }: CallContext, count = 1): Promise<void> {
    if (user === undefined || permissions === undefined || forwarded) return;
    const nowMs = this.#clock.monotonicMs();
    this.#sweep(nowMs);
    const limit = limits.producerIdsPerSecond;
    const bucket = this.#buckets.getOrInsertComputed(user, () => new RateBucket(limit, nowMs));
    const waitMs = bucket.waitMs(bucket.nextPlace, nowMs);
    if (waitMs > WAIT_MS_MAX) {
      const message =
        `user ${user} asks this broker for more than ${limit} producer ids per second, which is the limit; ` +
        "reuse producers, and try again";
      throw new QuireError("THROTTLED", message, { details: { limit }, retryAfterMs: waitMs - WAIT_MS_MAX });
    }
    bucket.take(count, nowMs);
    if (waitMs > 0) await delay(this.#clock, waitMs);
  }

  #sweep(nowMs: number): void {
    if (nowMs - this.#sweptMs < SWEEP_MS) return;
    this.#sweptMs = nowMs;
    for (const [user, bucket] of this.#buckets) if (bucket.isFull(nowMs)) this.#buckets.delete(user);
  }
}
