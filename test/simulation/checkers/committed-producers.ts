import type { BatchPart } from "../../../src/core/broker/formats/merged-index.ts";
import type { EntryFacts } from "./observations.ts";

interface Producer {
  readonly epoch: number;
  readonly instance: number | undefined;
  readonly next: number;
}

/**
 * The idempotent producers of a partition according to the committed entries. Each sequence must be committed once, in
 * order and without gaps, and none after its epoch was fenced. A forgotten producer may start again.
 */
export class CommittedProducers {
  readonly #producers = new Map<number, Producer>();
  #index = 0;

  /** Adds the next committed entry. If its sequence is wrong, returns the expected one in words. */
  add(entry: EntryFacts): string | undefined {
    // Unobserved entries may have changed every producer.
    if (entry.index !== this.#index + 1) this.#producers.clear();
    this.#index = entry.index;
    for (const id of entry.forgets ?? []) this.#producers.delete(id);
    const problems = entry.sequences?.map((part) => this.#addPart(part, entry.instance));
    return problems?.find((expected) => expected !== undefined);
  }

  #addPart(part: BatchPart, instance: number | undefined): string | undefined {
    const { producerId: id, producerEpoch: epoch, baseSequence, recordCount } = part;
    const known = this.#producers.get(id);
    this.#producers.set(id, { epoch, instance, next: baseSequence + recordCount });
    if (known === undefined) return undefined;
    if (epoch < known.epoch) return `epoch ${known.epoch} of producer ${id}, or a later one`;
    const continues = epoch === known.epoch || (instance !== undefined && instance === known.instance);
    const next = continues ? known.next : 0;
    return baseSequence === next ? undefined : `sequence ${next} of producer ${id}, epoch ${epoch}`;
  }
}
