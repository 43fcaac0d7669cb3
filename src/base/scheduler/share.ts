import { Fifo } from "../algorithms/fifo.ts";
import { IndexedHeap } from "../algorithms/indexed-heap.ts";
import { assert } from "../assert.ts";

const isServedLess = <Item>(a: Share<Item>, b: Share<Item>): boolean =>
  a.served < b.served || (a.served === b.served && a.arrival < b.arrival);

/**
 * A node in a tree of fair queues. Items wait in the leaves, and each node serves the waiting child that has received
 * the least. An idle child saves no credit. This is start-time fair queueing (Goyal, Vin and Cheng 1996).
 */
export class Share<Item> {
  /** A child with twice the weight receives twice as much. */
  weight = 1;
  /** The sum of this node's charges, each divided by its weight. */
  served = 0;
  /** The position in the parent's heap. */
  place = -1;
  /** Orders the children that have received the same. */
  arrival = 0;
  #arrivals = 0;
  readonly #isOpen: boolean;
  #parent: Share<Item> | undefined;
  /** The children with waiting items. */
  #children: IndexedHeap<"place", Share<Item>> | undefined;
  #items: Fifo<Item> | undefined;
  /** The value of `served` with which an idle child begins. */
  #floor = 0;

  /**
   * @param isOpen whether new children can arrive without end. The floor then rises with each charge, because they
   *   would otherwise all pass a child that has been served once. Their weights must be equal
   */
  constructor(parent?: Share<Item>, { isOpen = false } = {}) {
    this.#isOpen = isOpen;
    this.#parent = parent;
  }

  /** Whether an item waits in this node or below it. */
  get hasItems(): boolean {
    return this.size > 0 || this.#children?.first !== undefined;
  }

  /** The number of items in this leaf. */
  get size(): number {
    return this.#items?.size ?? 0;
  }

  push(item: Item): void {
    this.#items ??= new Fifo();
    this.#items.push(item);
    if (this.place === -1) this.charge(0);
  }

  /** Gives an empty leaf another parent, in which it begins like an idle child. */
  moveTo(parent: Share<Item>): void {
    assert(this.place === -1, "a share moves only while it is empty");
    this.#parent = parent;
    this.served = 0;
  }

  /** Removes and returns the item whose turn it is. The caller then charges its leaf. */
  shift(): Item | undefined {
    const child = this.#children?.first;
    if (child === undefined) {
      const item = this.#items?.shift();
      // Each of 100,000 idle connections would otherwise keep its queue.
      if (this.size === 0) this.#items = undefined;
      return item;
    }
    const item = child.shift();
    if (!child.hasItems) this.#children?.remove(child);
    return item;
  }

  /** Counts service that this node has received, also for the nodes above it. */
  charge(amount: number): void {
    const parent = this.#parent;
    if (parent === undefined) return;
    parent.#children ??= new IndexedHeap("place", isServedLess);
    const wasIdle = this.place === -1;
    if (wasIdle) this.arrival = ++parent.#arrivals;
    parent.#children.remove(this);
    const start = wasIdle ? Math.max(this.served, parent.#floor) : this.served;
    this.served = start + amount / this.weight;
    if (amount > 0) {
      const least = parent.#isOpen ? parent.#floor + amount / (parent.#children.size + 1) : parent.#floor;
      parent.#floor = Math.max(least, Math.min(start, parent.#children.first?.served ?? start));
    }
    if (this.hasItems) parent.#children.add(this);
    parent.charge(amount);
  }
}
