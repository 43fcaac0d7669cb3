import type { ProducerState, WrittenBatch } from "../../../src/core/broker/producers/producer-table.ts";

/** The change of a producer by an entry: a written batch or, with the epoch `FORGOTTEN`, its removal. */
interface Step extends WrittenBatch {
  readonly index: number;
  readonly epoch: number;
}

type Table = Pick<ReadonlyMap<number, Pick<ProducerState, "epoch" | "batches">>, "get"> & { readonly size: number };

const FORGOTTEN = -1;

/**
 * The idempotent producers of a partition at each log index, according to the applied entries. A replica must know the
 * same after a failover, from a snapshot and after a restart. Otherwise the broker would refuse a retry or write it
 * twice.
 */
export class AppliedProducers {
  readonly #steps = new Map<number, Step[]>();
  #index = 0;

  /**
   * A replica applies a batch of a producer. All replicas apply the same entries, so only the first call for an entry
   * counts.
   */
  addBatch(index: number, producerId: number, epoch: number, batch: WrittenBatch): void {
    if (index > this.#index) this.#add(producerId, { ...batch, index, epoch });
  }

  forget(index: number, producerIds: readonly number[]): void {
    if (index <= this.#index) return;
    for (const id of producerIds)
      this.#add(id, {
        index,
        epoch: FORGOTTEN,
        baseSequence: 0,
        recordCount: 0,
        baseOffset: 0 as WrittenBatch["baseOffset"],
      });
  }

  /** A replica has applied all of an entry. */
  applied(index: number): void {
    this.#index = Math.max(this.#index, index);
  }

  /** Returns the error in a replica's table after the entry `index`, if any. */
  problemOf(index: number, table: Table): string | undefined {
    let size = 0;
    for (const [id, steps] of this.#steps) {
      const last = steps.findLast((step) => step.index <= index);
      if (last === undefined || last.epoch === FORGOTTEN) continue;
      size += 1;
      const known = table.get(id);
      const newest = known?.batches.at(-1);
      if (
        known?.epoch === last.epoch &&
        newest !== undefined &&
        isSame(newest, last) &&
        this.#hasLastBatches(steps, last, known.batches)
      )
        continue;
      return `producer ${id} has epoch ${last.epoch} and last ${describe(last)}; the table has ${known === undefined || newest === undefined ? "no such producer" : `epoch ${known.epoch} and ${describe(newest)}`}`;
    }
    return table.size === size ? undefined : `the table has ${table.size} producers instead of ${size}`;
  }

  /** Whether the batches in the table are the last applied ones of their epoch, or of their Kafka producer. */
  #hasLastBatches(steps: readonly Step[], last: Step, batches: readonly WrittenBatch[]): boolean {
    const through = steps.lastIndexOf(last);
    return batches.every((batch, at) => {
      const step = steps[through - (batches.length - 1 - at)];
      // Each Kafka transaction has an epoch of its own, and continues the sequences of the one before.
      const isContinued = batches[at + 1]?.baseSequence === batch.baseSequence + batch.recordCount;
      return step !== undefined && (step.epoch === last.epoch || isContinued) && isSame(batch, step);
    });
  }

  #add(id: number, step: Step): void {
    const steps = this.#steps.get(id);
    if (steps === undefined) this.#steps.set(id, [step]);
    else steps.push(step);
  }
}

const isSame = (a: WrittenBatch, b: WrittenBatch): boolean =>
  a.baseSequence === b.baseSequence && a.recordCount === b.recordCount && a.baseOffset === b.baseOffset;
const describe = ({ baseSequence, recordCount, baseOffset }: WrittenBatch): string =>
  `sequences ${baseSequence} +${recordCount} at offset ${baseOffset}`;
