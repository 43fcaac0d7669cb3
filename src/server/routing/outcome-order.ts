import { assert } from "../../base/assert.ts";

/** A batch whose outcome is not known or not delivered yet. */
export class PendingBatch<Outcome> {
  readonly correlationId: number;
  readonly topic: string;
  readonly partition: number;
  readonly #order: OutcomeOrder<Outcome>;
  /** All pending batches of the partition, including this one. */
  readonly queue: PendingBatch<Outcome>[];
  outcome: Outcome | undefined;

  constructor(
    order: OutcomeOrder<Outcome>,
    queue: PendingBatch<Outcome>[],
    correlationId: number,
    topic: string,
    partition: number,
  ) {
    this.#order = order;
    this.queue = queue;
    this.correlationId = correlationId;
    this.topic = topic;
    this.partition = partition;
  }

  settle(outcome: Outcome): void {
    assert(this.outcome === undefined, "a batch has one outcome");
    this.outcome = outcome;
    this.#order.settled(this);
  }
}

/**
 * Delivers the outcomes of each partition in the order of its batches. Outcomes can become known in another order,
 * because a refusal is immediate, while earlier batches still wait for their quorum.
 */
export class OutcomeOrder<Outcome> {
  readonly #deliver: (outcome: Outcome) => void;
  /** The pending batches of each partition, in the order of their arrival. */
  readonly #queues = new Map<string, PendingBatch<Outcome>[]>();
  #underWay = 0;

  constructor(deliver: (outcome: Outcome) => void) {
    this.#deliver = deliver;
  }

  /** The number of pending batches. */
  get underWay(): number {
    return this.#underWay;
  }

  hasPending(topic: string, partition: number): boolean {
    return this.#queues.has(keyOf(topic, partition));
  }

  begin(correlationId: number, topic: string, partition: number): PendingBatch<Outcome> {
    const key = keyOf(topic, partition);
    const queue = this.#queues.getOrInsert(key, []);
    const pending = new PendingBatch(this, queue, correlationId, topic, partition);
    queue.push(pending);
    this.#underWay += 1;
    return pending;
  }

  settled(pending: PendingBatch<Outcome>): void {
    const { queue, topic, partition } = pending;
    if (queue[0] !== pending) return;
    let ready = 0;
    for (let outcome = queue[0].outcome; outcome !== undefined; outcome = queue[ready]?.outcome) {
      ready += 1;
      this.#underWay -= 1;
      this.#deliver(outcome);
    }
    if (ready === queue.length) this.#queues.delete(keyOf(topic, partition));
    else queue.splice(0, ready);
  }
}

const keyOf = (topic: string, partition: number): string => `${partition}/${topic}`;
