import type { Queue, QueueDescription } from "../../src/client/index.ts";
import { startTestCluster, type TestClusterOptions } from "../../src/testing/index.ts";
import { untilQueue } from "../system/queue-workload.ts";
import { until } from "./until.ts";

const STEP_MS = 250;

/**
 * Starts the in-memory cluster with a client. Its `until` and `untilQueue` advance the clock before each check, so they
 * never wait for real time.
 */
export async function startMemoryCluster(options: TestClusterOptions = {}) {
  const cluster = await startTestCluster({ seed: 1, ...options });
  const advanceUntil: typeof until = (condition, what = condition.toString()) =>
    until(() => cluster.clock.advance(STEP_MS).then(condition), what);
  return {
    cluster,
    quire: await cluster.connect(),
    until: (what: string, condition: () => boolean | Promise<boolean>) => advanceUntil(condition, what),
    untilQueue: (queue: Queue, holds: (description: QueueDescription) => boolean) =>
      untilQueue(queue, holds, advanceUntil),
  };
}
