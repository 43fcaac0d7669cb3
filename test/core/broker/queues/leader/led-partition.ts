import type { JobBatch } from "../../../../../src/core/broker/queues/leader/job-batch.ts";
import type { LedQueuePartition } from "../../../../../src/core/broker/queues/leader/led-partition.ts";
import type { StepOutcome } from "../../../../../src/core/broker/queues/leader/queue-writer.ts";
import { decodeCarriedRange } from "../../../../../src/core/broker/queues/state/carried-entry.ts";
import type { QueueStep } from "../../../../../src/core/broker/queues/state/queue-steps.ts";
import type { Proposal } from "../../../../../src/core/replica/replica-ports.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";
import type { Partition } from "../state/partition.ts";

export const NOW_MS = 1_000_000;

/** Returns a leader of the partition whose entries are applied at once, and the steps that it has written. */
export function leaderOf(
  partition: Partition,
  batchAt?: (offset: number) => JobBatch,
): { led: LedQueuePartition; written: QueueStep[] } {
  const written: QueueStep[] = [];
  const add = (step: QueueStep, done?: StepOutcome): void => {
    written.push(step);
    const result = partition.step(step);
    done?.(result);
  };
  const replica = {
    log: { startOffset: 0 },
    get highWatermark() {
      return partition.machine.nextOffset;
    },
    get logStartOffset() {
      return partition.machine.logStartOffset();
    },
    propose({ body }: Proposal, done: (outcome: object) => void): void {
      const { from, to, offsets } = decodeCarriedRange(body);
      done({ index: partition.carry(from, to, offsets) });
    },
  };
  const writer = { add, write: (step: QueueStep) => new Promise((resolve) => add(step, resolve)) };
  const services = { nowMs: () => NOW_MS, clock: new FakeClock() };
  return {
    led: {
      isLed: true,
      state: partition.state,
      replica,
      writer,
      services,
      batches: { find: batchAt },
    } as unknown as LedQueuePartition,
    written,
  };
}
