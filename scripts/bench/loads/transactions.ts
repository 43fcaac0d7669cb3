/** The loads of transactions. The side's own process is the client. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { Topic } from "../../../src/client/index.ts";
import { until } from "../../../test/support/until.ts";
import { type Cluster, startCluster } from "../cluster.ts";
import { type Load, perSecond, quantile, type Work, warmUp } from "../scenario.ts";

const SMALL = { partitions: [0, 1, 2], value: Buffer.alloc(100), concurrency: 64, warmUpSeconds: 20 };
/** Most code runs only once for each large batch, so V8 goes on compiling it for about a minute. */
const TRANSFORM = { partitions: 6, value: Buffer.alloc(1_024), recordsPerPartition: 50_000, warmUpSeconds: 60 };
/** The brokers remove the files of a deleted topic within this time. */
const DELETE_MS = 700;

export const smallTransactions: Load = async (setup) => {
  const cluster = await startCluster(setup);
  const topic = await cluster.createTopic("small", { partitions: SMALL.partitions.length });
  const run = async (durationMs: number): Promise<Work> => {
    const startMs = performance.now();
    const commitsMs: number[] = [];
    const commitInLoop = async (): Promise<void> => {
      for (let beganMs = startMs; beganMs < startMs + durationMs; beganMs = performance.now()) {
        await cluster.quire.transaction((tx) => {
          for (const partition of SMALL.partitions) tx.send(topic, SMALL.value, { partition });
        });
        commitsMs.push(performance.now() - beganMs);
      }
    };
    await Promise.all(Array.from({ length: SMALL.concurrency }, commitInLoop));
    const count = commitsMs.length;
    return {
      count,
      figures: {
        "transactions/s": perSecond(count, startMs),
        "p50, ms": quantile(commitsMs, 0.5),
        "p99, ms": quantile(commitsMs, 0.99),
      },
    };
  };
  return await warmUp(setup, { warmUpSeconds: SMALL.warmUpSeconds, meter: cluster.meter("transaction"), run });
};

/** Each turn copies the same input to a new topic, however long that takes. */
export const transform: Load = async (setup) => {
  const { partitions, value, warmUpSeconds } = TRANSFORM;
  const values = Array<Uint8Array>(setup.isSmoke ? 500 : TRANSFORM.recordsPerPartition).fill(value);
  const cluster = await startCluster(setup);
  const input = await cluster.createTopic("input", { partitions });
  await Promise.all(Array.from({ length: partitions }, (_, partition) => input.sendAll(values, { partition })));
  return await warmUp(setup, {
    warmUpSeconds,
    meter: cluster.meter("record"),
    run: () => copy(cluster, input, values.length),
  });
};

/** The time runs from the first record to the last commit. */
async function copy(cluster: Cluster, input: Topic<Uint8Array>, recordsPerPartition: number): Promise<Work> {
  const { partitions } = TRANSFORM;
  const output = await cluster.createTopic(`output-${randomUUID()}`, { partitions });
  const finished = new Set<number>();
  let startMs: number | undefined;
  const consumer = await input.consume(
    output.name,
    ({ partition, offset, value }, { tx }) => {
      startMs ??= performance.now();
      if (offset === recordsPerPartition - 1) finished.add(partition);
      value[0] = (value[0] ?? 0) ^ 1;
      tx.send(output, value, { partition });
    },
    { transactional: true, commitIntervalMs: 100 },
  );
  await Promise.race([until(() => finished.size === partitions, "all records are transformed"), consumer.done]);
  await consumer.close();
  const count = partitions * recordsPerPartition;
  const rate = perSecond(count, startMs ?? Number.NaN);
  await output.delete();
  await sleep(DELETE_MS);
  return { count, figures: { "records/s": rate } };
}
