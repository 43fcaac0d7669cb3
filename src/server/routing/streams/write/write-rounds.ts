/** Aligns the batches that the partitions of a topic send. */
import type { Clock, Timer } from "../../../../base/ports.js";

/** With fewer writes in flight, a topic is not busy, and none of its queues waits. */
export const ROUND_WRITES_MIN = 8;
/** After this time a round holds back no queue, so a stalled partition delays the others once for each attempt. */
export const ROUND_MS_MAX = 25;

interface Round<Queue> {
  readonly running: Set<Queue>;
  readonly waiting: Set<Queue>;
  readonly onEnd: (() => void)[];
  /** The number of writes in the running batches. */
  writes: number;
  /** Present from the moment at which the topic is busy. */
  deadline: Timer | undefined;
}

/**
 * Lets the queues of a busy topic send at the same moment. Their batches then share the messages between brokers and
 * the syncs, which cost more than a few small records. A round ends when all its batches have an answer.
 */
export class WriteRounds<Queue> {
  readonly #clock: Clock;
  readonly #resume: (queue: Queue) => void;
  readonly #byTopic = new Map<string, Round<Queue>>();

  constructor(clock: Clock, resume: (queue: Queue) => void) {
    this.#clock = clock;
    this.#resume = resume;
  }

  /** Returns whether the queue must wait for the next round. It is then passed to `resume`. */
  holds(topic: string, queue: Queue): boolean {
    const round = this.#byTopic.get(topic);
    if (round?.deadline === undefined) return false;
    round.waiting.add(queue);
    return true;
  }

  /** Calls `run` at the end of the round for which the topic's queues wait, or at once if they need not wait. */
  whenFree(topic: string, run: () => void): void {
    const round = this.#byTopic.get(topic);
    if (round?.deadline === undefined) run();
    else round.onEnd.push(run);
  }

  /** Adds an attempt to the topic's round. Returns the function that reports its end. */
  begin(topic: string, queue: Queue, writes: number): () => void {
    const round = this.#byTopic.get(topic) ?? newRound<Queue>();
    this.#byTopic.set(topic, round);
    round.running.add(queue);
    round.writes += writes;
    if (round.writes >= ROUND_WRITES_MIN)
      round.deadline ??= this.#clock.after(ROUND_MS_MAX, () => this.#end(topic, round));
    return () => {
      round.writes -= writes;
      if (round.running.delete(queue) && round.running.size === 0) this.#end(topic, round);
    };
  }

  #end(topic: string, round: Round<Queue>): void {
    this.#byTopic.delete(topic);
    round.deadline?.cancel();
    round.running.clear();
    for (const queue of round.waiting) this.#resume(queue);
    for (const run of round.onEnd) run();
  }
}

const newRound = <Queue>(): Round<Queue> => ({
  running: new Set(),
  waiting: new Set(),
  onEnd: [],
  writes: 0,
  deadline: undefined,
});
