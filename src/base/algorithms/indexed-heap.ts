/**
 * A binary heap from which any item can be removed. Each item keeps its position in the field `place`, and -1 while it
 * is not in the heap.
 */
export class IndexedHeap<Place extends string, Item extends Record<Place, number>> {
  readonly #items: Item[] = [];
  readonly #place: Place;
  readonly #isBefore: (a: Item, b: Item) => boolean;

  constructor(place: Place, isBefore: (a: Item, b: Item) => boolean) {
    this.#place = place;
    this.#isBefore = isBefore;
  }

  get size(): number {
    return this.#items.length;
  }

  get first(): Item | undefined {
    return this.#items[0];
  }

  /** Does nothing if the item is in the heap. */
  add(item: Item): void {
    if (item[this.#place] === -1) this.#sift(item, this.#items.push(item) - 1);
  }

  /** Does nothing if the item is not in the heap. */
  remove(item: Item): void {
    const at = item[this.#place];
    if (at === -1) return;
    (item as Record<Place, number>)[this.#place] = -1;
    const last = this.#items.pop() as Item;
    if (last !== item) this.#sift(last, at);
  }

  #sift(item: Item, from: number): void {
    const items = this.#items;
    let at = from;
    for (let parent = (at - 1) >> 1; at > 0 && this.#isBefore(item, items[parent] as Item); parent = (at - 1) >> 1) {
      this.#put(items[parent] as Item, at);
      at = parent;
    }
    for (let child = 2 * at + 1; child < items.length; child = 2 * at + 1) {
      if (child + 1 < items.length && this.#isBefore(items[child + 1] as Item, items[child] as Item)) child += 1;
      if (!this.#isBefore(items[child] as Item, item)) break;
      this.#put(items[child] as Item, at);
      at = child;
    }
    this.#put(item, at);
  }

  #put(item: Item, at: number): void {
    this.#items[at] = item;
    (item as Record<Place, number>)[this.#place] = at;
  }
}
