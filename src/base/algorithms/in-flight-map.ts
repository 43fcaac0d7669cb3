interface Cell<Value> {
  value: Value | undefined;
}

/**
 * A long-lived map for large values that stay only briefly.
 *
 * V8 copies the table of a `Map` after every few deletions, and the former table still refers to its values. Once the
 * map is old, its tables are old too, so nearly every value that passes through survives until V8 collects the whole
 * heap. Here a former table keeps only empty cells.
 */
export class InFlightMap<Key extends number | string, Value extends object> {
  readonly #cells = new Map<Key, Cell<Value>>();

  get size(): number {
    return this.#cells.size;
  }

  get(key: Key): Value | undefined {
    return this.#cells.get(key)?.value;
  }

  has(key: Key): boolean {
    return this.#cells.has(key);
  }

  set(key: Key, value: Value): void {
    const cell = this.#cells.get(key);
    if (cell === undefined) this.#cells.set(key, { value });
    else cell.value = value;
  }

  /** Returns whether the key had a value. */
  delete(key: Key): boolean {
    const cell = this.#cells.get(key);
    if (cell === undefined) return false;
    cell.value = undefined;
    return this.#cells.delete(key);
  }

  clear(): void {
    for (const key of this.#cells.keys()) this.delete(key);
  }

  *values(): IterableIterator<Value> {
    for (const { value } of this.#cells.values()) yield value as Value;
  }

  *[Symbol.iterator](): Iterator<[Key, Value]> {
    for (const [key, { value }] of this.#cells) yield [key, value as Value];
  }
}
