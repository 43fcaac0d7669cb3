import type { TestContext } from "node:test";
import { startTestCluster } from "../../../src/testing/index.ts";

export const GROUP = "workers";
export const MINUTE_MS = 60_000;

/** Starts a cluster with the topic and the group of docs/move-in/bullmq.md. */
export async function setUp(t: TestContext) {
  const cluster = await startTestCluster({ seed: 1, brokers: 1, now: Date.parse("2027-03-01T00:00Z") });
  t.after(() => cluster.stop());
  const quire = await cluster.connect();
  const topic = quire.topic<unknown>("videos");
  await topic.create({ partitions: 1 });
  const queue = topic.queue(GROUP);
  await queue.create({ keepFinished: { ms: 60 * MINUTE_MS } });
  const seen: unknown[] = [];
  const note = (value: unknown): unknown => seen.push(value) && value;
  /** Returns the values that `note` has got since the last call. */
  const notedAfter = async (duration = "1 second"): Promise<unknown[]> => {
    await cluster.clock.advance(duration);
    return seen.splice(0);
  };
  return { cluster, quire, topic, queue, note, notedAfter };
}
