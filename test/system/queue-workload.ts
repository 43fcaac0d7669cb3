import type { CreateTopicOptions, Queue, QueueDescription, Quire, Topic } from "../../src/client/index.ts";
import { until } from "../support/until.ts";

export const GROUP = "workers";

/** Creates a topic of numbers, and returns it with the handle of its queue group. */
export async function createJobs(
  quire: Quire,
  name: string,
  options: CreateTopicOptions = {},
): Promise<{ topic: Topic<number>; queue: Queue }> {
  const topic = quire.topic<number>(name);
  await topic.create({ partitions: 1, ...options });
  return { topic, queue: topic.queue(GROUP) };
}

export const numbers = (count: number, first = 0): number[] => Array.from({ length: count }, (_, at) => first + at);

export const sorted = (values: Iterable<number>): number[] => [...values].sort((a, b) => a - b);

/** Waits until all partitions report a state for which `holds` is true, and returns it. */
export async function untilQueue(
  queue: Queue,
  holds: (description: QueueDescription) => boolean,
  wait = until,
): Promise<QueueDescription> {
  let last: QueueDescription | undefined;
  await wait(async () => {
    last = await queue.describe();
    return last.unreportedPartitions === 0 && holds(last);
  }, holds.toString()).catch((error: Error) => {
    throw new Error(`${error.message}; the group is ${JSON.stringify(last)}`);
  });
  return last as QueueDescription;
}

/** A promise that the test resolves. */
export function gate(): { readonly opened: Promise<void>; open(): void } {
  const { promise: opened, resolve: open } = Promise.withResolvers<void>();
  return { opened, open };
}
