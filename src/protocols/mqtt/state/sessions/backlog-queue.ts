import { IndexedHeap } from "../../../../base/algorithms/indexed-heap.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { Subscription } from "./match-list.ts";

interface Head {
  readonly subscription: Subscription;
  /** A trim may have raised the true offset since. */
  readonly offset: number;
  place: number;
}

interface SourceHeads {
  readonly heap: IndexedHeap<"place", Head>;
  readonly bySubscription: Map<Subscription, Head>;
}

/**
 * The subscriptions of a large online session that have a backlog, by their oldest offset in each source. A delivery
 * would otherwise visit all subscriptions. The queue is derived from the backlogs, so no snapshot has it.
 */
export class BacklogQueue {
  readonly #bySource = new Map<ReplicaSetId, SourceHeads>();

  constructor(subscriptions: Iterable<Subscription>) {
    for (const subscription of subscriptions)
      for (const { source } of subscription.list.tracks) this.update(subscription, source);
  }

  /** Returns the sources with a backlog, in an order that is the same on all replicas. */
  sources(): ReplicaSetId[] {
    return [...this.#bySource.keys()].filter((source) => this.oldest(source) !== undefined).sort((a, b) => a - b);
  }

  oldest(source: ReplicaSetId): Pick<Head, "subscription" | "offset"> | undefined {
    for (;;) {
      const head = this.#bySource.get(source)?.heap.first;
      if (head === undefined || head.offset === oldestOffsetOf(head.subscription, source)) return head;
      this.update(head.subscription, source);
    }
  }

  /** Must be called when the backlog of a subscription has grown. */
  update(subscription: Subscription, source: ReplicaSetId): void {
    const offset = oldestOffsetOf(subscription, source);
    if (this.#bySource.get(source)?.bySubscription.get(subscription)?.offset === offset) return;
    this.#remove(subscription, source);
    if (offset === undefined) return;
    const heads = this.#bySource.get(source) ?? {
      heap: new IndexedHeap<"place", Head>("place", (a, b) => a.offset < b.offset),
      bySubscription: new Map(),
    };
    const head = { subscription, offset, place: -1 };
    heads.heap.add(head);
    heads.bySubscription.set(subscription, head);
    this.#bySource.set(source, heads);
  }

  delete(subscription: Subscription): void {
    for (const source of this.#bySource.keys()) this.#remove(subscription, source);
  }

  #remove(subscription: Subscription, source: ReplicaSetId): void {
    const heads = this.#bySource.get(source);
    const head = heads?.bySubscription.get(subscription);
    if (heads === undefined || head === undefined) return;
    heads.heap.remove(head);
    heads.bySubscription.delete(subscription);
    if (heads.heap.size === 0) this.#bySource.delete(source);
  }
}

function oldestOffsetOf(subscription: Subscription, source: ReplicaSetId): number | undefined {
  const track = subscription.list.trackOf(source);
  if (track === undefined) return undefined;
  const ordinal = track.positionOf(subscription);
  return ordinal < track.offsets.end ? track.offsets.offsetAt(ordinal) : undefined;
}
