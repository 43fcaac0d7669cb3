import { KIB } from "../../base/limits.ts";
import { RecordsEncoder } from "../../wire/codecs/records-codec.ts";

const INITIAL_BYTES = 4_096;
const ENCODERS_MAX = 32;

/** Reuses the encoders of earlier batches, which saves the allocation of a buffer for each batch. */
export class EncoderPool {
  readonly #free: RecordsEncoder[] = [];
  readonly #usualBytes: number;

  /** @param batchBytes the size at which a batch is full */
  constructor(batchBytes: number) {
    this.#usualBytes = batchBytes + Math.max(KIB, batchBytes >>> 4);
  }

  borrow(): RecordsEncoder {
    return this.#free.pop() ?? new RecordsEncoder(INITIAL_BYTES, this.#usualBytes);
  }

  giveBack(encoder: RecordsEncoder): void {
    encoder.clear();
    if (this.#free.length < ENCODERS_MAX) this.#free.push(encoder);
  }
}
