import { partitionOfKey } from "../../src/base/algorithms/murmur2.ts";
import type { Topic } from "../../src/client/index.ts";

/** Returns the first of the keys `PREFIX0`, `PREFIX1` and so on that belongs to a partition among `count`. */
export function keyOf(partition: number, count: number, prefix = "k"): string {
  for (let n = 0; ; n++) if (partitionOfKey(Buffer.from(prefix + n), count) === partition) return prefix + n;
}

/** Returns the values in each partition, with `-` for a tombstone. */
export async function valuesIn(topic: Topic<string>, partitions?: readonly number[]): Promise<string[]> {
  const values = Array.from({ length: (await topic.describe()).partitions }, (): string[] => []);
  for await (const record of topic.read({ from: "earliest", to: "latest", ...(partitions && { partitions }) }))
    values[record.partition]?.push(record.isTombstone ? "-" : record.value);
  return values.map((each) => each.join(" "));
}
