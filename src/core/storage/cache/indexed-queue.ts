import { Fifo } from "../../../base/algorithms/fifo.js";
import { assert } from "../../../base/assert.js";
import { indexPlus, type LogIndex, logIndex } from "../../../base/ids.js";

/** A queue of values for consecutive log indexes. Values are added at the end, and removed at either end. */
export class IndexedQueue<Value> {
  readonly #values = new Fifo<Value>();
  #first: LogIndex = logIndex(0);

  get size(): number {
    return this.#values.size;
  }

  /** The log index of the oldest value. Meaningless if the queue is empty. */
  get first(): LogIndex {
    return this.#first;
  }

  get(index: LogIndex): Value | undefined {
    return this.#values.at(index - this.#first);
  }

  push(index: LogIndex, value: Value): void {
    if (this.size === 0) this.#first = index;
    assert(index === this.#first + this.size, "the frames of a log in memory have no gap");
    this.#values.push(value);
  }

  shift(): Value | undefined {
    this.#first = indexPlus(this.#first, 1);
    return this.#values.shift();
  }

  /** Removes the value at `from` and all later ones. Returns them, newest first. */
  cut(from: LogIndex): Value[] {
    const cut: Value[] = [];
    while (this.size > 0 && this.#first + this.size > from) cut.push(this.#values.pop() as Value);
    return cut;
  }

  clear(): void {
    this.#values.clear();
  }
}
