import type { Dispatcher } from "../dispatch/dispatcher.ts";
import { hasBegun } from "./key-states.ts";
import type { LateKey } from "./order-port.ts";
import type { ReadyTimes } from "./ready-times.ts";

/** With more, an answer would be too large. The late jobs then take their keys at once. */
const LATE_KEYS_MAX = 20_000;

interface LateTurnsParts {
  readonly dispatcher: Dispatcher;
  readonly times: ReadyTimes;
  /** Called when jobs may have stopped waiting. */
  readonly changed: () => void;
}

interface Turn {
  readonly hash: number;
  /** The time in `ReadyTimes`, which changes if the job is rescheduled. */
  readonly readyMs: number;
  /**
   * The same, or the time at which this leader has first seen a retried dead letter, for which the state has no time.
   */
  readonly sinceMs: number;
  hasCome: boolean;
}

/**
 * The late jobs before a fence that are next for their keys here. Each waits for its turn: until one descendant has
 * finished the jobs of the key that were ready before it.
 */
export class LateTurns {
  readonly #dispatcher: Dispatcher;
  readonly #times: ReadyTimes;
  readonly #changed: () => void;
  /** By offset. */
  #turns = new Map<number, Turn>();
  #areSkipped = false;

  constructor({ dispatcher, times, changed }: LateTurnsParts) {
    this.#changed = changed;
    this.#dispatcher = dispatcher;
    this.#times = times;
  }

  /** The keys whose late jobs wait. */
  get waiting(): LateKey[] {
    return [...this.#turns.values()].filter(({ hasCome }) => !hasCome).map(({ hash, sinceMs }) => [hash, sinceMs]);
  }

  mustWait(offset: number): boolean {
    if (this.#areSkipped) return false;
    const readyMs = this.#lateMs(offset);
    const turn = this.#turns.get(offset);
    return readyMs !== undefined && !(turn?.hasCome === true && turn.readyMs === readyMs);
  }

  /** @param next by hash, the offset of the next job of each held key; undefined if they cannot all be named */
  update(next: ReadonlyMap<number, number> | undefined): void {
    const turns = new Map<number, Turn>();
    for (const [hash, offset] of next ?? []) {
      const readyMs = this.#lateMs(offset);
      if (readyMs === undefined) continue;
      const known = this.#turns.get(offset);
      const sinceMs = Math.min(readyMs, this.#dispatcher.partition.services.nowMs());
      turns.set(offset, known?.readyMs === readyMs ? known : { hash, readyMs, sinceMs, hasCome: false });
    }
    const wereSkipped = this.#areSkipped;
    this.#areSkipped = next === undefined || turns.size > LATE_KEYS_MAX;
    this.#turns = this.#areSkipped ? new Map() : turns;
    if (this.#areSkipped && !wereSkipped) this.#changed();
  }

  /** The descendant has obeyed `waiting`, and has no earlier jobs of the keys that are not busy. */
  confirm(isBusy: (hash: number) => boolean): void {
    for (const turn of this.#turns.values()) turn.hasCome ||= !isBusy(turn.hash);
  }

  #lateMs(offset: number): number | undefined {
    const { ms, isLate } = this.#times.of(offset);
    return isLate && !hasBegun(this.#dispatcher, offset) ? ms : undefined;
  }
}
