import { setTimeout as sleep } from "node:timers/promises";
import type { Fault } from "./fault.ts";

const HOUR_MS = 3_600_000;

/** Faults of processes: they die, pause, or have a wrong clock. */
export const processFaults: readonly Fault[] = [
  {
    name: "killed",
    lastsMs: 1_500,
    servedMs: 2_000,
    backMs: 4_000,
    async start({ cluster, victim }) {
      await cluster.kill([victim]);
      return () => cluster.start([victim]);
    },
  },
  {
    name: "paused",
    lastsMs: 4_000,
    servedMs: 4_000,
    backMs: 4_000,
    async start({ cluster, victim }) {
      cluster.broker(victim).signal("SIGSTOP");
      return async () => cluster.broker(victim).signal("SIGCONT");
    },
  },
  {
    name: "paused, then killed",
    lastsMs: 4_000,
    servedMs: 4_000,
    backMs: 4_000,
    async start({ cluster, victim }) {
      cluster.broker(victim).signal("SIGSTOP");
      return async () => {
        await cluster.kill([victim]);
        await cluster.start([victim]);
      };
    },
  },
  {
    name: "paused, one after the other",
    lastsMs: 4_000,
    backMs: 6_000,
    async start({ cluster, victim, random }) {
      const next = cluster.broker(random.pick(cluster.others(victim)) ?? victim);
      cluster.broker(victim).signal("SIGSTOP");
      await sleep(3_000);
      // The first broker has not caught up, and still believes that it leads, when the quorum needs it.
      next.signal("SIGSTOP");
      cluster.broker(victim).signal("SIGCONT");
      return async () => next.signal("SIGCONT");
    },
  },
  {
    name: "a majority killed",
    lastsMs: 1_000,
    backMs: 6_000,
    async start({ cluster, victim }) {
      const victims = [victim, ...cluster.others(victim)].slice(0, Math.floor(cluster.nodeIds.length / 2) + 1);
      await cluster.kill(victims);
      return () => cluster.start(victims);
    },
  },
  {
    name: "clock one hour ahead, then one behind",
    lastsMs: 2_000,
    servedMs: 2_000,
    backMs: 3_000,
    async start({ cluster, victim }) {
      await cluster.shiftClock(victim, HOUR_MS);
      await sleep(1_000);
      await cluster.shiftClock(victim, -HOUR_MS);
      return () => cluster.shiftClock(victim, 0);
    },
  },
];
