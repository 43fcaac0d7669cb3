/** Shared, and never filled. */
const NONE = new Map<never, never>();

/**
 * A map that gets its table with its first entry. An empty `Map` takes about 200 bytes, and each of thousands of queues
 * has dozens that it never uses. An iterator from before the first entry does not see it.
 */
export class LazyMap<Key, Value> implements ReadonlyMap<Key, Value> {
  /** Visible to `deepEqual`. */
  private map: Map<Key, Value> = NONE;

  constructor(entries: Iterable<readonly [Key, Value]> = NONE) {
    for (const [key, value] of entries) this.set(key, value);
  }

  get size(): number {
    return this.map.size;
  }

  has(key: Key): boolean {
    return this.map.has(key);
  }

  get(key: Key): Value | undefined {
    return this.map.get(key);
  }

  set(key: Key, value: Value): this {
    if (this.map === NONE) this.map = new Map();
    this.map.set(key, value);
    return this;
  }

  delete(key: Key): boolean {
    return this.map.delete(key);
  }

  clear(): void {
    if (this.map !== NONE) this.map.clear();
  }

  forEach(visit: (value: Value, key: Key, map: ReadonlyMap<Key, Value>) => void): void {
    for (const [key, value] of this.map) visit(value, key, this);
  }

  keys() {
    return this.map.keys();
  }

  values() {
    return this.map.values();
  }

  entries() {
    return this.map.entries();
  }

  [Symbol.iterator]() {
    return this.map.entries();
  }
}
