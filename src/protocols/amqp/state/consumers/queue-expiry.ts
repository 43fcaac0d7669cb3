import { toQuireError } from "../../../../base/errors.ts";
import type { Timer } from "../../../../base/ports.ts";
import { Backoff } from "../../../../base/retry.ts";
import { DELAY_MS_MAX, delay } from "../../../../base/waiting.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import type { EndingParts, QueueCloser } from "./queue-closer.ts";

const NEVER = Number.POSITIVE_INFINITY;
const RETRY_MS = 1_000;
const LOOK_MS_MIN = 10;
/** A purge may remove the delayed messages that a queue waits for. */
const DELAY_LOOK_MS_MAX = 60_000;

interface QueueExpiryParts extends EndingParts {
  readonly closer: QueueCloser;
  isUsed(): boolean;
}

/**
 * Deletes a queue that nobody has used for the time of `x-expires`, or an auto-delete queue without consumers. Its
 * delayed messages become due first, and its dead letters leave. The leader of partition 0 decides. A new leader begins
 * the count again, so it is never early.
 *
 * The last use is not replicated, because each get and declaration would cost a commit.
 *
 * Only a client ends an auto-delete queue at once. If a broker stops or fails, its consumers leave too, and a durable
 * queue must survive that. The queue then expires after `reconnectMs`, because its bindings would otherwise fill it for
 * ever. Only the fact that it has had a consumer is replicated.
 */
export class QueueExpiry {
  /**
   * Whether the deletion is decided. A use must then wait and find the queue missing, because its client would rely on
   * a queue that is about to vanish.
   */
  isDeleting = false;
  readonly #parts: QueueExpiryParts;
  #unusedMsMax = NEVER;
  /** Monotonic. */
  #dueMs = NEVER;
  #timer: Timer | undefined;
  #attempt: Promise<void> | undefined;
  /** Whether an auto-delete queue is only waiting for its deletion. */
  #isAbandoned = false;
  /** Present while the queue stays only for the delayed messages before this offset. */
  #delayedEnd: number | undefined;

  constructor(parts: QueueExpiryParts) {
    this.#parts = parts;
  }

  get isAbandoned(): boolean {
    return this.#isAbandoned && !this.#parts.isUsed();
  }

  /** Must be called after the rules, the settings or the consumers may have changed. */
  update(): void {
    const { partition, group, state } = this.#parts;
    const { amqp, settings } = group.info;
    const mayEnd = !settings.paused && partition.partition === 0;
    const unusedMsMax = mayEnd
      ? Math.min(amqp?.rules.expiresMs ?? NEVER, state.endsWithoutConsumers ? amqpLimits.reconnectMs : NEVER)
      : NEVER;
    if (unusedMsMax === this.#unusedMsMax) return;
    this.close();
    this.#unusedMsMax = unusedMsMax;
    this.touch();
  }

  /** Must be called for each get and declaration, and when a consumer comes or has gone. */
  touch(): void {
    if (this.#unusedMsMax === NEVER || this.isDeleting) return;
    this.#isAbandoned = false;
    this.#delayedEnd = undefined;
    this.#dueMs = this.#nowMs + this.#unusedMsMax;
    this.#wait(this.#unusedMsMax);
  }

  /**
   * Must be called when a client has ended its consumer. Resolves after the attempt to delete an auto-delete queue.
   * Never rejects.
   */
  async consumerLeft(): Promise<void> {
    const { state, isUsed } = this.#parts;
    if (!state.endsWithoutConsumers || this.#unusedMsMax === NEVER || isUsed()) return;
    this.#isAbandoned = true;
    this.#dueMs = this.#nowMs;
    await this.#run();
  }

  close(): void {
    this.#unusedMsMax = NEVER;
    this.#dueMs = NEVER;
    this.#isAbandoned = false;
    this.isDeleting = false;
    this.#stopTimer();
  }

  get #nowMs(): number {
    return this.#parts.partition.services.clock.monotonicMs();
  }

  get #isDue(): boolean {
    return this.isDeleting || (this.#dueMs <= this.#nowMs && !this.#parts.isUsed());
  }

  #stopTimer(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #wait(delayMs: number): void {
    if (this.#unusedMsMax === NEVER) return;
    this.#timer ??= this.#parts.partition.services.clock.after(
      Math.min(Math.ceil(delayMs), DELAY_MS_MAX),
      () => void this.#run(),
    );
  }

  #run(): Promise<void> {
    const { partition, isUsed } = this.#parts;
    this.#stopTimer();
    this.#attempt ??= this.#expire()
      .catch((thrown: unknown) => {
        const { services, topic, isLed } = partition;
        if (isLed)
          services.logger.warn(
            { topic, why: toQuireError(thrown).message },
            "an unused queue could not be deleted; trying again",
          );
      })
      .then(() => {
        this.#attempt = undefined;
        if (this.#isDue) this.#wait(RETRY_MS);
        else if (!isUsed()) this.#wait(Math.max(0, this.#dueMs - this.#nowMs));
      });
    return this.#attempt;
  }

  /**
   * Postpones the expiry of a queue with delayed messages. Later messages do not count, because a steady flow of them
   * would keep the queue for ever.
   */
  #postponeForDelays(): void {
    this.#delayedEnd ??= this.#parts.partition.replica.highWatermark;
    const leftMs = this.#parts.delayLeftMs(this.#delayedEnd);
    if (leftMs === 0) return;
    this.#isAbandoned = false;
    this.#dueMs = this.#nowMs + Math.min(leftMs, DELAY_LOOK_MS_MAX);
  }

  async #expire(): Promise<void> {
    if (this.#isDue && !this.isDeleting) this.#postponeForDelays();
    const { partition, group, closer, countOwedLetters } = this.#parts;
    const { replica, services } = partition;
    const dueMs = this.#dueMs;
    const isStillDue = (): boolean => this.#isDue && this.#dueMs === dueMs;
    // The letters of later messages do not count either.
    const end = replica.highWatermark;
    const backoff = new Backoff(LOOK_MS_MIN, RETRY_MS);
    while (isStillDue() && ((await countOwedLetters(end)) ?? 0) > 0) {
      await delay(services.clock, backoff.next());
    }
    const hasOtherPartitions = (services.view.topic(partition.topic)?.partitions ?? 1) > 1;
    if (isStillDue() && hasOtherPartitions && !(await services.queueCluster().served?.awaitDeadLetters(group.info)))
      return;
    // A replaced leader has not seen the recent uses.
    if (isStillDue()) await replica.readIndex();
    if (!isStillDue()) return;
    this.isDeleting = true;
    // The next leader must know the decision, because the deletion may reach the controller after a failover.
    await closer.close({ ifEmpty: false, ready: 0 });
    await services.queueCluster().served?.expireQueue(group.info);
  }
}
