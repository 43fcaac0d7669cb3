import type { Timer } from "../../../../../base/ports.ts";
import { amqpLimits } from "../../../model/amqp-limits.ts";
import { preconditionFailed } from "../../../model/amqp-refusals.ts";
import type { ChannelPort } from "../channel-port.ts";
import type { Origin } from "./settlements.ts";
import type { Unacknowledged } from "./unacknowledged.ts";

const CHECK_MS_MIN = 1_000;
/** A policy may set a timeout for messages that are already delivered. */
const CHECK_MS_MAX = 60_000;

/**
 * Closes a channel that exceeds a consumer timeout. RabbitMQ's default of 30 minutes kills long tasks, so without an
 * explicit timeout a long-held delivery is only logged. One timer serves the channel, and stops when the channel holds
 * nothing.
 */
export class OverdueWatch {
  readonly #port: ChannelPort;
  readonly #unacknowledged: Unacknowledged;
  readonly #reported = new WeakSet<Origin>();
  #timer: Timer | undefined;
  #checkAtMs = Number.POSITIVE_INFINITY;

  constructor(port: ChannelPort, unacknowledged: Unacknowledged) {
    this.#port = port;
    this.#unacknowledged = unacknowledged;
  }

  /** Call it when the channel begins to hold deliveries of this origin. */
  watch({ timeoutMs = CHECK_MS_MAX }: Origin): void {
    this.#checkIn(timeoutMs);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#checkAtMs = Number.POSITIVE_INFINITY;
  }

  #checkIn(wantedMs: number): void {
    const { clock } = this.#port.routing;
    const delayMs = Math.min(Math.max(wantedMs, CHECK_MS_MIN), CHECK_MS_MAX);
    const atMs = clock.monotonicMs() + delayMs;
    if (atMs >= this.#checkAtMs) return;
    this.stop();
    this.#checkAtMs = atMs;
    this.#timer = clock.after(delayMs, () => this.#check());
  }

  #check(): void {
    this.stop();
    const nowMs = this.#port.routing.clock.monotonicMs();
    const oldestMs = new Map<Origin, number>();
    for (const { origin, sinceMs } of this.#unacknowledged.values())
      oldestMs.set(origin, Math.min(sinceMs, oldestMs.get(origin) ?? nowMs));
    for (const [origin, sinceMs] of oldestMs) {
      const heldMs = nowMs - sinceMs;
      const { timeoutMs = Number.POSITIVE_INFINITY } = origin;
      if (heldMs >= timeoutMs) return this.#port.fail(timedOut(this.#port.id, timeoutMs));
      if (heldMs >= amqpLimits.longHeldMs && origin.timeoutMs === undefined) this.#report(origin, heldMs);
      this.#checkIn(timeoutMs - heldMs);
    }
  }

  #report(origin: Origin, heldMs: number): void {
    if (this.#reported.has(origin)) return;
    this.#reported.add(origin);
    const { logger, vhost, connection, id } = this.#port;
    const fields = {
      vhost,
      queue: origin.queue.spec.name,
      address: connection.address,
      channel: id,
      heldMs: Math.round(heldMs),
    };
    logger.warn(
      fields,
      "a client holds a message for a long time without acknowledging it; x-consumer-timeout would close its channel",
    );
  }
}

const timedOut = (channel: number, timeoutMs: number) =>
  preconditionFailed(
    `delivery acknowledgement on channel ${channel} timed out. Timeout value used: ${timeoutMs} ms; ` +
      "acknowledge sooner, or raise x-consumer-timeout",
  );
