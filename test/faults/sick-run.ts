/**
 * The run "sick broker": records flow through all five protocols while one broker after the other gets a fault that it
 * survives. `run-faults.ts` starts it in namespaces of its own.
 */
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, type Quire } from "quiremq";
import { sumOf } from "../../src/base/algorithms/sum-of.ts";
import { ExitCode } from "../../src/cli/command-line/exit-codes.ts";
import { table } from "../../src/cli/output/print.ts";
import { untilComplete } from "../../src/cli/status/until-complete.ts";
import { SeededRandom } from "../core/consensus/seeded-random.ts";
import { compareDisks } from "./compare-disks.ts";
import type { Fault } from "./fault.ts";
import { FaultCluster } from "./fault-cluster.ts";
import { tryDisks } from "./loop-disk.ts";
import { possibleFaults } from "./possible-faults.ts";
import { ProtocolLoad } from "./protocol-load.ts";
import { type RunOptions, SICK_BROKER } from "./run-options.ts";

/** Every broker has a replica of every partition, so every fault concerns all of them. */
const BROKERS = 3;
/** A run with all faults continues until the ledgers have this many records, divided by the patience. */
const RECORDS_MIN = 50_000;
/** Within this time, every protocol serves again: from the start of a fault that leaves a quorum, or from its end. */
const SERVED_MS = 12_000;
const GIVE_UP_MS = 90_000;
const POLL_MS = 200;
const PRINTED_PROBLEMS_MAX = 30;

interface SickTrial {
  readonly fault: string;
  readonly victim: number;
  /** The number of partitions that the broker led before the fault. */
  readonly led: number;
  /** The longest time that a sender has needed for one record, by flow. */
  readonly pausesMs: ReadonlyMap<string, number>;
  /** The longest wait until all senders were served: after the fault, and during it if it leaves a quorum. */
  readonly servedAfterMs: number;
  /** The time from the end of the fault until the cluster was complete and all brokers were ready. */
  readonly backAfterMs: number;
}

const options = JSON.parse(process.argv[2] ?? "{}") as RunOptions;
const trials: SickTrial[] = [];
const problems: string[] = [];
const startMs = performance.now();

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;
const count = (value: number): string => value.toLocaleString("en");
const print = (text: string): void => console.error(`[${seconds(performance.now() - startMs).padStart(8)}] ${text}`);
const isLate = ({ servedAfterMs }: SickTrial): boolean => servedAfterMs > SERVED_MS * options.patience;

function onProblem(problem: string): void {
  if (problems.push(problem) <= PRINTED_PROBLEMS_MAX) print(`PROBLEM: ${problem}`);
}

/** Failed calls are expected. They are kept because they explain long pauses. */
const onError = (error: string): void =>
  appendFileSync(join(options.folder, "clients.log"), `${new Date().toISOString()} ${error}\n`);

async function main(): Promise<void> {
  const disks = await tryDisks(options.folder);
  if (typeof disks === "string") return console.log(`skipped: ${SICK_BROKER} (no ext4 from a file: ${disks})`);
  const { powerCutter } = disks;
  const only = options.only.slice(SICK_BROKER.length).replace(/^:\s*/, "");
  const faults = (await possibleFaults({ only, brokers: BROKERS }, powerCutter)).filter(({ isSickness }) => isSickness);
  if (faults.length === 0) throw new Error(`no fault of a sick broker has "${only}" in its name`);

  print(`starting ${BROKERS} brokers with all protocols; their logs: ${join(options.folder, "broker-*.log")}`);
  const cluster = await FaultCluster.create({
    folder: options.folder,
    brokers: BROKERS,
    powerCutter,
    hasProtocols: true,
  });
  const admin = await connect({ brokers: cluster.addresses, connectTimeoutMs: GIVE_UP_MS });
  await untilWell(cluster, admin);
  const load = new ProtocolLoad({ cluster, admin, patience: options.patience, onError, onProblem });
  await load.untilServed();

  const random = new SeededRandom(options.seed);
  for (const [at, fault] of faults.entries()) {
    const victim = 1 + ((options.seed + at) % BROKERS);
    print(`${fault.name}, at broker ${victim} …`);
    const trial = await tryFault({ fault, cluster, victim, random, admin, load });
    trials.push(trial);
    const longestMs = Math.max(...trial.pausesMs.values());
    print(
      `  longest pause ${seconds(longestMs)}, back after ${seconds(trial.backAfterMs)}, ${count(load.acknowledged)} records`,
    );
    for (const { nodeId, how } of cluster.deaths.splice(0)) onProblem(`broker ${nodeId} has ended with ${how}`);
    if (problems.length > 0 && options.stopAtFailure) break;
  }
  while (only === "" && problems.length === 0 && load.acknowledged < RECORDS_MIN / options.patience)
    await load.untilServed();

  print("reading all records again");
  await load.stop();
  console.log(`\n${tableOfFlows(load)}\n\n${count(load.acknowledged)} acknowledged records; seed ${options.seed}`);
  await admin.close();
  await compareAllDisks(cluster);
}

interface TrialOptions {
  readonly fault: Fault;
  readonly cluster: FaultCluster;
  readonly victim: number;
  readonly random: SeededRandom;
  readonly admin: Quire;
  readonly load: ProtocolLoad;
}

/** Injects a fault, ends it, and waits for the cluster to recover. @throws Error if it does not */
async function tryFault({ fault, cluster, victim, random, admin, load }: TrialOptions): Promise<SickTrial> {
  const led = await untilLeading(admin, victim);
  await load.untilServed();
  load.takePauses();
  const heal = await fault.start({ cluster, victim, random });
  // A fault may take a moment to have an effect, so the senders must also be served at its end.
  let servedAfterMs = 0;
  const begunMs = performance.now();
  if (fault.servedMs === undefined) await sleep(fault.lastsMs);
  else
    while (performance.now() < begunMs + fault.lastsMs)
      servedAfterMs = Math.max(servedAfterMs, await load.untilServed());
  const healMs = performance.now();
  const healed = heal();
  // Without a quorum, nothing can be served until the missing broker has started.
  const served = fault.servedMs === undefined ? healed.then(() => load.untilServed()) : load.untilServed();
  const [servedAfterEndMs] = await Promise.all([served, healed.then(() => untilWell(cluster, admin))]);
  const backAfterMs = performance.now() - healMs;
  await load.untilServed();
  servedAfterMs = Math.max(servedAfterMs, servedAfterEndMs);
  return { fault: fault.name, victim, led, pausesMs: load.takePauses(), servedAfterMs, backAfterMs };
}

/** Returns the number of partitions that a broker leads, once it leads any. Otherwise a fault proves little. */
async function untilLeading(admin: Quire, nodeId: number): Promise<number> {
  for (const endMs = performance.now() + GIVE_UP_MS; performance.now() < endMs; await sleep(POLL_MS)) {
    const partitions = await Promise.all((await admin.topics()).map(({ name }) => admin.topic(name).partitions()));
    const led = partitions.flat().filter(({ leader }) => leader === nodeId).length;
    if (led > 0) return led;
  }
  throw new Error(`broker ${nodeId} has led no partition for ${seconds(GIVE_UP_MS)}`);
}

async function untilWell(cluster: FaultCluster, admin: Quire): Promise<void> {
  await untilComplete(admin, { brokers: BROKERS, timeoutMs: GIVE_UP_MS });
  await Promise.all(cluster.nodeIds.map((nodeId) => cluster.untilReady(nodeId)));
}

async function compareAllDisks(cluster: FaultCluster): Promise<void> {
  const { nodeIds } = cluster;
  const areStopped = await Promise.all(nodeIds.map((nodeId) => cluster.broker(nodeId).stop()));
  if (!areStopped.every(Boolean)) onProblem("a broker did not stop gracefully");
  const compared = await compareDisks(new Map(nodeIds.map((nodeId) => [nodeId, cluster.dataFolder(nodeId)])));
  print(`disks compared: ${compared.replicaSets} replica sets, ${count(compared.entries)} entries`);
  for (const difference of compared.differences) onProblem(difference);
}

const tableOfFlows = (load: ProtocolLoad): string =>
  table(
    ["FLOW", "ACKNOWLEDGED", "DELIVERED AGAIN", "FAILED CALLS"],
    [...load.tallies].map(([flow, tallies]) => [
      flow,
      ...(["acknowledged", "repeated", "errors"] as const).map((name) => count(sumOf(tallies, (tally) => tally[name]))),
    ]),
  );

function tableOfTrials(): string {
  const flows = [...(trials[0]?.pausesMs.keys() ?? [])];
  return table(
    ["LONGEST PAUSE OF A SENDER", "BROKER", "LED", ...flows.map((flow) => flow.toUpperCase()), "BACK AFTER", ""],
    trials.map((trial) => [
      trial.fault,
      trial.victim,
      trial.led,
      ...[...trial.pausesMs.values(), trial.backAfterMs].map(seconds),
      isLate(trial) ? "LATE" : "ok",
    ]),
  );
}

/** This is the first process of its namespace, so its end kills all other processes in it. */
function finish(outcome: string, code: number): void {
  process.stdout.write(`${trials.length > 0 ? `\n${tableOfTrials()}\n\n` : ""}${outcome}\n`, () => process.exit(code));
}

const interrupt = (): void => finish("interrupted", ExitCode.interrupted);
process.once("message", interrupt).once("disconnect", interrupt);
// The outside clients leave some rejections unhandled when their broker stops. The ledgers notice any harm.
process.on("unhandledRejection", (reason) => onError(`unhandled rejection: ${reason}`));
process.on("uncaughtException", (error) => onProblem(`uncaught exception: ${error.stack}`));

await main().catch((thrown: unknown) => onProblem(thrown instanceof Error ? thrown.message : String(thrown)));
const late = trials.filter(isLate).length;
if (problems.length === 0 && late === 0)
  finish(`success after ${trials.length} faults: no acknowledged record is missing, changed or out of order`, 0);
else finish(`FAILED: ${problems.length} problems, and ${late} of ${trials.length} faults took too long`, 1);
