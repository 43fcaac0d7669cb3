/** The last items of a sequence. */
export class RingBuffer<T> {
  readonly #items: T[] = [];
  readonly #itemsMax: number;
  #next = 0;

  constructor(itemsMax: number) {
    this.#itemsMax = itemsMax;
  }

  add(item: T): void {
    this.#items[this.#next] = item;
    this.#next = (this.#next + 1) % this.#itemsMax;
  }

  /** Oldest first. */
  items(): T[] {
    return [...this.#items.slice(this.#next), ...this.#items.slice(0, this.#next)];
  }
}
