import type { NamedProducer, Producers } from "./metadata/producers.ts";

/** The named producers that have used this broker since `ProducerNameExpiry` last collected them. */
export class ProducerUses {
  readonly #producers: () => Pick<Producers, "named">;
  readonly #noted = new Set<number>();

  constructor(producers: () => Pick<Producers, "named">) {
    this.#producers = producers;
  }

  /**
   * Notes a use of a producer id, which keeps its name from expiring. Returns the named producer; undefined if the id
   * has no name, as far as this broker knows. Reads no clock, because it runs for every batch.
   */
  note(producerId: number): NamedProducer | undefined {
    const producer = this.#producers().named.get(producerId);
    if (producer !== undefined) this.#noted.add(producerId);
    return producer;
  }

  /** Returns the noted ids, and removes the notes. */
  take(): readonly number[] {
    const producerIds = [...this.#noted];
    this.#noted.clear();
    return producerIds;
  }
}
