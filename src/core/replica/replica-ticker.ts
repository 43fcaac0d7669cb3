import type { Clock, Timer } from "../../base/ports.js";
import type { LocalReplica } from "./replica.js";

/** Calls `tick` on all replicas that need ticks, with one timer. The replicas of idle replica sets need no ticks. */
export class ReplicaTicker {
  readonly #clock: Clock;
  readonly #tickMs: number;
  readonly #awake = new Set<LocalReplica>();
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(clock: Clock, tickMs: number) {
    this.#clock = clock;
    this.#tickMs = tickMs;
  }

  /** The number of replicas that need ticks. */
  get awake(): number {
    return this.#awake.size;
  }

  setTicking(replica: LocalReplica, isNeeded: boolean): void {
    if (isNeeded) this.#awake.add(replica);
    else this.#awake.delete(replica);
    if (this.#awake.size === 0) {
      this.#timer?.cancel();
      this.#timer = undefined;
    } else if (this.#timer === undefined && !this.#isStopped) {
      this.#timer = this.#clock.every(this.#tickMs, () => {
        for (const each of this.#awake) each.tick();
      });
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#awake.clear();
  }
}
