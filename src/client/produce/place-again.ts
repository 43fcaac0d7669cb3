import { partitionOfKey } from "../../base/algorithms/murmur2.ts";
import { routingKeyOf } from "../../base/topics/key-routing.ts";
import type { OutgoingBatch } from "./outgoing-batch.ts";
import type { PartitionProducer } from "./partition-producer.ts";
import { recordSizeAtMost } from "./record-size.ts";

export interface Placement {
  readonly partitions: number;
  readonly batchBytesMax: number;
  readonly deliveryTimeoutMs: number;
  /** See the function `routedByFor`. */
  readonly routedByFor: (partition: number) => number;
  readonly producerOf: (partition: number) => PartitionProducer;
}

/**
 * Moves the records of batches that a fence has refused into new batches, in order. A record without a key, or with a
 * chosen partition, stays in its partition. The caller must free the memory of the old batches.
 */
export function placeAgain(batches: readonly OutgoingBatch[], placement: Placement): void {
  const { partitions, batchBytesMax, deliveryTimeoutMs, routedByFor, producerOf } = placement;
  const targets = new Set<PartitionProducer>();
  for (const earlier of batches) {
    const { deadlineMs, window } = earlier;
    const sentMs = deadlineMs - deliveryTimeoutMs;
    earlier.forEachRecord((record, completion, isChosen) => {
      const key = isChosen ? undefined : routingKeyOf(record);
      const partition = key === undefined ? earlier.partition : partitionOfKey(key, partitions);
      const routedBy = key === undefined ? undefined : routedByFor(partition);
      const target = producerOf(routedBy === undefined ? partition : partition % routedBy);
      // Its open batch has a later deadline.
      if (!targets.has(target)) target.closeBatch();
      targets.add(target);
      const bytesAtMost = recordSizeAtMost(record);
      const options = { sentMs, bytesAtMost, batchBytesMax, lingerMs: 0, window, isPinned: true, routedBy, earlier };
      target.append(record, completion, options);
    });
  }
  // New records must not join a batch whose outcome is already unknown.
  for (const target of targets) target.closeBatch();
  const settled = Promise.all([...targets].map((target) => target.settled()));
  for (const batch of batches) batch.dissolve(settled);
}
