import { toRefusal } from "../../../../../base/errors.ts";
import type { Timer } from "../../../../../base/ports.ts";
import { temporaryLimits } from "../../../model/amqp-limits.ts";
import type { Claim, ClaimAnswer, HeldNames, Verdict } from "../relay/notes.ts";
import type { TemporaryParts } from "../temporary-parts.ts";

export interface Lease {
  release(): void;
}

type Outcome = Lease | Exclude<Verdict, "granted">;

export interface NameLeasesOptions {
  /** Asks the controller. @throws QuireError */
  send(claim: Claim): Promise<ClaimAnswer | null>;
  /** Must end every use of the name before it returns. */
  lost(key: string): void;
}

/**
 * The names that the controller has granted to this broker. One lease covers them all, and ends `leaseMs` after the
 * last answered claim was sent. One claim is in flight, so declarations in the meantime share the next one.
 */
export class NameLeases {
  readonly #parts: TemporaryParts;
  readonly #options: NameLeasesOptions;
  /** A name can have two users: a deleted queue whose deletion is not known everywhere, and its successor. */
  readonly #held = new Map<string, { users: number }>();
  #wanted = new Map<string, ((outcome: Outcome) => void)[]>();
  readonly #released = new Set<string>();
  #sequence = 0;
  /** The term of the controller that has answered the previous claim. */
  #answeredTerm: number | undefined;
  #newestTerm = 0;
  #endMs = Number.NEGATIVE_INFINITY;
  #renewal: Timer | undefined;
  #expiry: Timer | undefined;
  #running: Promise<void> | undefined;
  #isClosed = false;

  constructor(parts: TemporaryParts, options: NameLeasesOptions) {
    this.#parts = parts;
    this.#options = options;
  }

  /** Asks once. The caller must use a lease before it waits for anything else. */
  take(key: string): Promise<Outcome> {
    this.#checkExpiry();
    if (this.#held.has(key)) return Promise.resolve(this.#lease(key));
    return new Promise((resolve) => {
      this.#wanted.set(key, [...(this.#wanted.get(key) ?? []), resolve]);
      this.#run();
    });
  }

  /**
   * Answers a new controller. A grant of its predecessor that is still on its way would be missing from this answer,
   * and is therefore refused.
   */
  report(term: number): HeldNames {
    this.#newestTerm = Math.max(this.#newestTerm, term);
    return { start: this.#parts.start, sequence: this.#sequence - 1, held: [...this.#held.keys()] };
  }

  /** Ends the renewals. Resolves when the releases so far are sent, or have failed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#renewal?.cancel();
    this.#expiry?.cancel();
    await this.#running;
  }

  #lease(key: string): Lease {
    const name = this.#held.getOrInsertComputed(key, () => ({ users: 0 }));
    name.users += 1;
    this.#released.delete(key);
    return {
      release: () => {
        if (--name.users > 0 || this.#held.get(key) !== name) return;
        this.#held.delete(key);
        this.#released.add(key);
        this.#run();
      },
    };
  }

  #run(): void {
    this.#running ??= Promise.resolve().then(async () => {
      const { routing, leaseMs } = this.#parts;
      this.#renewal?.cancel();
      let isAnswered = await this.#claim();
      while (this.#wanted.size > 0 || (isAnswered && this.#released.size > 0)) isAnswered = await this.#claim();
      this.#running = undefined;
      const pauseMs = isAnswered ? leaseMs / temporaryLimits.renewalsPerLease : temporaryLimits.redialMs;
      // After a failure, the controller may still hold released names, until the lease ends.
      const isNeeded = this.#held.size > 0 || (!isAnswered && routing.clock.monotonicMs() < this.#endMs);
      if (isNeeded && !this.#isClosed) this.#renewal = routing.clock.after(pauseMs, () => this.#run());
      else this.#expiry?.cancel();
    });
  }

  /** Returns whether the claim has renewed the lease. */
  async #claim(): Promise<boolean> {
    const { routing, start, leaseMs } = this.#parts;
    const wanted = this.#wanted;
    const term = this.#held.size === 0 ? undefined : this.#answeredTerm;
    const names = term === undefined ? { held: [...this.#held.keys()] } : { term, released: [...this.#released] };
    this.#wanted = new Map();
    this.#released.clear();
    const endMs = routing.clock.monotonicMs() + leaseMs;
    const received = await this.#options
      .send({ start, sequence: ++this.#sequence, names, wanted: [...wanted.keys()] })
      .catch((thrown: unknown) => void toRefusal(thrown));
    this.#checkExpiry();
    const answer =
      received && received.term >= this.#newestTerm && routing.clock.monotonicMs() < endMs ? received : undefined;
    this.#answeredTerm = answer?.term;
    if (answer !== undefined) this.#renew(answer, endMs);
    [...wanted].forEach(([key, waiters], position) => {
      const verdict = answer?.verdicts[position] ?? "later";
      for (const resolve of waiters) resolve(verdict === "granted" ? this.#lease(key) : verdict);
    });
    return answer !== undefined;
  }

  #renew({ term, lost }: ClaimAnswer, endMs: number): void {
    this.#newestTerm = term;
    this.#endMs = endMs;
    for (const key of lost) this.#lose(key);
    this.#awaitExpiry();
  }

  #awaitExpiry(): void {
    const { clock } = this.#parts.routing;
    this.#expiry?.cancel();
    this.#expiry = clock.after(Math.max(1, Math.ceil(this.#endMs - clock.monotonicMs())), () => {
      this.#checkExpiry();
      // A timer may fire a little early.
      if (clock.monotonicMs() < this.#endMs) this.#awaitExpiry();
    });
  }

  #checkExpiry(): void {
    const { view, clock } = this.#parts.routing;
    // Nobody else could get the names of a single broker, so a long pause of its process ends nothing.
    if (clock.monotonicMs() < this.#endMs || view.brokers().length === 1) return;
    for (const key of this.#held.keys()) this.#lose(key);
  }

  #lose(key: string): void {
    this.#held.delete(key);
    this.#released.add(key);
    this.#options.lost(key);
  }
}
