import type { Clock, Timer } from "../../base/ports.ts";
import { NoAnswer, type StoreUse, type TimeLimits, type Verb } from "./store-use.ts";

const FACTOR_MAX = 16;
/** Bounds the time that a dead connection costs after an outage. */
const SILENCE_MS_MAX = 60_000;
/** Quick answers do not shorten the limits again, because only some objects may be slow. */
const KEPT_MS = 600_000;

/**
 * Doubles the time limits of a kind of request after each timeout. With fixed limits, every attempt at a slow store
 * would fail in the same way.
 */
export class Patience {
  readonly #use: StoreUse;
  readonly #clock: Pick<Clock, "after">;
  readonly #extended = new Map<Verb, { readonly factor: number; readonly timer: Timer }>();

  constructor(use: StoreUse, clock: Pick<Clock, "after">) {
    this.#use = use;
    this.#clock = clock;
  }

  async run<Result>(
    verb: Verb,
    bytes: number | undefined,
    request: (limits: TimeLimits) => Promise<Result>,
  ): Promise<Result> {
    const factor = this.#extended.get(verb)?.factor ?? 1;
    const usual = this.#use.limitsOf(verb, bytes);
    const silenceMs = Math.max(usual.silenceMs, Math.min(factor * usual.silenceMs, SILENCE_MS_MAX));
    try {
      return await request({ silenceMs, attemptMs: factor * usual.attemptMs, callMs: factor * usual.callMs });
    } catch (thrown) {
      if (thrown instanceof NoAnswer) this.#extend(verb, Math.min(2 * factor, FACTOR_MAX));
      throw thrown;
    }
  }

  #extend(verb: Verb, factor: number): void {
    const former = this.#extended.get(verb);
    former?.timer.cancel();
    this.#extended.set(verb, {
      factor: Math.max(factor, former?.factor ?? 1),
      timer: this.#clock.after(KEPT_MS, () => this.#extended.delete(verb)),
    });
  }
}
