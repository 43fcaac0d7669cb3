import { IndexedHeap } from "../../../../../base/algorithms/indexed-heap.ts";
import { consumerPriorityOf } from "../../../model/queue-arguments.ts";
import type { QueueConsumer } from "../../amqp-queue.ts";

export interface Taker {
  readonly consumer: QueueConsumer;
  readonly hasRoom: boolean;
}

interface Entry<Member> {
  readonly member: Member;
  readonly priority: number;
  turn: number;
  place: number;
}

/**
 * Chooses the consumer of the next message: round robin among those with room and the highest priority. A consumer
 * without room costs no time.
 */
export class ConsumerTurns<Member extends Taker> {
  /** In the order of arrival, which is the order in which single active consumers follow each other. */
  readonly #entries = new Map<Member, Entry<Member>>();
  /** The consumers that may have room. */
  readonly #offered = new IndexedHeap<"place", Entry<Member>>("place", (a, b) =>
    a.priority === b.priority ? a.turn < b.turn : a.priority > b.priority,
  );
  #turns = 0;

  get size(): number {
    return this.#entries.size;
  }

  get oldest(): Member | undefined {
    return this.#entries.keys().next().value;
  }

  add(member: Member): void {
    this.#entries.set(member, {
      member,
      priority: consumerPriorityOf(member.consumer.arguments),
      turn: ++this.#turns,
      place: -1,
    });
  }

  /** Returns false if the consumer was already removed. */
  remove(member: Member): boolean {
    const entry = this.#entries.get(member);
    if (entry !== undefined) this.#offered.remove(entry);
    return this.#entries.delete(member);
  }

  offer(member: Member): void {
    const entry = this.#entries.get(member);
    if (entry !== undefined) this.#offered.add(entry);
  }

  next(isSingleActive: boolean): Member | undefined {
    if (isSingleActive) return this.oldest?.hasRoom === true ? this.oldest : undefined;
    for (let entry = this.#offered.first; entry !== undefined; entry = this.#offered.first) {
      this.#offered.remove(entry);
      if (!entry.member.hasRoom) continue;
      entry.turn = ++this.#turns;
      this.#offered.add(entry);
      return entry.member;
    }
    return undefined;
  }
}
