import type { Clock, Timer } from "../../../../../base/ports.ts";
import { amqpLimits } from "../../../model/amqp-limits.ts";

export interface Sharer {
  /** Whether the consumer would accept a delivery, apart from the shared limit. */
  readonly hasOwnRoom: boolean;
}

/**
 * The prefetch limit that all consumers of a channel share.
 *
 * Each consumer sees the whole free credit, because a fixed share would be lost on an empty queue. The nearest queue
 * would then win every race for it. A consumer that has taken the last credit therefore yields until the others have
 * done so too. Consumers that leave their turn unused count as quiet for a while: they may still take credit, but no
 * other waits for them.
 */
export class SharedPrefetch {
  readonly #clock: Clock;
  readonly #changed: () => void;
  /** The time until which each consumer counts as quiet. */
  readonly #quietUntilMs = new Map<Sharer, number>();
  readonly #yielding = new Set<Sharer>();
  #limit = 0;
  #used = 0;
  #turn: Timer | undefined;

  /** @param changed called when the room of any consumer may have changed */
  constructor(clock: Clock, changed: () => void) {
    this.#clock = clock;
    this.#changed = changed;
  }

  /** 0 if there is none. */
  get limit(): number {
    return this.#limit;
  }

  set limit(limit: number) {
    if (limit === this.#limit) return;
    this.#limit = limit;
    this.#endRound();
  }

  get isExhausted(): boolean {
    return this.#limit > 0 && this.#used >= this.#limit;
  }

  join(sharer: Sharer): void {
    this.#quietUntilMs.set(sharer, 0);
  }

  leave(sharer: Sharer): void {
    this.#quietUntilMs.delete(sharer);
    if (this.#yielding.size > 0) this.#endRound();
  }

  roomOf(sharer: Sharer): number {
    if (this.#limit === 0) return Number.POSITIVE_INFINITY;
    return this.isExhausted || this.#yielding.has(sharer) ? 0 : this.#limit - this.#used;
  }

  /** Deliveries count without a limit too, because a later limit includes them. */
  take(sharer: Sharer, count: number): void {
    this.#used += count;
    if (this.#limit === 0) return;
    this.#quietUntilMs.set(sharer, 0);
    if (this.isExhausted) this.#passTurn(sharer);
    this.#changed();
  }

  free(count: number): void {
    this.#used -= count;
    if (this.#limit === 0 || this.isExhausted) return;
    if (this.#yielding.size > 0) this.#turn ??= this.#clock.after(amqpLimits.prefetchTurnMs, () => this.#turnUnused());
    this.#changed();
  }

  #passTurn(from: Sharer): void {
    this.#stopTurn();
    const nowMs = this.#clock.monotonicMs();
    const others = [...this.#quietUntilMs].filter(
      ([sharer, untilMs]) => sharer !== from && untilMs <= nowMs && sharer.hasOwnRoom,
    );
    if (others.every(([sharer]) => this.#yielding.has(sharer))) this.#yielding.clear();
    if (others.length > 0) this.#yielding.add(from);
  }

  #turnUnused(): void {
    const untilMs = this.#clock.monotonicMs() + amqpLimits.prefetchQuietMs;
    for (const sharer of this.#quietUntilMs.keys())
      if (!this.#yielding.has(sharer)) this.#quietUntilMs.set(sharer, untilMs);
    this.#endRound();
  }

  #endRound(): void {
    this.#stopTurn();
    this.#yielding.clear();
    this.#changed();
  }

  #stopTurn(): void {
    this.#turn?.cancel();
    this.#turn = undefined;
  }
}
