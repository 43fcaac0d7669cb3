import type { Topic } from "../../src/client/index.ts";
import { until } from "../support/until.ts";

/** Transfers the leadership of a partition to a broker, and repeats that until the broker leads. */
export const makeLeader = <Value>(topic: Topic<Value>, partition: number, nodeId: number): Promise<void> =>
  until(async () => {
    await topic.transferLeader(partition, nodeId).catch(() => undefined);
    return (await topic.partitions())[partition]?.leader === nodeId;
  }, `broker ${nodeId} leads partition ${partition} of ${topic.name}`);
