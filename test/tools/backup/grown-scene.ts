import type { TestContext } from "node:test";
import type { TopicSettings } from "../../../src/client/index.ts";
import { startTestCluster } from "../../../src/testing/index.ts";
import { grow } from "../../support/growth.ts";
import { keyOf } from "../../support/keyed-values.ts";

/** It moves from partition 0 to 1, and then to 3. */
export const KEY = keyOf(3, 4);
export const FENCES = [[2], [2, 2]];

/** Starts a cluster of one broker, without topics. */
export async function side(context: TestContext, seed: number) {
  const cluster = await startTestCluster({ seed, brokers: 1, now: Date.UTC(2030, 0) });
  context.after(() => cluster.stop());
  const quire = await cluster.connect();
  const calls = await quire.backupCalls();
  context.mock.method(quire, "backupCalls", async () => calls);
  const topic = quire.topic<string>("orders");
  const send = async (...values: string[]): Promise<void> => {
    for (const value of values) await topic.send(value, { key: KEY });
  };
  return {
    ...{ cluster, quire, calls, topic, send },
    create: (settings: TopicSettings = {}) => topic.create({ partitions: 1, settings }),
    fences: async (name = topic.name) => (await quire.topic(name).describe()).growths?.map(({ fences }) => fences),
    /** Sends the values 1 to 6, with a growth after 2 and after 4. */
    async growTwice(between?: () => Promise<unknown>): Promise<void> {
      await send("1", "2");
      await between?.();
      await grow(topic, 2);
      await send("3", "4");
      await between?.();
      await grow(topic, 4);
      await send("5", "6");
    },
    /** Sends a delayed job, and replaces it after a growth. Another job keeps its id in the parent. */
    async replaceAcrossFence(): Promise<void> {
      await topic.queue("run").create();
      await topic.send("replaced", { key: KEY, jobId: "a", delayMs: 60_000 });
      await topic.send("original", { key: KEY, jobId: "b" });
      await grow(topic, 2);
      await topic.send("replacement", { key: KEY, jobId: "a", replace: true, delayMs: 30_000 });
    },
    /** Repeats an id of the parent, and returns the sorted values that a new queue group runs. */
    async workedAfterRepeat(): Promise<string[]> {
      await topic.send("duplicate", { key: KEY, jobId: "b" });
      const values: string[] = [];
      await topic.work("late", (value) => void values.push(value));
      await cluster.clock.advance(120_000);
      return values.sort();
    },
    /** Returns the values that a consumer group gets. */
    async consumed(name = topic.name): Promise<string> {
      const values: string[] = [];
      const consumer = await quire
        .topic<string>(name)
        .consume("billing", ({ value }) => void values.push(value), { from: "earliest" });
      for (let round = 0; round < 3; round++) await cluster.clock.advance(1_000);
      await consumer.close();
      return values.join(" ");
    },
    /** Returns the values that a queue group runs. */
    async worked(ms = 1_000): Promise<string> {
      const values: string[] = [];
      const worker = await topic.work("run", (value) => void values.push(value));
      for (const step of [ms, 1_000, 1_000]) await cluster.clock.advance(step);
      await worker.close();
      return values.join(" ");
    },
  };
}

export type Side = Awaited<ReturnType<typeof side>>;
