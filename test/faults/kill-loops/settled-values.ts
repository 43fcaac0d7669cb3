import { setTimeout as sleep } from "node:timers/promises";
import type { Quire, ReadOptions, Topic } from "../../../src/client/index.ts";
import { nowMs } from "./member-process.ts";

const SETTLE_TIMEOUT_MS = 60_000;

/** Waits until no transaction is open, and returns all values of a topic. */
export async function settledValues(
  quire: Quire,
  topic: Topic<string>,
  options: Pick<ReadOptions, "isolation"> = {},
): Promise<string[]> {
  for (const deadlineMs = nowMs() + SETTLE_TIMEOUT_MS; ; await sleep(100)) {
    const { total, unreportedBrokers } = await quire.transactions().list();
    if (total === 0 && unreportedBrokers.length === 0) break;
    if (nowMs() > deadlineMs)
      throw new Error(
        `after ${SETTLE_TIMEOUT_MS} ms, ${total} transactions are open and ${unreportedBrokers.length} brokers silent`,
      );
  }
  const values: string[] = [];
  for await (const { value } of topic.read({ ...options, to: "latest" })) values.push(value);
  return values;
}
