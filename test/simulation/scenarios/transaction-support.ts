import type { ReadOptions, Topic } from "../../../src/client/index.ts";

/** Returns the values of a topic up to its present end. */
export async function readAll(
  topic: Topic<number>,
  isolation: ReadOptions["isolation"] = "committed",
): Promise<number[]> {
  const values: number[] = [];
  for await (const { value } of topic.read({ to: "latest", isolation })) values.push(value);
  return values;
}
