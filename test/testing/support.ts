import type { TestContext } from "node:test";
import type { Topic } from "../../src/client/index.ts";
import { startTestCluster, type TestClusterOptions } from "../../src/testing/index.ts";

/** Starts a cluster that ends with the test, and creates a topic with one partition. */
export async function clusterWithTopic(t: TestContext, options: TestClusterOptions = {}) {
  const cluster = await startTestCluster({ seed: 1, ...options });
  t.after(() => cluster.stop());
  const quire = await cluster.connect();
  const topic = quire.topic<number>("numbers");
  await topic.create({ partitions: 1 });
  return { cluster, quire, topic };
}

export async function leaderOf(topic: Topic<number>): Promise<number> {
  const leader = (await topic.partitions())[0]?.leader;
  if (leader === undefined) throw new Error("the partition has no leader");
  return leader;
}

/** Collects values, and lets a test wait for a number of them. */
export class Inbox<T> {
  readonly values: T[] = [];
  #changed = (): void => undefined;

  add(value: T): void {
    this.values.push(value);
    this.#changed();
  }

  async first(count: number): Promise<T[]> {
    while (this.values.length < count) await new Promise<void>((resolve) => (this.#changed = resolve));
    return this.values.slice(0, count);
  }
}
