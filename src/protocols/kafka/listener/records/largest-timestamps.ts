import { Slots } from "../../../../base/algorithms/slots.ts";
import { limits } from "../../../../base/limits.ts";
import type { Clock } from "../../../../base/ports.ts";
import { KafkaBatchAt as At, kafkaCompressionOf } from "../../../../base/records/kafka-batch.ts";
import { uncompressKafkaRecords } from "../../../../wire/compression/uncompress-kafka-records.ts";
import { KafkaCursor } from "../../../../wire/kafka-batches/kafka-cursor.ts";
import { SLICE_BYTES } from "./kafka-batches.ts";
import type { OfferedKafkaBatch } from "./offer-kafka-batch.ts";

/** Each unpacked batch may take `limits.uncompressedBytes`. */
const UNPACKING_MAX = 2;

/**
 * Finds the largest timestamps of compressed batches whose headers lack them. One instance serves all connections of a
 * broker.
 */
export class LargestTimestamps {
  readonly #clock: Pick<Clock, "soon">;
  readonly #slots = new Slots(UNPACKING_MAX);

  constructor(clock: Pick<Clock, "soon">) {
    this.#clock = clock;
  }

  /** Returns the batch with the largest timestamp of its records. @throws QuireError CORRUPT_BATCH, UNSUPPORTED */
  async complete(batch: OfferedKafkaBatch): Promise<OfferedKafkaBatch> {
    const { body } = batch;
    let { maxTimestampMs } = batch;
    await this.#slots.acquire();
    try {
      const cursor = new KafkaCursor(
        body,
        await uncompressKafkaRecords(kafkaCompressionOf(body), body.subarray(At.records)),
      );
      for (let sliceEnd = SLICE_BYTES; cursor.next();) {
        maxTimestampMs = Math.max(maxTimestampMs, cursor.timestampMs);
        if (cursor.end < sliceEnd) continue;
        sliceEnd = cursor.end + SLICE_BYTES;
        await new Promise<void>((resolve) => this.#clock.soon(resolve));
      }
      return { ...batch, maxTimestampMs: Math.min(maxTimestampMs, limits.timestampMsMax), lacksMaxTimestamp: false };
    } finally {
      this.#slots.release();
    }
  }
}
