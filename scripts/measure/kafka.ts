/** Measures the listener for Kafka's clients: beside Kafka itself, beside Quire's own client, and without a client. Each figure compares the runs of one round. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { BenchResult } from "../../src/cli/bench/result.js";
import { runQuire } from "../../test/support/with-secured-cluster.js";
import { KafkaPeer, prepareJava, startJava } from "../bench/kafka-peer.js";
import type { Stream } from "../bench/kafka-streams.js";
import { measureDiskRate } from "./disk-rate.js";
import { cpuSeconds, median, peakMemory, pidsOf, printFigure, printRounds, repeat } from "./figures.js";
import { withCluster } from "./with-cluster.js";

export const PERFORMANCE_PROGRAM = join("scripts", "measure", "KafkaPerformance.java");
/** Java needs two to three minutes of load to compile Kafka's brokers on two cores. */
const STREAMS = { warmUpRounds: 3, rounds: 5 };
const REPLICAS = 3;
/** One file for each replica of the six partitions. */
const DISK = { files: 6 * REPLICAS, bytes: 2e9 };
/** The time for Kafka's brokers to reconnect after a suspension, or to delete the files of a topic. */
const SETTLE_MS = 1_000;
/** The turns are short, because the speed of a machine can change by more than the measured difference within seconds. */
const LATENCY = { warmUpRounds: 50, rounds: 50, sendsPerTurn: 100 };
const UNUSED = { rounds: 4, bench: ["bench", "end-to-end", "--record-bytes", "1KiB", "--warm-up", "4s", "--duration", "5s", "--json"] };

export async function measureKafkaThroughput({ recordBytes, records }: { readonly recordBytes: number; readonly records: number }): Promise<void> {
  const name = `${recordBytes} B`;
  // Kafka is stopped on "exit", which a signal alone does not cause.
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(130));
  using peer = await KafkaPeer.start();
  if (peer === undefined) return;
  await using java = startJava(PERFORMANCE_PROGRAM);
  await withCluster(
    async ({ cluster }) => {
      const stream = async (addresses: readonly string[], pids: readonly number[], fsync: boolean) => {
        const cpuBefore = cpuSeconds(pids);
        const client = await java.ask<Stream>(`stream ${addresses.join(",")} ${fsync} ${recordBytes} ${records}`);
        // No write may be left that slows down the next run.
        await sleep(SETTLE_MS);
        execFileSync("sync");
        const gigabytes = (recordBytes * records) / 1e9;
        const rate = (1_000 * gigabytes) / client.seconds;
        const steadyRate = ((client.steadyRecordsPerSecond ?? Number.NaN) * recordBytes) / 1e6;
        return { rate, steadyRate, cpu: (cpuSeconds(pids) - cpuBefore) / gigabytes, clientCpu: client.cpuSeconds / gigabytes };
      };
      // Even an idle Kafka takes processor time.
      const withoutKafka = async <Result>(measure: () => Promise<Result>): Promise<Result> => {
        peer.signal("SIGSTOP");
        const result = await measure().finally(() => peer.signal("SIGCONT"));
        await sleep(SETTLE_MS);
        return result;
      };
      const round = async () => ({
        kafka: await stream(peer.addresses, peer.pids, false),
        quire: await withoutKafka(() => stream(cluster.kafkaAddresses, pidsOf(cluster), true)),
        diskRate: (await withoutKafka(() => measureDiskRate(DISK))) / REPLICAS,
        kafkaFsync: await stream(peer.addresses, peer.pids, true),
      });
      const rounds = await repeat(STREAMS.warmUpRounds, STREAMS.rounds, round);
      printRounds(`${name}: MB/s through Quire, with fsync`, rounds, ({ quire }) => quire.rate);
      printRounds(`${name}: times Kafka with fsync`, rounds, ({ quire, kafkaFsync }) => quire.rate / kafkaFsync.rate);
      printRounds(`${name}: times Kafka without fsync`, rounds, ({ quire, kafka }) => quire.rate / kafka.rate);
      printRounds(`${name}: without the tools' start and end, with fsync`, rounds, ({ quire, kafkaFsync }) => quire.steadyRate / kafkaFsync.steadyRate);
      printRounds(`${name}: the same, without fsync`, rounds, ({ quire, kafka }) => quire.steadyRate / kafka.steadyRate);
      printRounds(`${name}: MB/s that the disk syncs three times, with dd alone`, rounds, ({ diskRate }) => diskRate);
      printRounds(`${name}: times that, Quire`, rounds, ({ quire, diskRate }) => quire.steadyRate / diskRate);
      printRounds(`${name}: times that, Kafka without fsync`, rounds, ({ kafka, diskRate }) => kafka.steadyRate / diskRate);
      printRounds(`${name}: processor seconds per GB, Quire's brokers`, rounds, ({ quire }) => quire.cpu);
      printRounds(`${name}: the same, Kafka's brokers with fsync`, rounds, ({ kafkaFsync }) => kafkaFsync.cpu);
      printRounds(`${name}: the same, Kafka's brokers without fsync`, rounds, ({ kafka }) => kafka.cpu);
      printRounds(`${name}: the same, the clients of Quire`, rounds, ({ quire }) => quire.clientCpu);
      printFigure("peak memory of Quire's brokers", peakMemory(cluster));
    },
    { kafka: true },
  );
}

export async function measureKafkaLatency(): Promise<void> {
  if (!(await prepareJava())) return;
  await using java = startJava(PERFORMANCE_PROGRAM);
  await withCluster(
    async ({ cluster, quire }) => {
      const topic = quire.topic<string>("load");
      await topic.create({ partitions: 1, replicas: 3 });
      const value = "x".repeat(1_024);
      const send = async (): Promise<number> => {
        const beganMs = performance.now();
        await topic.send(value);
        return performance.now() - beganMs;
      };
      const rounds = await repeat(LATENCY.warmUpRounds, LATENCY.rounds, async () => ({
        own: median(await repeat(0, LATENCY.sendsPerTurn, send)),
        kafka: await java.ask<number>(`single ${cluster.kafkaAddresses.join(",")} load ${LATENCY.sendsPerTurn}`),
      }));
      printRounds("Quire's client: p50 of one 1 KiB record at a time, ms", rounds, ({ own }) => own);
      printRounds("Kafka's Java client: times that", rounds, ({ own, kafka }) => kafka / own);
    },
    { kafka: true },
  );
}

export async function measureUnusedListener(): Promise<void> {
  const rate = (kafka: boolean): Promise<number> =>
    withCluster(
      async ({ cluster }) => {
        const { phases } = JSON.parse(await runQuire(UNUSED.bench, { QUIRE_BROKERS: cluster.addresses.join(",") })) as BenchResult;
        return phases.find(({ name }) => name === "measured")?.consumed?.megabytesPerSecond ?? Number.NaN;
      },
      { kafka },
    );
  const rounds = await repeat(0, UNUSED.rounds, async (at) =>
    at % 2 === 0 ? { on: await rate(true), off: await rate(false) } : { off: await rate(false), on: await rate(true) },
  );
  printRounds("Quire's client at 1 KiB: share of MB/s with an unused listener", rounds, ({ on, off }) => on / off);
}
