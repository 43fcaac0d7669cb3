import { Slots, withSlot } from "../../../../base/algorithms/slots.ts";
import { type QuireError, toQuireError } from "../../../../base/errors.ts";
import { queueLimits } from "../../../../base/limits.ts";
import { retryDelayMs } from "../../../../base/retry.ts";
import { targetOf } from "../../../../base/topics/companion-topic.ts";
import type { Dispatcher } from "../../../../core/broker/queues/dispatch/dispatcher.ts";
import { expiresByItself } from "../../../../core/broker/queues/dispatch/expires-by-itself.ts";
import { takeJobs } from "../../../../core/broker/queues/take-jobs.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import { WholeTransactions } from "../../../../server/routing/transactions/whole-transactions.ts";
import type { StuckDelays } from "./delay-problems.ts";
import { moveLease, targetOfCompanion } from "./move-lease.ts";
import type { IsPromoted } from "./promotion.ts";

/** The mover never renews a lease. If one ends during a move, the transaction fails, and is repeated. */
const LEASE_MS = 60_000;
const RETRY_DELAYS = { retryDelayMsMin: 50, retryDelayMsMax: 2_000 };
/** The pause between the questions whether a mirror's copy is in use. */
const COPY_PAUSE_MS = 2_000;
/** Bounds the memory of the leases. Companions whose last move has failed have as many slots of their own. */
const MOVES_AT_A_TIME = 64;
const REPORTED_MAX = 100;

/** What the mover knows about a companion during one term in which this broker leads it. */
interface Led {
  isBusy: boolean;
  failures: number;
  isPromoted: boolean;
}

/**
 * Moves the due records of the companions that this broker leads. README.md has the invariants.
 *
 * The mover has no worker and no timer. A dispatcher calls it when jobs are due, so an empty companion rests. A mirror
 * would also stop copying a group that has a worker.
 */
export class Mover {
  readonly #routing: Routing;
  readonly #isPromoted: IsPromoted;
  readonly #transactions: WholeTransactions;
  readonly #led = new WeakMap<Dispatcher, Led>();
  readonly #stuck = new Map<Dispatcher, QuireError>();
  readonly #slots = new Slots(MOVES_AT_A_TIME);
  readonly #retrySlots = new Slots(MOVES_AT_A_TIME);
  /** Ends the pauses. */
  readonly #sleepers = new Set<() => void>();
  #isStopped = false;

  constructor(routing: Routing, isPromoted: IsPromoted) {
    this.#routing = routing;
    this.#isPromoted = isPromoted;
    this.#transactions = new WholeTransactions(routing, routing.ownProducerIds);
  }

  start(): this {
    this.#routing.queues.onCompanionJobs = (dispatcher) => this.#offer(dispatcher);
    return this;
  }

  stop(): void {
    this.#isStopped = true;
    for (const wake of this.#sleepers) wake();
  }

  report(): StuckDelays[] {
    for (const dispatcher of this.#stuck.keys()) if (!this.#led.get(dispatcher)?.isBusy) this.#recover(dispatcher);
    return [...this.#stuck]
      .slice(0, REPORTED_MAX)
      .map(([{ partition }, { message }]) => ({ topic: targetOf(partition.topic), why: message }));
  }

  #offer(dispatcher: Dispatcher): void {
    if (this.#isStopped) return;
    let led = this.#led.get(dispatcher);
    if (led === undefined) {
      led = { isBusy: false, failures: 0, isPromoted: false };
      this.#led.set(dispatcher, led);
      // The leases of the former leader would hold up all jobs until their end.
      releaseAll(dispatcher);
    }
    if (led.isBusy || !this.#hasWork(dispatcher)) return;
    led.isBusy = true;
    void this.#run(dispatcher, led);
  }

  /** Jobs that are leased may still return, and later ones must not overtake them. */
  #hasWork({ isClosed, available, leases }: Dispatcher): boolean {
    return !this.#isStopped && !isClosed && available > 0 && leases.running === 0;
  }

  async #run(dispatcher: Dispatcher, led: Led): Promise<void> {
    try {
      if (await this.#isStandby(dispatcher, led)) await this.#sleep(COPY_PAUSE_MS);
      else await withSlot(led.failures === 0 ? this.#slots : this.#retrySlots, () => this.#move(dispatcher, led));
      led.failures = 0;
    } catch (thrown) {
      this.#stuck.set(dispatcher, toQuireError(thrown));
      releaseAll(dispatcher);
      await this.#sleep(retryDelayMs(++led.failures, RETRY_DELAYS, this.#routing.random));
    }
    led.isBusy = false;
    if (dispatcher.isClosed) this.#stuck.delete(dispatcher);
    dispatcher.wake();
  }

  /** The source of a mirror moves the records itself, and a write would end the copy of the target. */
  async #isStandby(dispatcher: Dispatcher, led: Led): Promise<boolean> {
    const { partition, state, group } = dispatcher;
    if (led.isPromoted || expiresByItself(partition.replica, group.info.settings)) return false;
    // The lanes keep the jobs that the mirror has finished.
    if (state.nextUnfinished(0) >= partition.replica.highWatermark) return true;
    const target = this.#routing.view.topic(targetOf(partition.topic));
    led.isPromoted = target !== undefined && (await this.#isPromoted(target));
    return !led.isPromoted;
  }

  async #move(dispatcher: Dispatcher, { failures }: Led): Promise<void> {
    const routing = this.#routing;
    await routing.scheduler.background("queues").pace();
    if (!this.#hasWork(dispatcher)) return;
    targetOfCompanion(routing, dispatcher);
    const terms = { countMax: queueLimits.jobsAtOnce, leaseMs: LEASE_MS, partitions: [dispatcher.partition.partition] };
    const [lease] = await takeJobs(routing.queues.queue(dispatcher.group.info.id), terms, routing.random);
    const refusal = lease && (await moveLease(routing, this.#transactions, dispatcher, lease, failures > 0));
    if (refusal === undefined) this.#recover(dispatcher);
    else this.#stuck.set(dispatcher, refusal);
  }

  /** A companion is no longer stuck when none of its jobs has returned. */
  #recover(dispatcher: Dispatcher): void {
    if (!this.#stuck.has(dispatcher)) return;
    const { state, isClosed } = dispatcher;
    for (const offset of isClosed ? [] : state.tried.all.keys()) if (state.isWaiting(offset)) return;
    this.#stuck.delete(dispatcher);
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.#isStopped) return resolve();
      const wake = (): void => {
        timer.cancel();
        this.#sleepers.delete(wake);
        resolve();
      };
      const timer = this.#routing.clock.after(ms, wake);
      this.#sleepers.add(wake);
    });
  }
}

/** The jobs that a transaction holds stay leased until its outcome is known. */
function releaseAll({ leases, isClosed }: Dispatcher): void {
  for (const worker of isClosed ? [] : [...leases.workers]) leases.release(worker);
}
