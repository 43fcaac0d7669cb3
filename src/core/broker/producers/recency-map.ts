import { LazyMap } from "../../../base/algorithms/lazy-map.ts";

interface Link<Key, Value> {
  readonly key: Key;
  value: Value;
  older: Link<Key, Value> | undefined;
  newer: Link<Key, Value> | undefined;
}

/**
 * A map whose keys can move to the end in constant time. Deleting a key of a `Map` and adding it again does not achieve
 * that: V8 keeps each deleted entry in the key's bucket until the table is full, so a busy key among 10,000 idle ones
 * passes thousands of them in each move.
 */
export class RecencyMap<Key, Value> {
  readonly #links = new LazyMap<Key, Link<Key, Value>>();
  #oldest: Link<Key, Value> | undefined;
  #newest: Link<Key, Value> | undefined;

  get size(): number {
    return this.#links.size;
  }

  get(key: Key): Value | undefined {
    return this.#links.get(key)?.value;
  }

  /** A known key keeps its position. */
  set(key: Key, value: Value): void {
    const link = this.#links.get(key);
    if (link === undefined) this.setNewest(key, value);
    else link.value = value;
  }

  setNewest(key: Key, value: Value): void {
    const known = this.#links.get(key);
    const link = known ?? { key, value, older: undefined, newer: undefined };
    if (known === undefined) this.#links.set(key, link);
    else this.#join(known.older, known.newer);
    link.value = value;
    this.#join(this.#newest, link);
    this.#join(link, undefined);
  }

  delete(key: Key): void {
    const link = this.#links.get(key);
    if (link !== undefined) this.#join(link.older, link.newer);
    this.#links.delete(key);
  }

  clear(): void {
    this.#links.clear();
    this.#join(undefined, undefined);
  }

  /** Begins with the oldest key. No key may be moved or deleted meanwhile. */
  *[Symbol.iterator](): Iterator<readonly [Key, Value]> {
    for (let link = this.#oldest; link !== undefined; link = link.newer) yield [link.key, link.value];
  }

  /** Makes two links neighbours. Undefined means an end of the list. */
  #join(older: Link<Key, Value> | undefined, newer: Link<Key, Value> | undefined): void {
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
  }
}
