import { QuireError } from "../../../../base/errors.ts";

/** The place of one write in its chain. */
export interface ChainLink {
  /** Whether an earlier write has failed. */
  isRefused(): boolean;
  fail(): void;
}

/**
 * Writes of one caller that must leave no gap in a partition. After one of them has failed, the unsent records of the
 * later ones are refused. Records that share a batch with the failed ones share their fate.
 */
export class WriteChain {
  #length = 0;
  #firstFailed = Number.POSITIVE_INFINITY;

  next(): ChainLink {
    const place = this.#length++;
    return {
      isRefused: () => this.#firstFailed < place,
      fail: () => {
        this.#firstFailed = Math.min(this.#firstFailed, place);
      },
    };
  }
}

export const earlierWriteFailed = (topic: string): QuireError =>
  new QuireError(
    "EARLIER_BATCH_REFUSED",
    `an earlier request has failed, and these records for ${topic} are refused to keep the order; ` +
      "send the failed records again, in order, on a new stream",
    { details: { topic } },
  );
