/** Queue groups or schedules, by id and by topic. */
export class ByTopic<Item extends { readonly id: number; readonly topic: string; readonly name: string }> {
  readonly byId = new Map<number, Item>();
  readonly #byTopic = new Map<string, readonly Item[]>();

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
    this.byId.set(item.id, item);
  }

  delete({ id, topic }: Item): void {
    const others = this.of(topic).filter((other) => other.id !== id);
    this.byId.delete(id);
    if (others.length === 0) this.#byTopic.delete(topic);
    else this.#byTopic.set(topic, others);
  }
}
