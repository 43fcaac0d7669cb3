/** The process of one cluster with its trials. Everything that it starts ends with it. */
import { setTimeout as sleep } from "node:timers/promises";
import { sumOf } from "../../src/base/algorithms/sum-of.ts";
import { untilComplete } from "../../src/cli/status/until-complete.ts";
import { notifyParent, serveParent } from "../../src/tools/bench/workers/worker-process.ts";
import { buildIn, ROOT } from "../bench/builds.ts";
import { type Cluster, startCluster } from "../bench/cluster.ts";
import { folderSize, readHoldings } from "../bench/holdings.ts";
import type { Costs } from "./costs.ts";
import { goPastLimit } from "./refusal.ts";
import { TRIALS } from "./trials.ts";

/** Lets the probes see the pause of their own collection before the next step begins. */
const PAUSE_MS = 100;

export interface TrialCalls {
  /** Runs the trials together, each with its number of objects. */
  run(counts: ReadonlyMap<string, number>, brokers: number): Promise<ClusterCosts>;
  exit(): never;
}

export interface ClusterCosts {
  readonly byTrial: ReadonlyMap<string, Costs>;
  /** The costs that cannot be divided among the trials, such as the restart. */
  readonly shared: Costs;
}

const noCosts = (objects: number): Costs => ({ objects, cpuSeconds: {}, memoryBytes: {}, diskBytes: {}, others: {} });

/** Measures a step. Amounts are sums over the brokers, because leaders differ from run to run. */
async function measure(cluster: Cluster, work: () => Promise<unknown>) {
  await sleep(PAUSE_MS);
  await cluster.probes.startPhase();
  const startMs = performance.now();
  await work();
  const seconds = (performance.now() - startMs) / 1_000;
  const brokers = [...(await readHoldings(cluster.probes)).values()];
  return {
    seconds,
    cpuSeconds: sumOf(brokers, ({ cpuSeconds }) => cpuSeconds),
    liveBytes: sumOf(brokers, (broker) => broker.liveHeapBytes + broker.liveBufferBytes - broker.codeBytes),
    pauseMs: Math.max(...brokers.map(({ loopDelayMsMax }) => loopDelayMsMax)),
    peakBytes: Math.max(...brokers.map(({ peakBytes }) => peakBytes)),
  };
}

async function diskBytesOf({ local, dataFolder }: Cluster): Promise<number> {
  const sizes = await Promise.all(local.brokers.map((_, at) => folderSize(dataFolder(at + 1))));
  return sumOf(sizes, ({ bytes }) => bytes);
}

async function run(counts: ReadonlyMap<string, number>, brokersMin: number): Promise<ClusterCosts> {
  const trials = [...TRIALS].filter(([name]) => counts.has(name));
  const brokers = Math.max(
    brokersMin,
    ...trials.map(([name, trial]) => (trial.countsBrokers && counts.get(name)) ?? 0),
  );
  const cluster = await startCluster(
    { build: buildIn(ROOT), fsync: true },
    {
      brokers,
      withHoldings: true,
      listenerPortBases: { kafka: "free", amqp: "free", mqtt: "free", rocketmq: "free" },
      flags: [...new Set(trials.flatMap(([, { flags = [] }]) => flags))],
    },
  );
  const { local, quire } = cluster;
  const populations = trials.map(([name, trial]) => {
    const count = counts.get(name) ?? 0;
    return { name, trial, costs: noCosts(count), ...trial.populate(cluster, count) };
  });
  const shared = noCosts(sumOf([...counts.values()], (count) => count));
  const complete = () => untilComplete(quire, { brokers });
  await complete();
  const [empty, emptyDiskBytes] = [await measure(cluster, async () => {}), await diskBytesOf(cluster)];
  let last = empty;
  /** Returns the memory that the step has added. */
  const runStep = async (step: string, name: string, costs: Costs, work: () => Promise<unknown>): Promise<number> => {
    notifyParent(`${step} of ${name}`);
    const before = last;
    last = await measure(cluster, work);
    costs.cpuSeconds[step] = last.cpuSeconds;
    costs.others[`${step}: s`] = last.seconds;
    costs.others[`${step}: longest pause, ms`] = last.pauseMs;
    return last.liveBytes - before.liveBytes;
  };
  const noteHoldings = async (step: string): Promise<void> => {
    shared.memoryBytes[step] = last.liveBytes - empty.liveBytes;
    shared.diskBytes[step] = (await diskBytesOf(cluster)) - emptyDiskBytes;
    shared.others[`${step}: peak memory of a broker, MB`] = last.peakBytes / 1e6;
  };

  for (const { name, costs, create, use } of populations) {
    const created = await runStep("create", name, costs, () => create().then(complete));
    costs.memoryBytes["use"] = created + (await runStep("use", name, costs, () => use(0)));
  }
  await noteHoldings("use");
  await runStep("restart", "the cluster", shared, async () => {
    const stops = await Promise.all(local.brokers.map((broker) => broker.stop()));
    shared.others["brokers killed for a slow stop"] = stops.filter((isClean) => !isClean).length;
    await Promise.all(local.brokers.map((broker) => broker.start()));
    await complete();
  });
  for (const { name, costs, use } of populations) await runStep("use again", name, costs, () => use(1));
  await noteHoldings("use again");
  for (const population of populations) {
    const { name, trial, costs } = population;
    notifyParent(`a further object of ${name}`);
    costs.refusal = await goPastLimit(trial, population, costs.objects);
  }
  return { byTrial: new Map(populations.map(({ name, costs }) => [name, costs])), shared };
}

// The brokers are killed on "exit", which a signal alone does not cause.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(1));

serveParent<TrialCalls>({ run, exit: () => process.exit(0) });
