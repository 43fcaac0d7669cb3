/**
 * The run against one S3 server. `run-tiers.ts` starts it as the first process of new namespaces, so its end removes
 * all processes and mounts.
 */
import { appendFileSync, mkdirSync, readdirSync, rmSync, statfsSync } from "node:fs";
import { join } from "node:path";
import { bytes, connect } from "quiremq";
import { MIB } from "../../src/base/limits.ts";
import { untilComplete } from "../../src/cli/status/until-complete.ts";
import type { BrokerProcess } from "../../src/tools/local-cluster/broker-process.ts";
import { LocalCluster } from "../../src/tools/local-cluster/local-cluster.ts";
import { runTool } from "../faults/run-tool.ts";
import { S3Server, type S3ServerName } from "../support/s3-server.ts";
import { until, WAIT_MS_MAX } from "../support/until.ts";
import { withoutCloud } from "../support/without-cloud.ts";
import { Ledger, PARTITIONS } from "./ledger.ts";

export interface LedgerRun {
  readonly server: S3ServerName;
  readonly folder: string;
  readonly diskBytes: number;
}

const NODE_IDS = [1, 2, 3];
const TIMES_THE_DISK = 20;
const RESERVE_BYTES = 5 * MIB;
/** Small enough that each partition gets pages, and no smaller, because most of the CPU time is spent per object. */
const SEGMENT_BYTES = 3 * MIB;

const { server, folder, diskBytes } = JSON.parse(process.argv[2] ?? "{}") as LedgerRun;
const diskOf = (nodeId: number): string => join(folder, `broker-${nodeId}`);
const log = (line: string): void => appendFileSync(join(folder, "brokers.log"), `${line}\n`);

function print(text: string): void {
  console.log(`[${process.uptime().toFixed(1).padStart(6)} s] ${server}: ${text}`);
  log(`== ${text}`);
}

function freeBytesOf(nodeId: number): number {
  const { bavail, bsize } = statfsSync(diskOf(nodeId));
  return bavail * bsize;
}

async function startBrokers(fail: (error: Error) => void): Promise<LocalCluster> {
  for (const disk of NODE_IDS.map(diskOf)) {
    mkdirSync(disk);
    await runTool("mount", ["-t", "tmpfs", "-o", `size=${diskBytes},mode=700`, "tmpfs", disk]);
  }
  return await LocalCluster.start({
    folder,
    brokers: NODE_IDS.length,
    flags: [
      ...[
        "--tiering-store",
        "s3://backups/ledger",
        "--disk-reserve-bytes",
        String(RESERVE_BYTES),
        "--retention-check-ms",
        "200",
      ],
      // Orphans are collected during the run, so a deletion of the wrong object is noticed.
      ...["--tiering-collect-after-ms", "2s"],
    ],
    onLine: (nodeId, line) => log(`${nodeId} ${line}`),
    onDeath: ({ nodeId }, how) => fail(new Error(`broker ${nodeId} has ended by itself: ${how}`)),
  });
}

async function restart(broker: BrokerProcess, whileDown?: (disk: string) => unknown): Promise<void> {
  broker.signal("SIGKILL");
  await broker.gone();
  await whileDown?.(diskOf(broker.nodeId));
  await broker.start();
}

function wipe(disk: string): void {
  for (const name of readdirSync(disk)) rmSync(join(disk, name), { recursive: true });
}

async function writeAndRead(store: S3Server, cluster: LocalCluster): Promise<void> {
  const quire = await connect({
    brokers: cluster.addresses,
    connectTimeoutMs: WAIT_MS_MAX,
    adminTimeoutMs: WAIT_MS_MAX,
    deliveryTimeoutMs: WAIT_MS_MAX,
  });
  const complete = () => untilComplete(quire, { brokers: NODE_IDS.length, timeoutMs: WAIT_MS_MAX });
  await complete();
  const topic = quire.topic("ledger", { serializer: bytes });
  await topic.create({
    partitions: PARTITIONS,
    replicas: NODE_IDS.length,
    settings: { segmentBytes: SEGMENT_BYTES, localRetentionBytes: MIB },
  });
  const ledger = new Ledger(topic);
  const leader = async (): Promise<BrokerProcess> =>
    cluster.broker((await topic.partitions()).find((state) => state.leader)?.leader ?? 1);
  const untilWritten = (more: number, from = ledger.acknowledgedBytes) =>
    until(() => ledger.acknowledgedBytes >= from + more, "the ledger grows");

  const faults = Object.entries<(victim: BrokerProcess) => Promise<unknown>>({
    "a leader is killed, and misses more than a disk holds": (victim) => restart(victim, () => untilWritten(diskBytes)),
    "the store is killed, and stays down until a disk is full": async () => {
      await store.kill();
      // A broker that has refused records resumes only well above its reserve.
      await until(() => NODE_IDS.some((nodeId) => freeBytesOf(nodeId) < 1.5 * RESERVE_BYTES), "a disk is full");
      await store.restart();
    },
    "a leader is killed, and loses its disk": (victim) => restart(victim, wipe),
    "all brokers and the store are killed": () =>
      Promise.all([store.restart(), ...cluster.brokers.map((broker) => restart(broker))]),
  });
  for (const [name, inject] of faults) {
    print(name);
    const victim = await leader();
    await Promise.all([
      ledger.write((TIMES_THE_DISK * diskBytes) / faults.length),
      untilWritten(diskBytes).then(() => inject(victim)),
    ]);
    await complete();
  }

  print("the ledger is read, while the store and a leader are killed");
  const disturb = async (): Promise<void> => {
    for (let disks = 1; disks <= TIMES_THE_DISK; disks++) {
      await until(() => ledger.readBytes >= disks * diskBytes, "the reader advances");
      if (disks === 2) await store.restart();
      if (disks === TIMES_THE_DISK / 2) await restart(await leader());
    }
    await until(() => ledger.readBytes === ledger.acknowledgedBytes, "the reader reaches the end");
  };
  await Promise.all([ledger.readBack(), disturb()]);
  print(
    `success: ${Math.round(ledger.readBytes / MIB)} MiB were written and read back, with disks of ${diskBytes / MIB} MiB`,
  );
}

try {
  await runTool("ip", ["link", "set", "lo", "up"]);
  await using store = await S3Server.start(server);
  Object.assign(withoutCloud(process.env), store.environment);
  await new Promise<void>((resolve, reject) => {
    if (!process.connected) throw new Error("interrupted");
    process.once("disconnect", () => reject(new Error("interrupted")));
    startBrokers(reject)
      .then((cluster) => writeAndRead(store, cluster))
      .then(resolve, reject);
  });
} catch (thrown) {
  print(`FAILED: ${thrown instanceof Error ? thrown.stack : String(thrown)}`);
  process.exitCode = 1;
}
process.exit();
