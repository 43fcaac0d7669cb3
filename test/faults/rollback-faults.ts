import { rmSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { filesIn } from "./damage-segments.ts";
import type { Fault, FaultContext, Heal } from "./fault.ts";
import { runTool } from "./run-tool.ts";

/** The time in which the other brokers note that the affected one has written since its snapshot. */
const AFTER_SNAPSHOT_MS = 3_000;
/** The time in which only two of three replicas get the records. */
const BEHIND_MS = 1_500;

const ROLLBACK = { damages: true, isAlone: true, isSickness: true, backMs: 15_000 } as const;
/** Long enough for an election, which a broker that has lost records must not decide. */
const WHILE_AWAY = { ...ROLLBACK, lastsMs: 4_000 } as const;

/** Faults that put the folder of a broker, or a part of it, back to an older state. */
export const rollbackFaults: readonly Fault[] = [
  {
    name: "*.log deleted while another broker is away",
    ...WHILE_AWAY,
    async start(context) {
      await ensureTables(context);
      return await whileAnotherIsAway(context, async (folder) => {
        for (const file of filesIn(folder, ".log")) rmSync(file);
      });
    },
  },
  {
    name: "logs of both databases cut while another broker is away",
    ...WHILE_AWAY,
    async start(context) {
      await ensureTables(context);
      return await whileAnotherIsAway(context, async (folder) => {
        for (const file of ["db", "db-copy"].flatMap((copy) => filesIn(join(folder, copy), ".log")))
          truncateSync(file, Math.floor(statSync(file).size / 2));
      });
    },
  },
  {
    name: "snapshot restored",
    ...ROLLBACK,
    lastsMs: 500,
    servedMs: 2_000,
    async start(context) {
      const { cluster, victim } = context;
      const restore = await takeSnapshot(context);
      await cluster.kill([victim]);
      await restore();
      return () => cluster.start([victim]);
    },
  },
  {
    name: "snapshot restored while another broker is away",
    ...WHILE_AWAY,
    start: async (context) => whileAnotherIsAway(context, await takeSnapshot(context)),
  },
];

/**
 * Restarts the affected broker if its databases are still wholly in their logs, as after its first start. Without these
 * logs they would be empty instead of older, and the broker would refuse its folder.
 */
async function ensureTables({ cluster, victim }: FaultContext): Promise<void> {
  if (filesIn(cluster.dataFolder(victim), ".ldb").length > 0) return;
  await cluster.kill([victim]);
  await cluster.start([victim]);
}

/**
 * Lets one broker fall behind, and then damages the affected broker while a third one is away. The only intact copy of
 * the newest records is on that third broker, so the two others must not elect a leader until it returns.
 */
async function whileAnotherIsAway(
  { cluster, victim }: FaultContext,
  damage: (dataFolder: string) => Promise<void>,
): Promise<Heal> {
  const [behind = victim, away = victim] = cluster.others(victim);
  await cluster.kill([behind]);
  await sleep(BEHIND_MS);
  await cluster.kill([victim, away]);
  await damage(cluster.dataFolder(victim));
  await cluster.start([victim, behind]);
  return () => cluster.start([away]);
}

/** Copies the folder of a running broker at one moment. Returns the function that puts the copy back. */
async function takeSnapshot({ cluster, victim }: FaultContext): Promise<() => Promise<void>> {
  const folder = cluster.dataFolder(victim);
  const snapshot = `${cluster.disk(victim).folder}-snapshot`;
  const pids = cluster.pids(victim);
  for (const pid of pids) process.kill(pid, "SIGSTOP");
  try {
    await runTool("cp", ["-a", folder, snapshot]);
  } finally {
    for (const pid of pids) process.kill(pid, "SIGCONT");
  }
  await sleep(AFTER_SNAPSHOT_MS);
  return async () => {
    rmSync(folder, { recursive: true });
    await runTool("mv", [snapshot, folder]);
  };
}
