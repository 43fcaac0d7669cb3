import type { Clock } from "../../../../../base/ports.ts";
import { temporaryLimits } from "../../../model/amqp-limits.ts";
import { ignoreNoAnswer, type Link } from "./link.ts";
import type { GuestNotes, Note, OwnerNotes } from "./notes.ts";

export type OwnerLink = Link<OwnerNotes, GuestNotes>;

/**
 * The brokers that keep a copy of this broker's directory. A follower trusts its copy for `currentMs` after it has sent
 * a ping. A change is therefore known everywhere when each follower has confirmed it, or has to ping again before it
 * routes.
 */
export class Followers {
  readonly #clock: Clock;
  /** The time until which each follower may trust its copy. */
  readonly #trustedUntilMs = new Map<OwnerLink, number>();
  /** The same for the followers whose links have ended, which they may not have noticed. */
  #formerUntilMs = Number.NEGATIVE_INFINITY;
  #next: Promise<void> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(link: OwnerLink): void {
    this.#trustedUntilMs.set(link, Number.NEGATIVE_INFINITY);
  }

  pinged(link: OwnerLink): void {
    if (this.#trustedUntilMs.has(link))
      this.#trustedUntilMs.set(link, this.#clock.monotonicMs() + temporaryLimits.currentMs);
  }

  remove(link: OwnerLink): void {
    this.#formerUntilMs = Math.max(this.#formerUntilMs, this.#trustedUntilMs.get(link) ?? Number.NEGATIVE_INFINITY);
    this.#trustedUntilMs.delete(link);
  }

  tell(change: Note<OwnerNotes>): void {
    for (const link of this.#trustedUntilMs.keys()) link.tell(change);
  }

  /** Resolves when no broker routes without the changes so far, after `currentMs` at the latest. Never rejects. */
  informed(): Promise<void> {
    this.#next ??= Promise.resolve().then(async () => {
      this.#next = undefined;
      await Promise.all([
        this.#wait(this.#formerUntilMs),
        ...[...this.#trustedUntilMs].map(([link, untilMs]) => this.#wait(untilMs, link)),
      ]);
    });
    return this.#next;
  }

  #wait(untilMs: number, link?: OwnerLink): Promise<void> | undefined {
    const waitMs = untilMs - this.#clock.monotonicMs();
    if (waitMs <= 0) return undefined;
    return new Promise((resolve) => {
      const timer = this.#clock.after(Math.ceil(waitMs), resolve);
      void link?.ask({ kind: "sync" }).then(() => {
        timer.cancel();
        resolve();
      }, ignoreNoAnswer);
    });
  }
}
