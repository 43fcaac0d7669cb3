import type { Clock } from "../../base/ports.js";

/** By then, all brokers know of a pause, also after a failover. */
const KEPT_MS_MAX = 5_000;

/** The tenants that a worker has just paused. Their jobs may still be on their way to it. */
export class TenantPauses {
  readonly #clock: Clock;
  /** Oldest first. `untilMs` is by the wall clock, which a test cluster moves. */
  readonly #pauses = new Map<number, { readonly sinceMs: number; readonly untilMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(tenant: number, pauseMs: number): void {
    const untilMs = Math.max(this.#clock.wallMs() + pauseMs, this.#pauses.get(tenant)?.untilMs ?? 0);
    this.#pauses.delete(tenant);
    this.#pauses.set(tenant, { sinceMs: this.#clock.monotonicMs(), untilMs });
  }

  has(tenant: number): boolean {
    const pause = this.#pauses.get(tenant);
    return pause !== undefined && this.#clock.wallMs() < pause.untilMs;
  }

  /** Forgets the old pauses. Returns whether any are left. */
  prune(): boolean {
    for (const [tenant, { sinceMs }] of this.#pauses) {
      if (this.#clock.monotonicMs() - sinceMs < KEPT_MS_MAX) return true;
      this.#pauses.delete(tenant);
    }
    return false;
  }
}
