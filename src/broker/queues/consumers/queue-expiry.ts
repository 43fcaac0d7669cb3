import { toQuireError } from "../../../base/errors.js";
import type { Timer } from "../../../base/ports.js";
import { DELAY_MS_MAX } from "../../../base/waiting.js";
import type { DispatcherGroup } from "../dispatch/dispatcher-group.js";
import type { LedQueuePartition } from "../leader/led-partition.js";

const RETRY_MS = 1_000;

/** Deletes a queue with `x-expires` that nobody has used for that time. The leader of partition 0 decides. A new leader begins the count again, so it is never early. */
export class QueueExpiry {
  readonly #partition: LedQueuePartition;
  readonly #group: DispatcherGroup;
  readonly #isUsed: () => boolean;
  #expiresMs: number | undefined;
  /** Monotonic. */
  #usedMs = 0;
  #timer: Timer | undefined;

  constructor(partition: LedQueuePartition, group: DispatcherGroup, isUsed: () => boolean) {
    this.#partition = partition;
    this.#group = group;
    this.#isUsed = isUsed;
  }

  /** Must be called after the rules or the settings may have changed. */
  update(): void {
    const { amqp, settings } = this.#group.info;
    const expiresMs = settings.paused || this.#partition.partition !== 0 ? undefined : amqp?.rules.expiresMs;
    if (expiresMs === this.#expiresMs) return;
    this.close();
    this.#expiresMs = expiresMs;
    this.touch();
  }

  /** Must be called for each get and declaration, and when a consumer has gone. */
  touch(): void {
    if (this.#expiresMs === undefined) return;
    this.#usedMs = this.#partition.services.clock.monotonicMs();
    this.#wait(this.#expiresMs);
  }

  close(): void {
    this.#expiresMs = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  get #leftMs(): number {
    return this.#usedMs + (this.#expiresMs ?? Number.POSITIVE_INFINITY) - this.#partition.services.clock.monotonicMs();
  }

  #wait(delayMs: number): void {
    if (this.#expiresMs === undefined) return;
    this.#timer ??= this.#partition.services.clock.after(Math.min(Math.ceil(delayMs), DELAY_MS_MAX), () => {
      this.#timer = undefined;
      this.#expire().catch((thrown: unknown) => {
        const { services, topic, isLed } = this.#partition;
        if (isLed) services.logger.warn({ topic, why: toQuireError(thrown).message }, "an expired queue could not be deleted; trying again");
        this.#wait(RETRY_MS);
      });
    });
  }

  async #expire(): Promise<void> {
    const { replica, services } = this.#partition;
    // A replaced leader has not seen the recent uses.
    if (this.#leftMs <= 0 && !this.#isUsed()) await replica.readIndex();
    if (this.#isUsed()) return;
    if (this.#leftMs > 0) return this.#wait(this.#leftMs);
    await services.queueCluster().expireQueue(this.#group.info);
  }
}
