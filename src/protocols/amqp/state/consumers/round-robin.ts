import type { Dispatcher } from "../../../../core/broker/queues/dispatch/dispatcher.ts";
import { LeaseDraft } from "../../../../core/broker/queues/dispatch/lease-draft.ts";
import type { DistributedGroup, Distribution } from "../../../../core/broker/queues/queue-policy.ts";
import type { Taker } from "../../../../core/broker/queues/queues-port.ts";
import { WorkerShare } from "../../../../core/broker/queues/worker-share.ts";
import type { ConsumerTurns } from "./consumer-turns.ts";
import { Consumers } from "./consumers.ts";

/** AMQP users expect round robin for single messages, even at rates at which an ordinary group counts as busy. */
const SERVINGS_MAX = 500;
/** The minimum cost of a lease in a round. */
const JOBS_PER_TURN = 20;

const turnsOf = ({ consumers }: Dispatcher): ConsumerTurns | undefined =>
  consumers instanceof Consumers ? consumers.turns : undefined;

/** Distributes the messages of a queue among its consumers on one broker: one at a time, unless the queue is busy. */
export class RoundRobin implements Distribution {
  readonly #group: DistributedGroup;
  readonly #workerShare = new WorkerShare(SERVINGS_MAX);
  #hadBacklog = false;

  constructor(group: DistributedGroup) {
    this.#group = group;
  }

  /** A renewal ends the lingering of earlier results: it is how a consumer says that its client waits for them. */
  renewed(): void {
    for (const { partition } of this.#group.dispatchers.values()) partition.writer.hurry();
  }

  deliver(nowMs: number, jobsMax: number): boolean {
    const { ready } = this.#group;
    const isReady = (taker: Taker): boolean => this.#group.isReady(taker, nowMs);
    this.#workerShare.advance(nowMs);
    let budget = jobsMax;
    for (const dispatcher of [...ready]) {
      const turns = turnsOf(dispatcher);
      let share = 0;
      while (turns !== undefined && dispatcher.available > 0) {
        const taker = turns.next(isReady);
        if (taker === undefined) break;
        if (budget <= 0) return false;
        const { size } = turns;
        if (size === 1 || this.#workerShare.isBusy)
          share = Math.max(share, this.#workerShare.of(dispatcher.available, size));
        const draft = new LeaseDraft();
        const picked = dispatcher.pick(draft, Math.min(taker.room, size === 1 || this.#workerShare.isBusy ? share : 1));
        budget -= picked === 0 ? jobsMax / 10 : Math.max(picked, JOBS_PER_TURN);
        if (picked === 0) continue;
        dispatcher.grant(draft, taker);
        turns.served(taker);
        this.#workerShare.served();
        if (ready.delete(dispatcher)) ready.add(dispatcher);
      }
    }
    return true;
  }

  /**
   * With one partition, all credit of a consumer is here anyway. A consumer that is not active must not wait for jobs
   * that it will not get.
   */
  tellWaiting(highest: number, changed: readonly Taker[]): void {
    const group = this.#group;
    if (group.partitionCount === 1) return;
    const ready = [...group.ready].filter(({ available }) => available > 0);
    // A queue whose consumers keep up must not visit all of them for each message.
    const takers = this.#hadBacklog || ready.length > 0 ? group.takers : changed;
    this.#hadBacklog = ready.length > 0;
    for (const taker of takers)
      taker.waiting(ready.some((dispatcher) => turnsOf(dispatcher)?.mayTake(taker)) ? highest : -1);
  }
}
