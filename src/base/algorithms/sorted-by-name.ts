import { placeOf } from "./sorted-names.ts";

interface Named {
  readonly name: string;
}

interface Source<Item> {
  all(): Iterable<Item>;
  get(name: string): Item | undefined;
}

/**
 * A sorted list of a table's items, which is updated only when it is read. A change costs a constant time, and a read
 * after changes copies the list once.
 */
export class SortedByName<Item extends Named> {
  readonly #source: Source<Item>;
  #sorted: readonly Item[] | undefined;
  readonly #changed = new Set<string>();

  constructor(source: Source<Item>) {
    this.#source = source;
  }

  /** The same array until an item changes. */
  get items(): readonly Item[] {
    this.#sorted ??= [...this.#source.all()].sort((a, b) => (a.name < b.name ? -1 : 1));
    if (this.#changed.size > 0) this.#sorted = this.#merged(this.#sorted);
    return this.#sorted;
  }

  /** Notes that an item was added, replaced or removed. */
  changed(name: string): void {
    if (this.#sorted === undefined) return;
    this.#changed.add(name);
    // Without readers, the names of deleted items would pile up.
    if (this.#changed.size > this.#sorted.length) this.reset();
  }

  /** Notes that any item may have changed. */
  reset(): void {
    this.#sorted = undefined;
    this.#changed.clear();
  }

  #merged(before: readonly Item[]): Item[] {
    const merged: Item[] = [];
    let next = 0;
    const copyUpTo = (end: number): void => {
      for (; next < end; next++) merged.push(before[next] as Item);
    };
    for (const name of [...this.#changed].sort()) {
      copyUpTo(placeOf(before, name));
      if (before[next]?.name === name) next += 1;
      const item = this.#source.get(name);
      if (item !== undefined) merged.push(item);
    }
    copyUpTo(before.length);
    this.#changed.clear();
    return merged;
  }
}
