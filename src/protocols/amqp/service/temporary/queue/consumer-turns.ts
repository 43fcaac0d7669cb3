import { IndexedHeap } from "../../../../../base/algorithms/indexed-heap.js";
import { consumerPriorityOf } from "../../../model/queue-arguments.js";
import type { QueueConsumer } from "../../amqp-queue.js";

export interface Taker {
  readonly consumer: QueueConsumer;
  readonly hasRoom: boolean;
}

interface Seat<Member> {
  readonly member: Member;
  readonly priority: number;
  turn: number;
  place: number;
}

/** Chooses the consumer of the next message: round robin among those with room and the highest priority. A consumer without room costs no time. */
export class ConsumerTurns<Member extends Taker> {
  /** In the order of arrival, which is the order in which single active consumers follow each other. */
  readonly #seats = new Map<Member, Seat<Member>>();
  /** The consumers that may have room. */
  readonly #offered = new IndexedHeap<"place", Seat<Member>>("place", (a, b) => (a.priority === b.priority ? a.turn < b.turn : a.priority > b.priority));
  #turns = 0;

  get size(): number {
    return this.#seats.size;
  }

  get oldest(): Member | undefined {
    return this.#seats.keys().next().value;
  }

  add(member: Member): void {
    this.#seats.set(member, { member, priority: consumerPriorityOf(member.consumer.arguments), turn: ++this.#turns, place: -1 });
  }

  /** Returns false if the consumer was already removed. */
  remove(member: Member): boolean {
    const seat = this.#seats.get(member);
    if (seat !== undefined) this.#offered.remove(seat);
    return this.#seats.delete(member);
  }

  offer(member: Member): void {
    const seat = this.#seats.get(member);
    if (seat !== undefined) this.#offered.add(seat);
  }

  next(isSingleActive: boolean): Member | undefined {
    if (isSingleActive) return this.oldest?.hasRoom === true ? this.oldest : undefined;
    for (let seat = this.#offered.first; seat !== undefined; seat = this.#offered.first) {
      this.#offered.remove(seat);
      if (!seat.member.hasRoom) continue;
      seat.turn = ++this.#turns;
      this.#offered.add(seat);
      return seat.member;
    }
    return undefined;
  }
}
