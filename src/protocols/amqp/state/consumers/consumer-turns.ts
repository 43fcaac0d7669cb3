import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import type { DispatcherGroup } from "../../../../core/broker/queues/dispatch/dispatcher-group.ts";
import type { GroupLeases } from "../../../../core/broker/queues/dispatch/group-leases.ts";
import type { Taker } from "../../../../core/broker/queues/queues-port.ts";
import type { ServedGroupState } from "../../../../core/broker/queues/state/served-group-state.ts";
import { brokerOfWorker } from "../../model/worker-id.ts";

const FIRST_CREDIT_MS = 1_000;

type Leases = Pick<GroupLeases, "workers" | "hasAny">;

/**
 * Chooses the consumer that gets the next jobs of one partition: the only active one, or else those of the highest
 * priority that have room, in turn. A worker of another protocol counts as a consumer of priority 0 that is never the
 * only active one.
 */
export class ConsumerTurns {
  readonly #group: DispatcherGroup;
  readonly #state: ServedGroupState;
  readonly #leases: Leases;
  /** The workers that may have room, by priority, in the order of their turns. */
  readonly #takersWithRoom = new LazyMap<number, Set<Taker>>();
  /**
   * The only active consumer, and the other consumers whose leases must end before it begins. Derived from the
   * replicated order of the consumers.
   */
  #single: { readonly worker: string | undefined; predecessors: readonly string[] } | undefined;

  /** The newest consumer, until its first credit arrives. That leaves its broker together with `consume-ok`. */
  #starting: { readonly worker: string; readonly untilMs: number } | undefined;

  constructor(group: DispatcherGroup, state: ServedGroupState, leases: Leases) {
    this.#group = group;
    this.#state = state;
    this.#leases = leases;
  }

  /** The number of workers among which the available jobs are shared. */
  get size(): number {
    return this.isSingle() ? 1 : (this.#takersWithRoom.get(this.#highest())?.size ?? 1);
  }

  /** Must be called after a consumer has joined or left. One that only stands by costs no visit of the others. */
  changed(worker: string): void {
    const single = this.#single;
    if (single === undefined) return;
    const active = single.worker;
    if (active === undefined || active === worker || this.#rankOf(worker) > this.#rankOf(active))
      this.#single = undefined;
    else single.predecessors = this.#holdersBeside(active);
  }

  /** Returns the number of jobs that the workers would take now. Stops counting at `enough`. */
  wanted(enough: number): number {
    if (this.isSingle()) return Math.max(0, this.#group.takerOf(this.#active() ?? "")?.room ?? 0);
    let wanted = 0;
    for (const [priority, takers] of this.#takersWithRoom) {
      for (const taker of takers) {
        const room = this.mayTake(taker) ? taker.room : 0;
        if (room > 0) wanted += room;
        else this.#delete(priority, taker);
        if (wanted >= enough) return wanted;
      }
    }
    return wanted;
  }

  awaitCredit(worker: string, nowMs: number): void {
    this.#starting = { worker, untilMs: nowMs + FIRST_CREDIT_MS };
  }

  /** Whether a consumer has just joined, and may have room of which this leader does not know yet. */
  isCreditDue(nowMs: number): boolean {
    return this.#starting !== undefined && nowMs < this.#starting.untilMs;
  }

  mayTake({ workerId }: Taker): boolean {
    return this.isSingle() ? workerId === this.#active() : this.#priorityOf(workerId) !== undefined;
  }

  offer(taker: Taker): void {
    if (this.#starting?.worker === taker.workerId && taker.room > 0) this.#starting = undefined;
    const priority = this.#priorityOf(taker.workerId);
    if (priority !== undefined)
      this.#takersWithRoom.set(priority, (this.#takersWithRoom.get(priority) ?? new Set()).add(taker));
  }

  /** Must be called before the worker leaves the replicated state, which has its priority. */
  remove(taker: Taker): void {
    this.#delete(this.#priorityOf(taker.workerId) ?? 0, taker);
  }

  /** Returns the worker whose turn it is. One that is not ready loses its place until it offers room again. */
  next(isReady: (taker: Taker) => boolean): Taker | undefined {
    if (this.isSingle()) {
      const taker = this.#group.takerOf(this.#active() ?? "");
      return taker !== undefined && isReady(taker) ? taker : undefined;
    }
    while (this.#takersWithRoom.size > 0) {
      const priority = this.#highest();
      for (const taker of this.#takersWithRoom.get(priority) ?? []) {
        if (this.mayTake(taker) && isReady(taker)) return taker;
        this.#delete(priority, taker);
      }
    }
    return undefined;
  }

  served(taker: Taker): void {
    if (this.size === 1) return;
    this.remove(taker);
    this.offer(taker);
  }

  /** Whether only one consumer is active at a time. */
  isSingle(): boolean {
    return (
      this.#state.consumers.size > 0 &&
      (this.#group.info.amqp?.rules.singleActiveConsumer === true || this.#state.hasExclusive)
    );
  }

  #highest(): number {
    let highest = Number.NEGATIVE_INFINITY;
    for (const priority of this.#takersWithRoom.keys()) highest = Math.max(highest, priority);
    return highest;
  }

  /** Undefined for a getter, and for a consumer that is cancelled or has not joined yet. */
  #priorityOf(worker: string): number | undefined {
    return this.#state.consumers.get(worker)?.priority ?? (brokerOfWorker(worker) === undefined ? 0 : undefined);
  }

  #delete(priority: number, taker: Taker): void {
    const takers = this.#takersWithRoom.get(priority);
    if (takers?.delete(taker) === true && takers.size === 0) this.#takersWithRoom.delete(priority);
  }

  #active(): string | undefined {
    this.#single ??= this.#choose();
    const single = this.#single;
    if (single.predecessors.length > 0)
      single.predecessors = single.predecessors.filter((worker) => this.#leases.hasAny(worker));
    return single.predecessors.length === 0 ? single.worker : undefined;
  }

  /** The oldest consumer of the highest rank is active. */
  #choose(): { readonly worker: string | undefined; predecessors: readonly string[] } {
    let [worker, highest]: [string | undefined, number] = [undefined, Number.NEGATIVE_INFINITY];
    for (const other of this.#state.consumers.keys()) {
      const rank = this.#rankOf(other);
      if (rank > highest) [worker, highest] = [other, rank];
    }
    return { worker, predecessors: this.#holdersBeside(worker) };
  }

  /** As in RabbitMQ, only a quorum queue lets a consumer of a higher priority take over. */
  #rankOf(worker: string): number {
    const terms = this.#state.consumers.get(worker);
    if (terms === undefined) return Number.NEGATIVE_INFINITY;
    return this.#group.info.amqp?.rules.type === "quorum" ? terms.priority : 0;
  }

  #holdersBeside(active: string | undefined): string[] {
    return [...this.#leases.workers].filter((worker) => worker !== active && this.#state.consumers.has(worker));
  }
}
