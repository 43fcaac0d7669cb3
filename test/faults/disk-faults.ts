import { flipBits, logFilesOf, truncateSegment } from "./damage-segments.ts";
import { failSyncs } from "./fail-syncs.ts";
import type { Fault, FaultContext, Heal } from "./fault.ts";
import { RESERVE_BYTES } from "./fault-cluster.ts";

const SERVED_MS = 4_000;
const BACK_MS = 5_000;
/** A broker gives up its leaderships within ten seconds, and counts as healthy only after a while without a sign. */
const SICK_DISK = { isSickness: true, lastsMs: 8_000, servedMs: 10_000, backMs: 40_000 } as const;

/** Faults of disks: full ones, hanging and failing syncs, and lost or changed data. */
export const diskFaults: readonly Fault[] = [
  {
    name: "disk nearly full",
    ...SICK_DISK,
    async start({ cluster, victim }) {
      await cluster.disk(victim).fillUpTo(RESERVE_BYTES / 2);
      return withoutRestart({ cluster, victim }, () => cluster.disk(victim).freeUp());
    },
  },
  {
    name: "disk full to the last byte",
    ...SICK_DISK,
    async start({ cluster, victim }) {
      await cluster.disk(victim).fillUpTo(0);
      return withoutRestart({ cluster, victim }, () => cluster.disk(victim).freeUp());
    },
  },
  {
    name: "disk hangs",
    needs: "strace",
    ...SICK_DISK,
    async start({ cluster, victim }) {
      return withoutRestart({ cluster, victim }, await failSyncs(cluster.pids(victim), "all hang"));
    },
  },
  {
    name: "syncs fail for a while",
    needs: "strace",
    ...SICK_DISK,
    async start({ cluster, victim }) {
      return withoutRestart({ cluster, victim }, await failSyncs(cluster.pids(victim), "all fail"));
    },
  },
  {
    name: "syncs fail, then killed",
    needs: "strace",
    lastsMs: 3_000,
    servedMs: SERVED_MS,
    backMs: BACK_MS,
    async start({ cluster, victim }) {
      const stopFailing = await failSyncs(cluster.pids(victim), "all fail");
      return async () => {
        await stopFailing();
        await restart({ cluster, victim });
      };
    },
  },
  {
    name: "each thread's next sync fails, then power loss",
    needs: "strace",
    lastsMs: 3_000,
    servedMs: SERVED_MS,
    backMs: BACK_MS,
    async start({ cluster, victim }) {
      const stopFailing = await failSyncs(cluster.pids(victim), "the next of each thread fails");
      return async () => {
        await stopFailing();
        if (cluster.canCutPower) {
          await cluster.powerOff([victim]);
          await cluster.powerOn([victim]);
        } else await restart({ cluster, victim });
      };
    },
  },
  {
    name: "bits flipped while it was down",
    damages: true,
    lastsMs: 500,
    servedMs: 2_000,
    backMs: BACK_MS,
    async start({ cluster, victim, random }) {
      await cluster.kill([victim]);
      for (const file of logFilesOf(cluster.dataFolder(victim))) flipBits(file, random);
      return () => cluster.start([victim]);
    },
  },
  {
    name: "segments cut short while it was down",
    damages: true,
    lastsMs: 500,
    servedMs: 2_000,
    backMs: BACK_MS,
    async start({ cluster, victim, random }) {
      await cluster.kill([victim]);
      for (const file of logFilesOf(cluster.dataFolder(victim))) await truncateSegment(file, random);
      return () => cluster.start([victim]);
    },
  },
  {
    name: "disk wiped",
    damages: true,
    lastsMs: 500,
    servedMs: 2_000,
    backMs: 10_000,
    async start({ cluster, victim }) {
      await cluster.kill([victim]);
      await cluster.disk(victim).unmount();
      await cluster.disk(victim).format();
      await cluster.disk(victim).mount();
      return () => cluster.start([victim]);
    },
  },
];

async function restart({ cluster, victim }: Pick<FaultContext, "cluster" | "victim">): Promise<void> {
  await cluster.kill([victim]);
  await cluster.start([victim]);
}

/** Ends a fault, and waits until the same process of the broker is ready again. */
function withoutRestart({ cluster, victim }: Pick<FaultContext, "cluster" | "victim">, end: Heal): Heal {
  return async () => {
    await end();
    await cluster.untilReady(victim);
  };
}
