/** Queue groups or schedules, by id and by topic. */
export class ByTopic<Item extends { readonly id: number; readonly topic: string; readonly name: string }> {
  readonly byId = new Map<number, Item>();
  readonly #byTopic = new Map<string, readonly Item[]>();
  readonly #countByName = new Map<string, number>();
  readonly #bytesOf: (item: Item) => number;
  #bytes = 0;

  /** @param bytesOf the size with which an item counts for a limit */
  constructor(bytesOf: (item: Item) => number) {
    this.#bytesOf = bytesOf;
  }

  /** Whether an item of any topic has this name. */
  hasName(name: string): boolean {
    return this.#countByName.has(name);
  }

  /** Returns the size of all items but the given one. */
  bytesBeside(known: Item | undefined): number {
    return this.#bytes - (known === undefined ? 0 : this.#bytesOf(known));
  }

  of(topic: string): readonly Item[] {
    return this.#byTopic.get(topic) ?? [];
  }

  find(topic: string, name: string): Item | undefined {
    return this.of(topic).find((item) => item.name === name);
  }

  set(item: Item): void {
    const others = this.of(item.topic);
    this.#byTopic.set(
      item.topic,
      this.byId.has(item.id) ? others.map((other) => (other.id === item.id ? item : other)) : [...others, item],
    );
    this.#count(this.byId.get(item.id), -1);
    this.#count(item, 1);
    this.byId.set(item.id, item);
  }

  delete({ id, topic }: Item): void {
    const others = this.of(topic).filter((other) => other.id !== id);
    this.#count(this.byId.get(id), -1);
    this.byId.delete(id);
    if (others.length === 0) this.#byTopic.delete(topic);
    else this.#byTopic.set(topic, others);
  }

  /** Deletes the items of a topic, and returns them. */
  take(topic: string): readonly Item[] {
    const items = this.of(topic);
    this.#byTopic.delete(topic);
    for (const item of items) {
      this.#count(item, -1);
      this.byId.delete(item.id);
    }
    return items;
  }

  #count(item: Item | undefined, change: 1 | -1): void {
    if (item === undefined) return;
    this.#bytes += change * this.#bytesOf(item);
    const count = (this.#countByName.get(item.name) ?? 0) + change;
    if (count === 0) this.#countByName.delete(item.name);
    else this.#countByName.set(item.name, count);
  }
}
