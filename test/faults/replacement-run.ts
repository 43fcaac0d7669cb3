/**
 * The program of the run in which a cluster of three becomes a cluster of three other brokers through the command line,
 * while clients write and read. `run-faults.ts` starts it in namespaces of its own, like `namespaced-run.ts`.
 */
import { ExitCode } from "../../src/cli/command-line/exit-codes.ts";
import { untilClusterComplete } from "../../src/cli/status/until-complete.ts";
import type { Quire, Topic } from "../../src/client/index.ts";
import { runQuire } from "../support/run-quire.ts";
import { until } from "../support/until.ts";
import { ContinuousReader } from "./continuous-reader.ts";
import { FaultCluster } from "./fault-cluster.ts";
import { connectClients, Load } from "./fault-load.ts";
import { tryDisks } from "./loop-disk.ts";
import { type ReadRecord, readRecord } from "./read-record.ts";
import { REPLACEMENT, type RunOptions } from "./run-options.ts";

const TOPIC = "replaced";
const PARTITIONS = 5;
const STEP_MS_MAX = 60_000;
const RECORDS_BETWEEN_STEPS = 200;
/** 10 MB, which take 100 seconds to move with the throttle. */
const BALLAST_RECORDS = 100;
const BALLAST_VALUE = "x".repeat(100_000);
/** Takes five seconds to move with the throttle. */
const MISSING_BYTES_MIN = 500_000;
const PRINTED_PROBLEMS_MAX = 20;

const startMs = performance.now();
const print = (text: string): void =>
  console.error(`[${((performance.now() - startMs) / 1000).toFixed(1).padStart(6)} s] ${text}`);

/**
 * Replaces a founder that runs, one during whose replacement the controller dies, and one that is dead. During the last
 * replacement, the successor dies, and then a broker from which it copies. The clients know only the founders'
 * addresses.
 */
async function replaceAll(cluster: FaultCluster, quire: Quire, load: Load, timeoutMs: number): Promise<void> {
  const command = async (...words: readonly (string | number)[]): Promise<void> => {
    print(`quire ${words.join(" ")}`);
    const running = cluster.nodeIds.map((nodeId) => cluster.broker(nodeId)).filter(({ isRunning }) => isRunning);
    const { code, stderr } = await runQuire(
      [...words.map(String), "--brokers", running.map(({ address }) => address).join(",")],
      { timeoutMs },
    );
    if (code !== 0) throw new Error(`quire ${words.join(" ")} ended with ${code}: ${stderr}`);
  };
  const moreRecords = async (): Promise<void> => {
    const goal = load.ledger.acknowledgedCount + RECORDS_BETWEEN_STEPS;
    await until(() => load.ledger.acknowledgedCount >= goal, "records are acknowledged");
  };
  /** Waits until a move has copied further bytes and is far from its end. Returns the leader from which it copies. */
  const sourceOfCopy = async (): Promise<number> => {
    const firstCopied = new Map<string, number>();
    let source = 0;
    const isCopying = async (): Promise<boolean> => {
      for (const { topic, partition, phase, totalBytes, missingBytes = 0 } of (await quire.admin.moves()).moves) {
        if (phase !== "copying" || totalBytes === undefined || missingBytes < MISSING_BYTES_MIN) continue;
        const [key, copied] = [`${topic}/${partition}`, totalBytes - missingBytes];
        if (copied > (firstCopied.get(key) ?? copied))
          source = (await quire.topic(topic).describe()).partitionStates[partition]?.leader ?? 0;
        else firstCopied.set(key, copied);
      }
      return source > 0;
    };
    await until(isCopying, "the successor copies");
    return source;
  };
  await Promise.all([cluster.start([4, 5]), moreRecords()]);
  await command("broker", "replace", 1, 4, "--yes");
  await cluster.broker(1).gone();

  // With the ballast, the throttle keeps a move running until the kill.
  await command("broker", "replace", 2, 5, "--yes", "--no-wait", "--throttle", "100kB/s");
  await until(
    async () => (await quire.admin.moves()).moves.some(({ phase }) => phase === "copying"),
    "replicas are being copied",
  );
  const victim = (await quire.cluster()).controllerNodeId || 3;
  print(`killing broker ${victim}, the controller`);
  await cluster.kill([victim]);
  await moreRecords();
  await Promise.all([cluster.start([victim]), command("move", "throttle", 0)]);
  await command("broker", "remove", 2);
  await cluster.broker(2).gone();

  await command("cluster", "status", "--wait");
  print("killing broker 3, the last founder, for good");
  await cluster.kill([3]);
  await cluster.start([6]);
  await command("broker", "replace", 3, 6, "--yes", "--no-wait", "--throttle", "100kB/s");
  await sourceOfCopy();
  print("killing broker 6, the successor");
  await cluster.kill([6]);
  await moreRecords();
  await cluster.start([6]);
  const source = await sourceOfCopy();
  print(`killing broker ${source}, from which the successor copies`);
  // With broker 3 lost, the partitions have no quorum until the source is back.
  await cluster.kill([source]);
  await cluster.start([source]);
  await moreRecords();
  await command("move", "throttle", 0);
  await command("broker", "replace", 3, 6, "--yes");
  await command("cluster", "status", "--wait");
  await moreRecords();
}

/** Compares the topic with the ledger, and with what the readers have received meanwhile. */
async function checkRecords(load: Load, readers: readonly ContinuousReader[], patience: number): Promise<string[]> {
  const read = Array.from({ length: PARTITIONS }, (): ReadRecord[] => []);
  for await (const record of load.topic.read({ from: "earliest", to: "latest" }))
    read[record.partition]?.push(readRecord(record));
  const problems =
    load.ledger.refusedCount > 0
      ? [`${load.ledger.refusedCount} sends were refused: ${load.ledger.refusals.join(", ")}`]
      : [];
  for (const [partition, records] of read.entries()) {
    problems.push(...load.ledger.check(partition, records, load.ledger.acknowledgedCount).differences);
    for (const reader of readers) problems.push(...(await reader.check(partition, records, patience)));
  }
  return problems;
}

function groupMemberOf(topic: Topic<Uint8Array>, patience: number): ContinuousReader {
  const stop = new AbortController();
  const records = topic.consumeEach("ledger", {
    from: "earliest",
    sessionTimeoutMs: 10_000 * patience,
    signal: stop.signal,
  });
  return ContinuousReader.from(records, PARTITIONS, async () => stop.abort());
}

/** Returns the problems. */
async function main({ folder, patience }: RunOptions): Promise<string[]> {
  const disks = await tryDisks(folder);
  if (typeof disks === "string") {
    console.log(`skipped: ${REPLACEMENT} (this machine mounts no ext4 from a file: ${disks})`);
    return [];
  }
  print(`${REPLACEMENT} …`);
  const timeoutMs = STEP_MS_MAX * patience;
  const cluster = await FaultCluster.create({ folder, brokers: 3, spares: 3, powerCutter: undefined });
  const founders = cluster.addresses.slice(0, 3);
  await untilClusterComplete(founders, { brokers: 3, timeoutMs });
  const clients = await connectClients(founders);
  const quire = clients.once;
  await quire.topic(TOPIC).create({ partitions: PARTITIONS, replicas: 3 });
  const ballast = quire.topic<string>("ballast");
  await ballast.create({ replicas: 3 });
  await ballast.sendAll(Array.from({ length: BALLAST_RECORDS }, () => BALLAST_VALUE));
  const load = new Load(clients, TOPIC, PARTITIONS);
  const readers = [ContinuousReader.of(load.topic, PARTITIONS), groupMemberOf(load.topic, patience)];
  await load.slowerDuring(patience, () => replaceAll(cluster, quire, load, timeoutMs));
  await load.stop();

  // Leaders serve the reads, so this checks the copies that were interrupted.
  await Promise.all([
    ballast.transferLeader(0, 6),
    ...Array.from({ length: PARTITIONS }, (_, partition) => load.topic.transferLeader(partition, 6)),
  ]);
  const problems = await checkRecords(load, readers, patience);
  let intact = 0;
  for await (const { value } of ballast.read({ from: "earliest", to: "latest" })) if (value === BALLAST_VALUE) intact++;
  if (intact !== BALLAST_RECORDS)
    problems.push(`the ballast has ${intact} intact records instead of ${BALLAST_RECORDS}`);
  const brokers = (await quire.cluster()).brokers.map(({ nodeId }) => nodeId).join(", ");
  if (brokers !== "4, 5, 6") problems.push(`the cluster has the brokers ${brokers}`);
  const ends = cluster.deaths.map(({ nodeId, how }) => `${nodeId}: ${how}`).join(", ");
  if (ends !== "1: exit code 0, 2: exit code 0")
    problems.push(`brokers 1 and 2 must end cleanly by themselves, and no other; the ends were ${ends}`);
  if (problems.length === 0)
    console.log(
      `success: ${REPLACEMENT}, with ${load.ledger.acknowledgedCount.toLocaleString("en")} acknowledged records`,
    );
  return problems;
}

const interrupt = (): void => process.exit(ExitCode.interrupted);
process.once("message", interrupt).once("disconnect", interrupt);
const problems = await main(JSON.parse(process.argv[2] ?? "{}") as RunOptions).catch((error: unknown) => [
  String(error),
]);
for (const problem of problems.slice(0, PRINTED_PROBLEMS_MAX)) console.log(`FAILED: ${REPLACEMENT}: ${problem}`);
// This is the first process of its namespace, so its end kills all other processes in it.
process.exit(problems.length === 0 ? 0 : 1);
