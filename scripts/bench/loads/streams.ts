/** The loads of clients that have one address, and of filters. */
import { readFileSync } from "node:fs";
import { type Cluster, startCluster } from "../cluster.ts";
import { startWorker } from "../programs.ts";
import { type Load, perSecond, type Work, warmUp } from "../scenario.ts";
import type { StreamCalls, StreamPlan } from "./stream-program.ts";

const PROGRAM = new URL("stream-program.ts", import.meta.url);
const WARM_UP_SECONDS = 15;

/** The broker to which the client connects. */
export type Entrance = "leader" | "follower";

/** Creates a topic with one partition, so that all of its records take the same way. */
async function addressOf(cluster: Cluster, name: string, entrance: Entrance): Promise<string> {
  const topic = await cluster.createTopic(name, { partitions: 1 });
  const leader = (await topic.describe()).partitionStates[0]?.leader ?? 1;
  return cluster.local.addresses[(entrance === "leader" ? leader - 1 : leader) % 3] as string;
}

/** Measures the throughput, and then the latency of one record at a time in another topic. */
export const streams =
  (receiver: StreamPlan["receiver"], entrance: Entrance): Load =>
  async (setup) => {
    const cluster = await startCluster(setup);
    const start = async (topic: string, sizes: Pick<StreamPlan, "recordsPerRequest" | "requestsMax">) => {
      const worker = startWorker<StreamCalls>(PROGRAM, topic);
      await worker.call("prepare", {
        address: await addressOf(cluster, topic, entrance),
        topic,
        connections: 1,
        receiver,
        ...sizes,
      });
      return worker;
    };
    const [many, single] = [
      await start("many", { recordsPerRequest: 500, requestsMax: 16 }),
      await start("single", { recordsPerRequest: 1, requestsMax: 1 }),
    ];
    const run = async (durationMs: number): Promise<Work> => {
      const startMs = performance.now();
      const { count } = await many.call("run", 0.75 * durationMs);
      const rate = perSecond(count, startMs);
      const { acknowledgedMs, receivedMs } = await single.call("run", 0.25 * durationMs);
      return {
        count,
        figures: {
          "records/s": rate,
          "one at a time, acknowledgement, p50, ms": acknowledgedMs,
          "one at a time, arrival, p50, ms": receivedMs,
        },
      };
    };
    return await warmUp(setup, { warmUpSeconds: WARM_UP_SECONDS, meter: cluster.meter("record"), run });
  };

export const manyConnections: Load = async (setup) => {
  const cluster = await startCluster(setup);
  const worker = startWorker<StreamCalls>(PROGRAM, "senders");
  const address = await addressOf(cluster, "records", "follower");
  await worker.call("prepare", {
    address,
    topic: "records",
    connections: setup.isSmoke ? 10 : 1_000,
    recordsPerRequest: 1,
    requestsMax: 1,
  });
  const run = async (durationMs: number): Promise<Work> => {
    const startMs = performance.now();
    const { count, acknowledgedMs } = await worker.call("run", durationMs);
    return { count, figures: { "records/s": perSecond(count, startMs), "acknowledgement, p50, ms": acknowledgedMs } };
  };
  return await warmUp(setup, { warmUpSeconds: WARM_UP_SECONDS, meter: cluster.meter("record"), run });
};

/** The bytes that this process has read, also from sockets. NaN without Linux's /proc. */
const bytesRead = (): number =>
  process.platform === "linux" ? Number(/rchar: (\d+)/.exec(readFileSync("/proc/self/io", "utf8"))?.[1]) : Number.NaN;

/** Reads a backlog again and again, and uses the one record in a hundred that has the wanted key. */
export const filteredRead =
  (place: "broker" | "reader"): Load =>
  async (setup) => {
    const cluster = await startCluster(setup);
    const topic = await cluster.createTopic("records", { partitions: 3 });
    const records = setup.isSmoke ? 1_000 : 500_000;
    let number = 0;
    await topic.sendAll(Array(records).fill(Buffer.alloc(200, "x")), {
      key: () => `orders.${number % 100}.${number++}`,
    });
    const run = async (durationMs: number): Promise<Work> => {
      const [startMs, cpu, bytes] = [performance.now(), process.cpuUsage(), bytesRead()];
      let count = 0;
      do {
        let matches = 0;
        for await (const batch of topic
          .read({ to: "latest", ...(place === "broker" && { filter: { key: "orders.7.*" } }) })
          .batches())
          for (const { key } of batch) if (key?.startsWith("orders.7.") === true) matches += 1;
        if (matches !== records / 100)
          throw new Error(`the reader got ${matches} of ${records / 100} matching records`);
        count += records;
      } while (performance.now() < startMs + durationMs);
      const { user, system } = process.cpuUsage(cpu);
      const costs = {
        "CPU of the reader, ns per record": (1_000 * (user + system)) / count,
        "bytes to the reader per record": (bytesRead() - bytes) / count,
      };
      return { count, figures: { "records/s": perSecond(count, startMs), ...costs } };
    };
    return await warmUp(setup, { warmUpSeconds: 5, meter: cluster.meter("record"), run });
  };
