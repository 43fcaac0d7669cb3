/**
 * The maximum number of slots that an empty queue keeps for reuse. A short queue that repeatedly fills and empties
 * therefore allocates no memory.
 */
const KEPT_SLOTS = 8;

/**
 * A first-in, first-out queue that reuses its memory. A plain array discards memory when it shrinks, and allocates new
 * memory when it fills again. Discarded memory in V8's old space can keep former elements alive until V8 collects the
 * whole heap.
 */
export class Fifo<Value> {
  /** Undefined while the queue has no memory. The length is a power of two. */
  #slots: (Value | undefined)[] | undefined;
  /** This number modulo the number of slots is the slot of the oldest value. */
  #head = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Returns the value at position `at`, or undefined if there is none. The oldest value has position 0. */
  at(at: number): Value | undefined {
    return at < 0 || at >= this.#size || this.#slots === undefined
      ? undefined
      : this.#slots[(this.#head + at) & (this.#slots.length - 1)];
  }

  push(value: Value): void {
    if (this.#slots === undefined || this.#size === this.#slots.length) this.#grow();
    const slots = this.#slots as (Value | undefined)[];
    slots[(this.#head + this.#size) & (slots.length - 1)] = value;
    this.#size += 1;
  }

  /** Adds a value before the oldest one. */
  unshift(value: Value): void {
    if (this.#slots === undefined || this.#size === this.#slots.length) this.#grow();
    const slots = this.#slots as (Value | undefined)[];
    this.#head = (this.#head - 1) & (slots.length - 1);
    slots[this.#head] = value;
    this.#size += 1;
  }

  shift(): Value | undefined {
    const value = this.at(0);
    if (this.#size > 0) {
      this.#empty(this.#head);
      this.#head += 1;
      this.#shrunk();
    }
    return value;
  }

  /** Removes and returns the newest value. */
  pop(): Value | undefined {
    const value = this.at(this.#size - 1);
    if (this.#size > 0) {
      this.#empty(this.#head + this.#size - 1);
      this.#shrunk();
    }
    return value;
  }

  /** Returns a copy, oldest first. */
  toArray(): Value[] {
    return Array.from({ length: this.#size }, (_, at) => this.at(at) as Value);
  }

  clear(): void {
    while (this.#size > 0) this.pop();
  }

  #empty(slot: number): void {
    if (this.#slots !== undefined) this.#slots[slot & (this.#slots.length - 1)] = undefined;
    this.#size -= 1;
  }

  #shrunk(): void {
    if (this.#size > 0) return;
    this.#head = 0;
    if (this.#slots !== undefined && this.#slots.length > KEPT_SLOTS) this.#slots = undefined;
  }

  #grow(): void {
    const slots = new Array<Value | undefined>(Math.max(KEPT_SLOTS, 2 * this.#size)).fill(undefined);
    for (let at = 0; at < this.#size; at++) slots[at] = this.at(at);
    this.#slots = slots;
    this.#head = 0;
  }
}
