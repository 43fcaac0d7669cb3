import { isTimeCertain, type TopicPlan } from "../plan.js";
import type { SimulatedProtocol } from "../simulated-protocol.js";
import { GrowthClients, type GrowthPlan } from "./growth-clients.js";
import { idsWorkload, orderedWorkload } from "./job-workloads.js";
import { logWorkload } from "./log-workload.js";
import { tableWorkload } from "./table-workload.js";

/** The coordinators of transactions have five replicas at most. */
const DAMAGED_DISKS_MAX = 2;

export const growthSimulation: SimulatedProtocol = {
  name: "growth",
  help: "Topics grow twice, and keep the order of their keys: a log and a table with odd seeds, jobs with even ones",
  withClients(plan, random, seed) {
    const topics: TopicPlan[] = [];
    const workloads = seed % 2 === 1 ? [logWorkload, tableWorkload] : [orderedWorkload, idsWorkload];
    const plans = workloads.map((workload): GrowthPlan => {
      const [partitions, ...grown] = random.pick([
        [1, 2, 4],
        [1, 2, 6],
        [1, 3, 6],
        [2, 4, 8],
      ]) as [number, ...number[]];
      const { topic: name, settings = {} } = workload;
      topics.push({ ...(plan.topics[0] as TopicPlan), name, partitions, retention: undefined, settings });
      // A second growth that follows at once meets the waits of the first.
      const pauseMs = (at: number): number =>
        at > 0 && random.oneIn(3) ? 0 : plan.faultsMs * random.between(0.15, 0.4);
      return { workload, growths: grown.map((count, at) => ({ partitions: count, pauseMs: pauseMs(at) })) };
    });
    // A trim deletes records, plain additions move keys, and several wrong clocks can delay a job for days.
    const excluded = ["trim", "more partitions", ...(isTimeCertain(plan) ? [] : ["clock jump"])];
    const faults = Object.fromEntries(Object.entries(plan.faultSeconds).filter(([kind]) => !excluded.includes(kind)));
    return {
      ...plan,
      topics,
      producers: [],
      readers: [],
      groups: [],
      faultSeconds: { ...faults, "leadership transfer": random.between(0.5, 4) },
      damagedDisksMax: Math.min(plan.damagedDisksMax, DAMAGED_DISKS_MAX),
      protocol: {
        // A group that expired would process its records again.
        flags: { "groups-expire-ms": "3600000" },
        writesPlannedTopics: true,
        createClients: (surroundings) => new GrowthClients(surroundings, plans),
      },
    };
  },
};
