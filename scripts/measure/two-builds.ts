/**
 * Compares this build with another one under the loads of queues, transactions and Kafka's tools. Each build runs its own brokers and its own client. Both
 * clusters stay up, and take short turns, because the speed of a machine changes by more than the measured difference within a minute.
 */
import { resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { prepareJava, startJava } from "../bench/kafka-peer.js";
import type { Stream } from "../bench/kafka-streams.js";
import { atFullSpeed, JobProcess } from "../bench/queues/job-process.js";
import { commitRate, prepareSmall } from "../bench/transactions/small-transactions.js";
import { copyRate, fillInput, inTransactions } from "../bench/transactions/transform.js";
import { printFigure, printRounds, repeat } from "./figures.js";
import { PERFORMANCE_PROGRAM } from "./kafka.js";
import { type MeasuredCluster, withCluster } from "./with-cluster.js";

const THIS_BUILD = fileURLToPath(new URL("../../..", import.meta.url));
const ROUNDS = { warmUp: 6, measured: 7 };
const TURN_MS = 4_000;
const JOBS_BACKLOG = 50_000;
const TRANSFORMED_PER_PARTITION = 15_000;

/** Runs a load for some seconds, and returns its records, jobs or transactions per second. */
type Turn = () => Promise<number>;
/** Prepares a cluster, and calls `use`. @param build the folder of the cluster's build */
type Load = (measured: MeasuredCluster, build: string, use: (turn: Turn) => Promise<void>) => Promise<void>;

const jobs: Load = async ({ cluster: { addresses }, quire }, build, use) => {
  await quire.topic("jobs").create({ partitions: 6 });
  const program = pathToFileURL(resolve(build, "dist/scripts/bench/queues/quire-program.js"));
  await using worker = await JobProcess.start(program, { addresses, role: "worker" });
  await using sender = await JobProcess.start(program, { addresses, role: "sender" });
  await use(async () => {
    const rate = await atFullSpeed({ worker, sender }, JOBS_BACKLOG, TURN_MS);
    // The backlog must not run in the turn of the other build.
    sender.allow(0);
    while ((await atFullSpeed({ worker, sender }, 0, 100)) > 0);
    return rate;
  });
};

const smallTransactions: Load = async ({ quire }, _, use) => {
  const commit = await prepareSmall(quire);
  await use(() => commitRate(commit, TURN_MS));
};

const transformLoop: Load = async ({ quire }, _, use) => {
  await fillInput(quire, TRANSFORMED_PER_PARTITION);
  await use(() => copyRate(quire, TRANSFORMED_PER_PARTITION, inTransactions));
};

async function compare(name: string, load: Load, other: string): Promise<void> {
  const withTurn = (build: string, use: (turn: Turn) => Promise<void>): Promise<void> =>
    withCluster((measured) => load(measured, build, use), { build, kafka: true });
  await withTurn(THIS_BUILD, (own) =>
    withTurn(other, async (others) => {
      const rounds = await repeat(ROUNDS.warmUp, ROUNDS.measured, async (at) =>
        at % 2 === 0 ? { own: await own(), other: await others() } : { other: await others(), own: await own() },
      );
      printRounds(`${name}, per second`, rounds, (round) => round.own);
      printRounds(`${name}, times the other build`, rounds, (round) => round.own / round.other);
    }),
  );
}

/** @param other the folder of another built version, with the listener for Kafka's clients */
export async function compareBuilds(other: string | undefined): Promise<void> {
  if (other === undefined) return printFigure("two-builds", "skipped: it needs --against PATH");
  await compare("100 B jobs", jobs, other);
  await compare("small transactions", smallTransactions, other);
  await compare("1 KiB records of the transform loop", transformLoop, other);
  if (!(await prepareJava())) return;
  await using java = startJava(PERFORMANCE_PROGRAM);
  for (const [recordBytes, records] of [
    [100, 1_000_000],
    [1_024, 150_000],
  ] as const) {
    const rateOf = async (addresses: readonly string[]): Promise<number> =>
      records / (await java.ask<Stream>(`stream ${addresses.join(",")} true ${recordBytes} ${records}`)).seconds;
    await compare(`${recordBytes} B records of Kafka's tools`, ({ cluster }, _, use) => use(() => rateOf(cluster.kafkaAddresses)), other);
  }
}
