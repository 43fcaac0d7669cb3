import { sumOf } from "../../base/algorithms/sum-of.ts";
import { linkedTopics } from "../../base/queues/flow-link.ts";
import { batchEnd } from "../../base/records/copied-batch.ts";
import { encodeChunk, type StoredBatch } from "../../client/backup/chunk-codec.ts";
import { jobsOf, usesJobFeatures } from "../../core/broker/formats/copied-jobs.ts";
import type { Store } from "../../core/object-store/store.ts";
import { sha256 } from "./document.ts";
import { type Chunk, chunkKey } from "./manifest.ts";

/** Collects the batches of one partition, and writes them as chunks. */
export class ChunkWriter {
  readonly #store: Store;
  readonly #chain: string;
  #from: number;
  #parts: Buffer[] = [];
  #summary: Omit<Chunk, "from" | "to" | "sha256"> | undefined;

  constructor(store: Store, chain: string, from: number) {
    this.#store = store;
    this.#chain = chain;
    this.#from = from;
  }

  /** The size of the batches that are not written yet. */
  get bytes(): number {
    return this.#summary?.bytes ?? 0;
  }

  add(batches: readonly StoredBatch[]): void {
    const last = batches.at(-1);
    if (last === undefined) return;
    const part = encodeChunk(batches);
    const {
      bytes = 0,
      records = 0,
      acceptedMsMax = 0,
      hasTransactions = false,
      hasHidden,
      hasJobFeatures,
    } = this.#summary ?? {};
    const jobs = batches.flatMap(({ batch }) => jobsOf(batch).filter(usesJobFeatures));
    const linked = new Set([
      ...(this.#summary?.linkedTopics ?? []),
      ...linkedTopics(jobs.flatMap(({ flow }) => flow ?? [])),
    ]);
    this.#parts.push(part);
    this.#summary = {
      bytes: bytes + part.length,
      records: records + sumOf(batches, ({ batch }) => batch.recordCount),
      acceptedMsMax: batches.reduce((latest, { acceptedMs }) => Math.max(latest, acceptedMs), acceptedMsMax),
      hasTransactions: hasTransactions || batches.some(({ producerId }) => producerId !== 0),
      ...((hasHidden || batches.some(({ batch }) => batch.hidden)) && { hasHidden: true }),
      ...((hasJobFeatures || jobs.length > 0) && { hasJobFeatures: true }),
      ...(linked.size > 0 && { linkedTopics: [...linked] }),
      last: { offset: batchEnd(last.batch) - 1, term: last.term, acceptedMs: last.acceptedMs },
    };
  }

  /** Writes the chunk that ends at `to`. Returns it, or nothing if it would be empty. */
  async flush(to: number): Promise<Chunk[]> {
    if (this.#summary === undefined) return [];
    const content = Buffer.concat(this.#parts.splice(0));
    const chunk = { from: this.#from, to, sha256: sha256(content), ...this.#summary };
    this.#from = to;
    this.#summary = undefined;
    await this.#store.put(chunkKey(this.#chain, chunk), content);
    return [chunk];
  }
}
