/** Runs one row of `rows.ts` once, with a new cluster, and prints its figures as JSON. Arguments: the name of the row, and a factor for its times. */
import { execFile } from "node:child_process";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { conditions } from "../../../src/cli/bench/conditions.js";
import type { BenchResult } from "../../../src/cli/bench/result.js";
import { bytes, type QueueOptions } from "../../../src/client/index.js";
import { type MeasuredCluster, withCluster } from "../../measure/with-cluster.js";
import { measured as measuredPhase } from "../rows.js";
import { orderedRate, randomDelays } from "./backlogs.js";
import { atFullSpeed, JOB_BYTES, type JobPair, type JobPlan, JobProcess, nowMs, peakRate, type Times } from "./job-process.js";
import { measureMillion, QUIRE } from "./million.js";
import { bullmqRate, rabbitmqRate } from "./peers.js";
import type { Figures } from "./rows.js";

const [name = "", shareText = "1"] = process.argv.slice(2);
const share = Number(shareText);
const times: Times = { warmUpMs: 15_000 * share, durationMs: 10_000 * share };
/** Under load, five processes share two cores with V8's compiler threads, which then take this long to optimize the brokers. */
const loadedTimes: Times = { ...times, warmUpMs: 40_000 * share };
const COMMAND_LINE = fileURLToPath(new URL("../../../src/cli/quire.js", import.meta.url));
const BACKLOG = 200_000;
const HALF_RATE_TURNS = 6;

const quantile = (values: readonly number[], part: number): number => [...values].sort((a, b) => a - b)[Math.floor((values.length - 1) * part)] ?? Number.NaN;
const ratio = (value: number, to: number | undefined): number | undefined => (to === undefined ? undefined : value / to);

/** Runs `measure` with a topic of six partitions and its queue group. */
async function withQueue<Result>(measure: (measured: MeasuredCluster) => Promise<Result>, options: QueueOptions = {}): Promise<Result> {
  let result: Result | undefined;
  await withCluster(async (measured) => {
    await measured.quire.topic("jobs").create({ partitions: 6 });
    await measured.quire.topic("jobs").queue("workers").create(options);
    result = await measure(measured);
  });
  return result as Result;
}

const quireRate = (plan: Partial<JobPlan>, options?: QueueOptions): Promise<number> =>
  withQueue(({ cluster }) => peakRate(QUIRE, { ...plan, addresses: cluster.addresses }, BACKLOG, loadedTimes), options);

/** Runs `measure` with a worker and a sender that does not send yet. */
function withPair(plan: Partial<JobPlan>, measure: (pair: JobPair, measured: MeasuredCluster) => Promise<Figures>): Promise<Figures> {
  return withQueue(async (measured) => {
    const { addresses } = measured.cluster;
    await using worker = await JobProcess.start(QUIRE, { ...plan, addresses, role: "worker" });
    await using sender = await JobProcess.start(QUIRE, { ...plan, addresses, role: "sender" });
    return await measure({ worker, sender }, measured);
  });
}

/** Returns the latencies of jobs at a fixed rate. The sender goes on afterwards. */
async function atFixedRate({ worker, sender }: JobPair, rate: number, { warmUpMs, durationMs }: Times): Promise<readonly number[]> {
  sender.pace(rate);
  await sleep(warmUpMs);
  await worker.reset();
  await sleep(durationMs);
  return (await worker.counts()).latenciesMs ?? [];
}

/** Measures the peak, lets the worker finish the backlog, and then sends at half of that peak. */
async function halfOfPeak(pair: JobPair, { warmUpMs, durationMs }: Times): Promise<{ readonly rate: number; readonly latenciesMs: readonly number[] }> {
  await atFullSpeed(pair, BACKLOG, warmUpMs);
  const rate = (await atFullSpeed(pair, BACKLOG, durationMs)) / 2;
  const { jobs } = await pair.worker.counts();
  pair.sender.allow(jobs + BACKLOG);
  while ((await pair.worker.counts()).jobs < jobs + BACKLOG) await sleep(50);
  return { rate, latenciesMs: await atFixedRate(pair, rate, { warmUpMs, durationMs }) };
}

/** The peak and its half take turns, because the speed of a shared machine can halve within a minute. The quantiles are those of all turns together. */
async function halfRateInTurns(pair: JobPair): Promise<Figures> {
  const turnTimes = { warmUpMs: 1_000 * share, durationMs: 4_000 * share };
  await halfOfPeak(pair, { ...turnTimes, warmUpMs: loadedTimes.warmUpMs / 2 });
  const turns = [];
  while (turns.length < HALF_RATE_TURNS) turns.push(await halfOfPeak(pair, turnTimes));
  const latenciesMs = turns.flatMap((turn) => turn.latenciesMs);
  return { rate: turns.reduce((sum, { rate }) => sum + rate, 0) / turns.length, p50: quantile(latenciesMs, 0.5), p99: quantile(latenciesMs, 0.99) };
}

/** Returns the p99 of plain records at a fixed rate, from the time at which each was due to a reader. */
async function recordsP99(rate: number): Promise<number> {
  const flags = { cluster: 3, "record-bytes": JOB_BYTES, rate, "warm-up": `${loadedTimes.warmUpMs}ms`, duration: `${2 * times.durationMs}ms` };
  const args = Object.entries(flags).flatMap(([flag, value]) => [`--${flag}`, String(value)]);
  const { stdout } = await promisify(execFile)(process.execPath, [COMMAND_LINE, "bench", "latency", ...args, "--json"]);
  return measuredPhase({ bench: JSON.parse(stdout) as BenchResult })?.endToEndMs?.p99 ?? Number.NaN;
}

/** Jobs and plain records take turns in the same cluster. */
async function oneAtATime({ quire }: MeasuredCluster): Promise<Figures> {
  const [jobs, records] = [quire.topic("jobs", { serializer: bytes }), quire.topic("records", { serializer: bytes })];
  await records.create({ partitions: 6 });
  let arrived = (): void => {};
  await jobs.work("workers", () => arrived());
  const reader = records.read({ from: "earliest" });
  const read = async (): Promise<void> => {
    for await (const _ of reader) arrived();
  };
  const reading = read();
  const latencies = [jobs, records].map((): number[] => []);
  const warmMs = nowMs() + times.warmUpMs;
  for (let turn = 0; nowMs() < warmMs + 2 * times.durationMs; turn++) {
    for (const endMs = nowMs() + 500; nowMs() < endMs; ) {
      const sentMs = nowMs();
      const arrival = new Promise<number>((resolve) => {
        arrived = () => resolve(nowMs() - sentMs);
      });
      const [tookMs] = await Promise.all([arrival, (turn % 2 === 0 ? jobs : records).send(Buffer.alloc(JOB_BYTES))]);
      if (sentMs > warmMs) latencies[turn % 2]?.push(tookMs);
    }
  }
  await reader.close();
  await reading;
  const [[p50 = 0, p99 = 0] = [], [plainP50, plainP99] = []] = latencies.map((values) => [quantile(values, 0.5), quantile(values, 0.99)]);
  return { p50, p99, timesP50: ratio(p50, plainP50), timesP99: ratio(p99, plainP99) };
}

async function workerKilled({ cluster, quire }: MeasuredCluster): Promise<Figures> {
  const [jobs, leaseMs] = [50, 2_000];
  const topic = quire.topic("jobs", { serializer: bytes });
  const doomed = await JobProcess.start(QUIRE, { role: "worker", addresses: cluster.addresses, keeps: "all", leaseMs });
  await Promise.all(Array.from({ length: jobs }, (_, job) => topic.send(Buffer.alloc(JOB_BYTES), { partition: job % 6 })));
  while ((await doomed.counts()).jobs < jobs) await sleep(20);
  const runs: number[] = [];
  await topic.work("workers", () => runs.push(nowMs()), { concurrency: jobs });
  // The kill comes at any time between two renewals.
  await sleep(Math.random() * leaseMs);
  const killedMs = nowMs();
  await doomed[Symbol.asyncDispose]();
  while (runs.length < jobs) await sleep(20);
  return { beyondLease: Math.max(...runs) - killedMs - leaseMs };
}

async function delayedBacklog(duePerMs: number): Promise<Figures> {
  const latenciesMs = await withQueue(({ quire }) => randomDelays(quire, { count: Math.round(1_000_000 * share), duePerMs, measuredMs: 50_000 * share }));
  return { p50: quantile(latenciesMs, 0.5), p99: quantile(latenciesMs, 0.99), onTime: latenciesMs.filter((ms) => ms <= 50).length / latenciesMs.length };
}

const ROWS: Readonly<Record<string, () => Promise<Figures>>> = {
  async jobs() {
    const [rate, bullmq, rabbitmq] = [await quireRate({}), await bullmqRate(loadedTimes), await rabbitmqRate(loadedTimes)];
    return { rate, bullmq, rabbitmq, timesBullmq: ratio(rate, bullmq), timesRabbitmq: ratio(rate, rabbitmq) };
  },
  "jobs-one-at-a-time": () => withQueue(oneAtATime),
  async "jobs-half-rate"() {
    const jobs = await withPair({}, halfRateInTurns);
    const plainP99 = await recordsP99(Math.round(jobs["rate"] ?? Number.NaN));
    return { ...jobs, plainP99, timesP99: ratio(jobs["p99"] ?? Number.NaN, plainP99) };
  },
  "jobs-million": () => measureMillion(1_000_000 * share),
  "jobs-delayed": () =>
    withPair({ delayMs: [1_000, 3_000] }, async (pair, { cluster }) => {
      const steady = await atFixedRate(pair, 2_000, { ...loadedTimes, durationMs: times.durationMs + 3_000 });
      cluster.broker(1).signal("SIGKILL");
      await sleep(6_000);
      const { latenciesMs = [], repeats } = await pair.worker.counts();
      return { p99: quantile(steady, 0.99), failoverMax: quantile(latenciesMs, 1), failoverRepeats: repeats };
    }),
  async "jobs-ordered"() {
    const plan = { keys: 10_000, workers: 1_000, concurrency: 10 };
    const [rate, unordered] = [await quireRate(plan, { order: "key" }), await quireRate(plan)];
    return { rate, unordered, share: rate / unordered };
  },
  "jobs-delayed-million": () => delayedBacklog(2),
  "jobs-delayed-backlog": () => delayedBacklog(20),
  async "jobs-ordered-backlog"() {
    const rateOf = (keys: "in turns" | "in runs") => withQueue(({ quire }) => orderedRate(quire, 300_000 * share, keys), { order: "key" });
    const [rate, inTurns] = [await rateOf("in runs"), await rateOf("in turns")];
    return { rate, inTurns, share: rate / inTurns };
  },
  "jobs-worker-killed": () => withQueue(workerKilled),
};

const measure = Object.hasOwn(ROWS, name) ? ROWS[name] : undefined;
if (measure === undefined) throw new Error(`there is no row ${name}; use ${Object.keys(ROWS).join(", ")}`);
const before = conditions(tmpdir());
process.stdout.write(`${JSON.stringify({ conditions: before, figures: await measure() })}\n`);
