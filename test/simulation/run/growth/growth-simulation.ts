import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import { isTimeCertain, type Plan, type TopicPlan } from "../plan.ts";
import type { SimulatedProtocol } from "../simulated-protocol.ts";
import { drawGrowths } from "../stage/draw-growths.ts";
import { appendRaw, auditor, consumerGroup, produce, read, sendOnStream, transact } from "../stage/log-programs.ts";
import type { TopicWorkload } from "../stage/stage.ts";
import { type PlayPlan, TopicClients } from "../stage/topic-clients.ts";
import { idsWorkload, orderedWorkload } from "./job-workloads.ts";
import { tableWorkload } from "./table-workload.ts";

/** The coordinators of transactions have five replicas at most. */
const DAMAGED_DISKS_MAX = 2;

const logWorkload: TopicWorkload = {
  topic: "log",
  begin: (stage) => [
    auditor(stage),
    consumerGroup(stage, "group", "after"),
    {
      writers: { p1: produce, p2: produce, tx: transact, stream: sendOnStream, raw1: appendRaw, raw2: appendRaw },
      readers: { reader: read },
    },
  ],
};

export const growthSimulation: SimulatedProtocol = {
  name: "growth",
  help: "Topics grow twice, and keep the order of their keys: a log and a table with odd seeds, jobs with even ones",
  withClients: (plan, random, seed) =>
    withGrowths(plan, random, seed % 2 === 1 ? [logWorkload, tableWorkload] : [orderedWorkload, idsWorkload]),
};

/** Replaces the topics and clients of a plan. */
export function withGrowths(plan: Plan, random: RandomStream, workloads: readonly TopicWorkload[]): Plan {
  const topics: TopicPlan[] = [];
  const plans = workloads.map((workload): PlayPlan => {
    const { partitions, growths } = drawGrowths(random, plan.faultsMs);
    const { topic: name, settings = {} } = workload;
    topics.push({
      ...(plan.topics[0] as TopicPlan),
      name,
      partitions,
      retention: undefined,
      settings,
      hasOwnLedger: true,
    });
    return { workload, growths };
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
    protocols: [
      {
        // A group that expired would process its records again.
        flags: { "groups-expire-ms": "3600000" },
        createClients: (surroundings) => new TopicClients(surroundings, plans),
      },
    ],
  };
}
