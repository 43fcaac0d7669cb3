/**
 * The values of several quantities in the newest steps of time. Steps have a fixed length and are counted since 1970,
 * so that the steps of all brokers agree. An unknown value is NaN.
 */
export class StepRing {
  /**
   * The steps of the first quantity, then those of the second one, and so on. The place of a step is its number modulo
   * `#steps`.
   */
  readonly #values: Float32Array;
  readonly #steps: number;
  #newest = 0;

  /** @param steps the number of steps that the ring keeps */
  constructor(quantities: number, steps: number) {
    this.#values = new Float32Array(quantities * steps).fill(Number.NaN);
    this.#steps = steps;
  }

  /** @param quantity the number of the quantity, from 0 */
  get(quantity: number, step: number): number {
    return this.#keeps(step) ? (this.#values[this.#at(quantity, step)] as number) : Number.NaN;
  }

  /** Sets the values of all quantities in one step. Ignores steps that are older than the ring. */
  set(step: number, values: readonly number[]): void {
    this.#extend(step);
    if (!this.#keeps(step)) return;
    for (const [quantity, value] of values.entries()) this.#values[this.#at(quantity, step)] = value;
  }

  /** Returns the values in `count` steps: all steps of the first quantity, then those of the second one, and so on. */
  read(first: number, count: number): number[] {
    const values: number[] = [];
    for (let quantity = 0; quantity < this.#quantities; quantity++) {
      for (let step = first; step < first + count; step++) values.push(this.get(quantity, step));
    }
    return values;
  }

  /**
   * Replaces unknown values.
   *
   * @param values in the order of `read`; quantities that this ring does not have are ignored
   */
  fill(first: number, count: number, values: readonly number[]): void {
    this.#extend(first + count - 1);
    for (const [index, value] of values.slice(0, this.#quantities * count).entries()) {
      const step = first + (index % count);
      const at = this.#at(Math.floor(index / count), step);
      if (this.#keeps(step) && Number.isNaN(this.#values[at])) this.#values[at] = value;
    }
  }

  get #quantities(): number {
    return this.#values.length / this.#steps;
  }

  #at(quantity: number, step: number): number {
    return quantity * this.#steps + (step % this.#steps);
  }

  #keeps(step: number): boolean {
    return step > this.#newest - this.#steps && step <= this.#newest;
  }

  /** Makes room for the steps up to `step`. Their values are unknown. */
  #extend(step: number): void {
    for (let next = Math.max(this.#newest, step - this.#steps) + 1; next <= step; next++) {
      for (let quantity = 0; quantity < this.#quantities; quantity++)
        this.#values[this.#at(quantity, next)] = Number.NaN;
    }
    this.#newest = Math.max(this.#newest, step);
  }
}
