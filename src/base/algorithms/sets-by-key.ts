const EMPTY: ReadonlySet<never> = new Set();

/** Sets of values by key. A key without values takes no memory. */
export class SetsByKey<Key, Value> {
  readonly #sets = new Map<Key, Set<Value>>();

  /** The result may or may not show later changes. */
  get(key: Key): ReadonlySet<Value> {
    return this.#sets.get(key) ?? EMPTY;
  }

  add(key: Key, value: Value): void {
    this.#sets.getOrInsertComputed(key, () => new Set()).add(value);
  }

  /** Deletes the values of a key, and returns them. */
  take(key: Key): ReadonlySet<Value> {
    const values = this.get(key);
    this.#sets.delete(key);
    return values;
  }

  delete(key: Key, value: Value): void {
    const set = this.#sets.get(key);
    if (set?.delete(value) === true && set.size === 0) this.#sets.delete(key);
  }
}
