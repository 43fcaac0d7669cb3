import { InFlightMap } from "../../../../base/algorithms/in-flight-map.ts";
import { QuireError } from "../../../../base/errors.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import type { Timer } from "../../../../base/ports.ts";
import type { Attempt, ReceiptTerms } from "../../../../core/broker/queues/queues-port.ts";
import { liveAmong, repeatedAmong } from "../../../../server/routing/queues/live-pollers.ts";
import type { RocketmqRouting } from "../../service/rocketmq-routing.ts";
import { consumeLimits } from "./consume-limits.ts";
import type { ReceiptHandle } from "./receipt-handle.ts";
import type { AddressedReceipt, ReceiptSender } from "./receipt-sender.ts";

const TICK_MS = 1_000;
/** The time for which a consumer may lack a Telemetry stream. Clients open a new one after a second. */
const RECONNECT_MS = 5_000;

export interface RenewerParts {
  readonly routing: RocketmqRouting;
  /** Aborted with SHUTTING_DOWN when the broker begins to stop. */
  readonly stopped: AbortSignal;
  /**
   * Calls `closed` when the connection from an address closes, or at once if it is closed. Each call adds a listener
   * until then.
   */
  whenDisconnected(address: string, closed: () => void): void;
}

type DeliveredLease = Omit<AddressedReceipt, "outcome">;

interface Connection {
  closedMs: number | undefined;
}

interface Held {
  readonly lease: DeliveredLease;
  readonly unsettled: Set<number>;
  readonly worker: string;
  readonly attempt: Attempt | undefined;
  readonly connection: Connection;
  readonly sinceMs: number;
  renewedMs: number;
  /** The time of the next renewal; Infinity while a renewal is in progress. */
  renewMs: number;
}

const keyOf = ({ group, partition, leaseId }: Pick<ReceiptHandle, "group" | "partition" | "leaseId">): string =>
  `${group} ${partition} ${leaseId}`;

/**
 * Extends the invisible time of the messages that this broker has sent to push consumers. It stops when the connection
 * closes, because the consumer may never have got them. Without renewals, the messages return at their deadline, so
 * nothing depends on this memory.
 *
 * The broker that has delivered a message renews it, and not the one with the Telemetry stream. That one would keep
 * renewing a message whose delivery was lost.
 */
export class Renewer {
  readonly #parts: RenewerParts;
  readonly #receipts: ReceiptSender;
  readonly #held = new InFlightMap<string, Held>();
  readonly #byAttempt = new InFlightMap<string, readonly Held[]>();
  readonly #connections = new Map<string, Connection>();
  #timer: Timer | undefined;

  constructor(parts: RenewerParts, receipts: ReceiptSender) {
    this.#parts = parts;
    this.#receipts = receipts;
    onAbort(parts.stopped, () => this.#timer?.cancel());
  }

  /** @throws QuireError THROTTLED */
  checkRoom(): void {
    const limit = consumeLimits.heldLeases;
    if (this.#held.size < limit) return;
    throw new QuireError(
      "THROTTLED",
      `push consumers hold ${limit} unacknowledged deliveries of this broker; finish some first`,
      { details: { limit } },
    );
  }

  hold(lease: DeliveredLease, { worker, attempt }: ReceiptTerms, address: string): void {
    const { routing, stopped } = this.#parts;
    if (stopped.aborted) return;
    const sinceMs = routing.clock.monotonicMs();
    const renewMs = sinceMs + consumeLimits.renewAfterMs;
    const held = {
      lease,
      unsettled: new Set(lease.offsets),
      worker,
      attempt,
      connection: this.#connectionOf(address),
      sinceMs,
      renewedMs: sinceMs,
      renewMs,
    };
    this.#held.set(keyOf(lease), held);
    if (attempt !== undefined) this.#byAttempt.set(attempt.id, [...(this.#byAttempt.get(attempt.id) ?? []), held]);
    this.#timer ??= routing.clock.every(TICK_MS, () => void this.#tick());
  }

  /** The next renewal finds out what was settled through other brokers. */
  settled(lease: Parameters<typeof keyOf>[0], offsets: readonly number[]): void {
    const key = keyOf(lease);
    const unsettled = this.#held.get(key)?.unsettled;
    for (const offset of offsets) unsettled?.delete(offset);
    if (unsettled?.size === 0) this.#drop(key);
  }

  /**
   * Stops renewing the messages of a lost answer. Their leader releases them too, unless the repetition fails to reach
   * it. Other brokers learn of the repetition before their next renewal.
   */
  repeated(repetition: Attempt): void {
    const { id, sentAt } = repetition;
    this.#parts.routing.queues.pollers.noteAttempt(repetition);
    for (const { lease, attempt } of this.#byAttempt.get(id) ?? [])
      if (attempt !== undefined && attempt.sentAt <= sentAt) this.#drop(keyOf(lease));
  }

  #drop(key: string): void {
    const attempt = this.#held.get(key)?.attempt;
    if (attempt !== undefined) this.#byAttempt.delete(attempt.id);
    this.#held.delete(key);
  }

  #connectionOf(address: string): Connection {
    const known = this.#connections.get(address);
    if (known !== undefined) return known;
    const connection: Connection = { closedMs: undefined };
    this.#connections.set(address, connection);
    this.#parts.whenDisconnected(address, () => {
      connection.closedMs = this.#parts.routing.clock.monotonicMs();
      this.#connections.delete(address);
    });
    return connection;
  }

  async #tick(): Promise<void> {
    const { routing } = this.#parts;
    const nowMs = routing.clock.monotonicMs();
    if (this.#held.size === 0) {
      this.#timer?.cancel();
      this.#timer = undefined;
    }
    const isDue = ({ renewMs, connection: { closedMs } }: Held): boolean =>
      Number.isFinite(renewMs) && nowMs >= (closedMs === undefined ? renewMs : closedMs + RECONNECT_MS);
    // Not in the background, because a late renewal loses the lease.
    const lane = routing.scheduler.of({});
    const due: Held[] = [];
    await lane.each(this.#held.values(), (held) => {
      if (!isDue(held)) return;
      held.renewMs = Number.POSITIVE_INFINITY;
      due.push(held);
    });
    const workers = due.map(({ worker }) => worker);
    // A consumer that has settled a message has got the answer.
    const attempts = due.flatMap(({ attempt, unsettled, lease }) =>
      attempt !== undefined && unsettled.size === lease.offsets.length ? attempt : [],
    );
    const [live, lost] = await Promise.all([liveAmong(routing, workers), repeatedAmong(routing, attempts)]);
    const renewals: Promise<void>[] = [];
    await lane.each(due, (held) => {
      const isLost = held.attempt !== undefined && lost.has(held.attempt.call);
      renewals.push(isLost ? this.#release(held) : this.#renew(held, live.has(held.worker), nowMs));
    });
    await Promise.all(renewals);
  }

  /** If this fails, the messages return at their deadline. */
  async #release({ lease }: Held): Promise<void> {
    this.#drop(keyOf(lease));
    await this.#receipts.send({ ...lease, outcome: "release" });
  }

  async #renew(held: Held, isLive: boolean, nowMs: number): Promise<void> {
    const { lease, unsettled, connection, sinceMs } = held;
    const setDeadline = (delayMs: number) =>
      this.#receipts.send({ ...lease, offsets: [...unsettled], outcome: "deadline", delayMs });
    const isClosed = nowMs >= (connection.closedMs ?? Number.POSITIVE_INFINITY) + RECONNECT_MS;
    if (
      isClosed ||
      nowMs >= Math.min(sinceMs + consumeLimits.heldMsMax, held.renewedMs + 2 * consumeLimits.renewedMs)
    ) {
      this.#drop(keyOf(lease));
      if (isClosed && !isLive) await setDeadline(0);
      return;
    }
    const { view } = this.#parts.routing;
    // The consumer's stream may end at a broker beyond a broken link. Its connection to this broker must suffice then.
    const mayBeLive = isLive || view.linkHealthOf(view.self) !== "intact";
    const outcome = mayBeLive ? await setDeadline(consumeLimits.renewedMs) : undefined;
    held.renewMs = nowMs;
    if (outcome === undefined || outcome instanceof QuireError) return;
    held.renewedMs = nowMs;
    held.renewMs += consumeLimits.renewAfterMs;
    this.settled(lease, outcome);
  }
}
