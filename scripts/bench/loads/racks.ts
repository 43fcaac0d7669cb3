/** Reads from the nearest replica. The side's own process has all clients, so that they share a clock. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Topic } from "../../../src/client/index.ts";
import { rackBytesAt } from "../../../test/support/rack-bytes-at.ts";
import { until } from "../../../test/support/until.ts";
import type { Client } from "../builds.ts";
import { startCluster } from "../cluster.ts";
import { type Load, quantile, type Work, warmUp } from "../scenario.ts";

const [PARTITIONS, RECORD_BYTES, PAUSE_MS, WARM_UP_SECONDS] = [6, 1_024, 5, 20];
const rackOf = (nodeId: number): string => `rack-${nodeId}`;

/** One reader has the rack of a broker, and one has none. Both get the same records, which are sent one by one. */
export const racks: Load = async (setup) => {
  const { connect, bytes } = (await import(setup.build.client)) as Client;
  const cluster = await startCluster(setup, { http: true, flagsOf: (nodeId) => ["--rack", rackOf(nodeId)] });
  const topic = await cluster.createTopic("events", { partitions: PARTITIONS });
  const { addresses, httpAddresses } = cluster.local;
  const startReader = async (options: { readonly rack?: string }): Promise<number[]> =>
    readDelays((await connect({ brokers: addresses, ...options })).topic(topic.name, { serializer: bytes }));
  const [near, far] = [await startReader({ rack: rackOf(1) }), await startReader({})];
  const run = async (durationMs: number): Promise<Work> => {
    const before = await rackBytesAt(httpAddresses);
    let count = 0;
    for (const endMs = performance.now() + durationMs; performance.now() < endMs; await sleep(PAUSE_MS)) {
      const value = Buffer.alloc(RECORD_BYTES);
      value.writeDoubleBE(performance.now());
      await topic.send(value, { partition: count++ % PARTITIONS });
    }
    await until(() => near.length === count && far.length === count, "both readers have all records");
    const after = await rackBytesAt(httpAddresses);
    const [nearMs, farMs] = [near.splice(0), far.splice(0)];
    const figures = {
      "with a rack: p50, ms": quantile(nearMs, 0.5),
      "added delay: p50, ms": quantile(nearMs, 0.5) - quantile(farMs, 0.5),
      "added delay: p99, ms": quantile(nearMs, 0.99) - quantile(farMs, 0.99),
      "consumed bytes that cross racks, %": (100 * (after.crossed - before.crossed)) / (after.all - before.all),
    };
    return { count, figures };
  };
  return await warmUp(setup, { warmUpSeconds: WARM_UP_SECONDS, meter: cluster.meter("record"), run });
};

/** Returns a list that gets the time from the send of each record until its arrival. */
function readDelays(topic: Topic<Uint8Array>): number[] {
  const delaysMs: number[] = [];
  const readAll = async (): Promise<void> => {
    for await (const { value } of topic.read({ from: "earliest" }))
      delaysMs.push(performance.now() - new DataView(value.buffer, value.byteOffset).getFloat64(0));
  };
  void readAll();
  return delaysMs;
}
