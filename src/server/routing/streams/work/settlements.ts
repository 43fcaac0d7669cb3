import { InFlightMap } from "../../../../base/algorithms/in-flight-map.ts";
import { QuireError } from "../../../../base/errors.ts";
import { relayedWorkLimits } from "../../../../base/limits.ts";
import type { Settlement, Verdict } from "../../../../core/broker/queues/queues-port.ts";
import type { NumberedSettlement, WorkReport } from "./work-channel.ts";

export type Answer = Omit<Verdict, "cancelled">;

/** The error is that of `close`, or the refusal of a pause. `isRepeat`: an earlier attempt may have been applied. */
export type Answered = (outcome: Answer | QuireError, isRepeat: boolean) => void;

interface Destination {
  settle(settlement: NumberedSettlement): void;
}

interface Pending {
  readonly settlement: Settlement;
  readonly answered: Answered;
  /** The link on which it waits for its answer. */
  link: Destination | undefined;
  attempts: number;
}

/** Sends a worker's settlements to the leaders of their partitions, again and again until each is answered. */
export class Settlements {
  readonly #toLeader: (partition: number) => Destination | undefined;
  #unsent: Pending[] = [];
  /** Those without a leader, and those that a broker has refused. They wait for `retry`. */
  #delayed: Pending[] = [];
  readonly #unanswered = new InFlightMap<number, Pending>();
  #retryMs = Number.POSITIVE_INFINITY;
  #nextId = 1;

  constructor(toLeader: (partition: number) => Destination | undefined) {
    this.#toLeader = toLeader;
  }

  get isIdle(): boolean {
    return this.#unsent.length + this.#delayed.length + this.#unanswered.size === 0;
  }

  add(settlement: Settlement, answered: Answered): void {
    this.#unsent.push({ settlement, answered, link: undefined, attempts: 0 });
  }

  /** Passes the settlements to the links. Returns the time at which some must be sent again, or Infinity. */
  flush(nowMs: number): number {
    if (nowMs >= this.#retryMs) this.retry();
    for (const pending of this.#unsent.splice(0)) {
      pending.link = this.#toLeader(pending.settlement.partition);
      if (pending.link === undefined) this.#delayed.push(pending);
      else this.#send(pending, pending.link);
    }
    if (this.#delayed.length > 0) this.#retryMs = Math.min(this.#retryMs, nowMs + relayedWorkLimits.settleRetryMs);
    return this.#retryMs;
  }

  /**
   * Prepares to send the delayed settlements again, and those whose link no longer goes to the leader. They precede
   * newer ones.
   */
  retry(): void {
    const moved = [...this.#unanswered].filter(
      ([, { link, settlement }]) => link !== this.#toLeader(settlement.partition),
    );
    for (const [id] of moved) this.#unanswered.delete(id);
    this.#unsent = [...this.#delayed.splice(0), ...moved.map(([, pending]) => pending), ...this.#unsent];
    this.#retryMs = Number.POSITIVE_INFINITY;
  }

  answered({ id, outcome }: WorkReport["results"][number]): void {
    const pending = this.#unanswered.get(id);
    if (pending === undefined) return;
    this.#unanswered.delete(id);
    // Even a missing partition is no final answer, because the view of that broker may lag. The work ends if its group
    // is deleted.
    if (outcome instanceof QuireError && outcome.reason !== "INVALID_FIELD") this.#delayed.push(pending);
    else pending.answered(outcome, pending.attempts > 1);
  }

  /** Gives up all settlements. */
  close(error: QuireError): void {
    const all = [...this.#unsent.splice(0), ...this.#delayed.splice(0), ...this.#unanswered.values()];
    this.#unanswered.clear();
    for (const { answered } of all) answered(error, false);
  }

  #send(pending: Pending, link: Destination): void {
    const id = this.#nextId++;
    pending.attempts += 1;
    this.#unanswered.set(id, pending);
    link.settle({ ...pending.settlement, id });
  }
}
