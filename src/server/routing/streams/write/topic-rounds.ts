/** Aligns the batches that the partitions of a topic send. */

import type { Clock } from "../../../../base/ports.ts";
import { Rounds } from "../../../../base/scheduler/rounds.ts";

/** With fewer writes in flight, a topic is not busy, and none of its queues waits. */
export const ROUND_WRITES_MIN = 8;
/** After this time a round holds back no queue, so a stalled partition delays the others once for each attempt. */
export const ROUND_MS_MAX = 25;

/** The rounds in which the queues of a busy topic send. A round ends when all its batches have an answer. */
export class TopicRounds<Queue extends object> {
  readonly #clock: Clock;
  readonly #resume: (queue: Queue) => void;
  /** Has the topics with batches in flight. */
  readonly #byTopic = new Map<string, Rounds<Queue | (() => void)>>();

  constructor(clock: Clock, resume: (queue: Queue) => void) {
    this.#clock = clock;
    this.#resume = resume;
  }

  /** Returns whether the queue must wait for the next round. It is then passed to `resume`. */
  holds(topic: string, queue: Queue | (() => void)): boolean {
    const rounds = this.#byTopic.get(topic);
    if (rounds?.isBusy !== true) return false;
    rounds.join(queue);
    return true;
  }

  /** Calls `run` at the end of the round for which the topic's queues wait, or at once if they need not wait. */
  whenFree(topic: string, run: () => void): void {
    if (!this.holds(topic, run)) run();
  }

  /** Adds an attempt to the topic's round. Returns the function that reports its end. */
  begin(topic: string, writes: number): () => void {
    const rounds = this.#byTopic.getOrInsertComputed(topic, () => this.#newRounds());
    const leave = rounds.enter({ weight: writes });
    return () => {
      leave();
      if (rounds.isIdle && this.#byTopic.get(topic) === rounds) this.#byTopic.delete(topic);
    };
  }

  #newRounds(): Rounds<Queue | (() => void)> {
    return new Rounds<Queue | (() => void)>(this.#clock, {
      run: (member) => (typeof member === "function" ? member() : this.#resume(member)),
      msMax: ROUND_MS_MAX,
      weightMin: ROUND_WRITES_MIN,
      beginsAtOnce: true,
    });
  }
}
