import { QuireError } from "../../../../base/errors.ts";
import type { Timer } from "../../../../base/ports.ts";
import type { Scheduler } from "../../../../base/scheduler/scheduler.ts";
import { type Sliced, scan } from "../../../../base/scheduler/sliced.ts";
import { sortSliced } from "../../../../base/scheduler/sort-sliced.ts";
import { coordinatorOf } from "../../../../base/topics/coordinator-topic.ts";
import type { TransactionServices } from "../transaction-services.ts";
import type { OpenTransaction } from "./open-transactions.ts";
import type { Participant } from "./participant.ts";

/**
 * A participant asks about a transaction that has been open for this time, and again at this interval. Most
 * transactions end sooner.
 */
const ASK_MS = 100;
/** The maximum number of unanswered questions. */
const ASKING_MAX = 10_000;
const QUESTIONS_PER_YIELD = 100;

type Services = TransactionServices & { readonly scheduler: Pick<Scheduler, "of"> };

/**
 * Asks the coordinators about every transaction that stays open in a partition that this broker leads, and writes the
 * marker that they name. Therefore no transaction hangs, whatever was lost or has arrived late.
 */
export class OpenWatch {
  readonly #services: Services;
  readonly #participants = new Set<Participant>();
  readonly #asking = new Set<OpenTransaction>();
  /** The monotonic time of the last question about a transaction. */
  readonly #askedMs = new WeakMap<OpenTransaction, number>();
  #timer: Timer | undefined;
  #isLooking = false;
  #isClosed = false;

  constructor(services: Services) {
    this.#services = services;
  }

  /** Includes all participants with open transactions. */
  get participants(): readonly Participant[] {
    return [...this.#participants].filter(({ isLed }) => isLed);
  }

  add(participant: Participant): void {
    if (this.#isClosed) return;
    this.#participants.add(participant);
    this.#timer ??= this.#services.clock.every(ASK_MS, () => this.#tick());
  }

  close(): void {
    this.#isClosed = true;
    this.#participants.clear();
    this.#timer?.cancel();
  }

  /** Not background work, because readers wait behind an open transaction. */
  #tick(): void {
    if (this.#isLooking) return;
    this.#isLooking = true;
    void this.#services.scheduler.of({}).each(this.#look(), () => undefined);
  }

  *#look(): Sliced<void> {
    const nowMs = this.#services.clock.monotonicMs();
    const due: Question[] = [];
    for (const participant of this.#participants) {
      if (!participant.isLed || participant.open.size === 0) this.#participants.delete(participant);
      else
        yield* scan(participant.open, ([transaction, sinceMs]) => {
          const openMs = Math.floor(nowMs - sinceMs);
          if (openMs >= ASK_MS && !this.#asking.has(transaction))
            due.push({ participant, transaction, openMs, askedMs: this.#askedMs.get(transaction) ?? 0 });
        });
      yield;
    }
    // The transactions take turns. Otherwise the first `ASKING_MAX` could keep the later ones open beyond their
    // timeout.
    const sorted = yield* sortSliced(due, (a, b) => a.askedMs - b.askedMs);
    const questions = sorted.slice(0, ASKING_MAX - this.#asking.size);
    for (let at = 0; at < questions.length && !this.#isClosed; at += QUESTIONS_PER_YIELD) {
      const some = questions.slice(at, at + QUESTIONS_PER_YIELD);
      for (const { transaction } of some) this.#askedMs.set(transaction, nowMs);
      this.#ask(some);
      yield;
    }
    this.#isLooking = false;
    if (this.#participants.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #ask(questions: readonly Question[]): void {
    const requests = questions.map(({ participant, transaction: { producerId, epoch }, openMs }) => {
      return {
        kind: "outcome",
        ...coordinatorOf(producerId),
        producerId,
        epoch,
        participant: participant.replica.replicaSetId,
        openMs,
      } as const;
    });
    this.#services.askLeaders(requests).forEach((answer, at) => void this.#follow(questions[at] as Question, answer));
  }

  async #follow(
    { participant, transaction }: Question,
    answer: Promise<"open" | "commit" | "abort" | QuireError>,
  ): Promise<void> {
    this.#asking.add(transaction);
    try {
      const outcome = await answer;
      if (outcome !== "open" && !(outcome instanceof QuireError) && participant.open.has(transaction))
        await participant.mark(transaction, outcome === "commit");
    } catch (thrown) {
      // The next tick, or the next leader, asks again.
      if (!(thrown instanceof QuireError)) throw thrown;
    } finally {
      this.#asking.delete(transaction);
    }
  }
}

interface Question {
  readonly participant: Participant;
  readonly transaction: OpenTransaction;
  readonly openMs: number;
  readonly askedMs: number;
}
