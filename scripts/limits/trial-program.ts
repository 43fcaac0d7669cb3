/** The process of one cluster with its trials. Everything that it starts ends with it. */
import { setTimeout as sleep } from "node:timers/promises";
import { untilComplete } from "../../src/cli/status/until-complete.js";
import { notifyParent, serveParent } from "../../src/tools/bench/workers/worker-process.js";
import { buildIn, ROOT } from "../bench/builds.js";
import { type Cluster, startCluster } from "../bench/cluster.js";
import { folderSize, readHoldings } from "../bench/holdings.js";
import type { Figures } from "../bench/scenario.js";
import type { Population } from "./trial.js";
import { TRIALS } from "./trials.js";

/** Lets the probes see the pause of their own collection before the next step begins. */
const PAUSE_MS = 100;

export interface TrialCalls {
  /** Runs the trials together, each with its number of objects. The figures are those of one object. */
  run(counts: ReadonlyMap<string, number>): Promise<Figures>;
  exit(): never;
}

/** Measures a step. Each figure is that of the broker with the highest. */
async function measure(cluster: Cluster, work: () => Promise<unknown>) {
  await sleep(PAUSE_MS);
  await cluster.probes.startPhase();
  const startMs = performance.now();
  await work();
  const seconds = (performance.now() - startMs) / 1_000;
  const brokers = [...(await readHoldings(cluster.probes)).values()];
  const highest = (field: "cpuSeconds" | "loopDelayMsMax" | "liveHeapBytes" | "liveBufferBytes" | "peakBytes") =>
    Math.max(...brokers.map((figures) => figures[field]));
  return {
    seconds,
    cpuSeconds: highest("cpuSeconds"),
    pauseMs: highest("loopDelayMsMax"),
    liveBytes: highest("liveHeapBytes") + highest("liveBufferBytes"),
    peakBytes: highest("peakBytes"),
    diskBytes: (await folderSize(cluster.dataFolder(1))).bytes,
  };
}

async function run(counts: ReadonlyMap<string, number>): Promise<Figures> {
  const trials = [...TRIALS].filter(([name]) => counts.has(name));
  const cluster = await startCluster(
    { build: buildIn(ROOT), fsync: true },
    {
      withHoldings: true,
      listenerPortBases: { kafka: "free", amqp: "free", mqtt: "free", rocketmq: "free" },
      flags: [...new Set(trials.flatMap(([, { flags = [] }]) => flags))],
    },
  );
  const { local, quire } = cluster;
  let step = "start";
  const populations = trials.map(([name, trial]) => ({ name, ...trial.populate(cluster, counts.get(name) ?? 0) }));
  const forAll = async (act: (population: Population) => Promise<unknown>): Promise<void> => {
    for (const { name, ...population } of populations) {
      notifyParent(`${step} of ${name}`);
      await act(population);
    }
  };
  const complete = () => untilComplete(quire, { brokers: local.brokers.length });
  let killed = 0;
  const steps = {
    create: () => forAll(({ create }) => create()).then(complete),
    use: () => forAll(({ use }) => use(0)),
    async restart() {
      killed = (await Promise.all(local.brokers.map((broker) => broker.stop()))).filter((isClean) => !isClean).length;
      await Promise.all(local.brokers.map((broker) => broker.start()));
      await complete();
    },
    "use again": () => forAll(({ use }) => use(1)),
  };
  const objects = [...counts.values()].reduce((sum, count) => sum + count, 0);
  const empty = await measure(cluster, async () => {});
  const figures: Record<string, number> = {};
  for (const [name, work] of Object.entries(steps)) {
    step = name;
    notifyParent(step);
    const usage = await measure(cluster, work);
    Object.assign(figures, {
      [`${step}: s`]: usage.seconds,
      [`${step}: CPU per object, µs`]: (1e6 * usage.cpuSeconds) / objects,
      [`${step}: longest pause, ms`]: usage.pauseMs,
    });
    if (!step.startsWith("use")) continue;
    Object.assign(figures, {
      [`${step}: memory per object, B`]: (usage.liveBytes - empty.liveBytes) / objects,
      [`${step}: disk per object, B`]: (usage.diskBytes - empty.diskBytes) / objects,
      [`${step}: peak memory, MB`]: usage.peakBytes / 1e6,
    });
  }
  return { ...figures, "brokers killed for a slow stop": killed };
}

// The brokers are killed on "exit", which a signal alone does not cause.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(1));

serveParent<TrialCalls>({ run, exit: () => process.exit(0) });
