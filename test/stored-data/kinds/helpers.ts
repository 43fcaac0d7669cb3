import type { Queue, QueueDescription, Topic } from "../../../src/client/index.ts";
import { until } from "../../support/until.ts";

export async function valuesOf<Value>(topic: Topic<Value>): Promise<Value[]> {
  const values: Value[] = [];
  for await (const { value } of topic.read({ from: "earliest", to: "latest" })) values.push(value as Value);
  return values;
}

/** Returns the counts of a queue group when all its partitions have reported them, and they meet the condition. */
export async function untilCounts(
  queue: Queue,
  condition: (counts: QueueDescription) => boolean = () => true,
): Promise<QueueDescription> {
  let counts: QueueDescription | undefined;
  await until(async () => {
    counts = await queue.describe();
    return counts.unreportedPartitions === 0 && condition(counts);
  }, `${queue.topic}/${queue.group}: ${condition}`);
  return counts as QueueDescription;
}

/** Runs a worker until it has got this many jobs. Returns their values in the order of their arrival. */
export async function workOff<Value>(topic: Topic<Value>, group: string, count: number): Promise<Value[]> {
  const ran: Value[] = [];
  await using _worker = await topic.work(group, (value) => void ran.push(value), { concurrency: 1 });
  await until(() => ran.length >= count, `${count} jobs of ${topic.name} have run`);
  return ran;
}
