import { LazyMap } from "../../../../base/algorithms/lazy-map.js";
import type { DispatcherGroup } from "../../../../core/broker/queues/dispatch/dispatcher-group.js";
import type { Taker } from "../../../../core/broker/queues/queues-port.js";
import type { ServedGroupState } from "../../../../core/broker/queues/state/served-group-state.js";
import { brokerOfWorker } from "../../model/worker-id.js";

/**
 * Chooses the consumer that gets the next jobs of one partition: the only active one, or else those of the highest
 * priority that have room, in turn. A worker of another protocol counts as a consumer of priority 0 that is never the
 * only active one.
 */
export class ConsumerTurns {
  readonly #group: DispatcherGroup;
  readonly #state: ServedGroupState;
  readonly #hasLeases: (worker: string) => boolean;
  /** The workers that may have room, by priority, in the order of their turns. */
  readonly #takersWithRoom = new LazyMap<number, Set<Taker>>();
  /**
   * The only active consumer, and the other consumers whose leases must end before it begins. Derived from the
   * replicated order of the consumers.
   */
  #single: { readonly worker: string | undefined; predecessors: readonly string[] } | undefined;

  constructor(group: DispatcherGroup, state: ServedGroupState, hasLeases: (worker: string) => boolean) {
    this.#group = group;
    this.#state = state;
    this.#hasLeases = hasLeases;
  }

  /** The number of workers among which the available jobs are shared. */
  get size(): number {
    return this.#isSingle ? 1 : (this.#takersWithRoom.get(this.#highest)?.size ?? 1);
  }

  /** Must be called after a consumer has joined or left. */
  changed(): void {
    this.#single = undefined;
  }

  mayTake({ workerId }: Taker): boolean {
    return this.#isSingle ? workerId === this.#active() : this.#priorityOf(workerId) !== undefined;
  }

  offer(taker: Taker): void {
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
    if (this.#isSingle) {
      const taker = this.#group.takerOf(this.#active() ?? "");
      return taker !== undefined && isReady(taker) ? taker : undefined;
    }
    while (this.#takersWithRoom.size > 0) {
      const priority = this.#highest;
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

  get #isSingle(): boolean {
    return (
      this.#state.consumers.size > 0 &&
      (this.#group.info.amqp?.rules.singleActiveConsumer === true || this.#state.hasExclusive)
    );
  }

  get #highest(): number {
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
    if (single.predecessors.length > 0) single.predecessors = single.predecessors.filter(this.#hasLeases);
    return single.predecessors.length === 0 ? single.worker : undefined;
  }

  /** The oldest consumer is active. As in RabbitMQ, only a quorum queue lets one of a higher priority take over. */
  #choose(): { readonly worker: string | undefined; predecessors: readonly string[] } {
    const consumers = [...this.#state.consumers];
    if (this.#group.info.amqp?.rules.type === "quorum") consumers.sort(([, a], [, b]) => b.priority - a.priority);
    const [worker, ...predecessors] = consumers.map(([id]) => id);
    return { worker, predecessors };
  }
}
