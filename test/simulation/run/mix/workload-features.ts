/** The workloads of gRPC clients that have topics and checks of their own. */
import { withCompaction } from "../compaction/compaction-plan.ts";
import { withGrowths } from "../growth/growth-simulation.ts";
import { idsWorkload } from "../growth/job-workloads.ts";
import { tableWorkload } from "../growth/table-workload.ts";
import { withJobs } from "../jobs/jobs-plan.ts";
import type { Plan } from "../plan.ts";
import { withQueues } from "../queues/queue-plan.ts";
import { withTransactions } from "../transactions/transaction-plan.ts";
import type { Feature, PlanContext } from "./feature.ts";
import { guest } from "./guest.ts";

export const workloadFeatures: readonly Feature[] = [
  { name: "logs", paths: ["acknowledged", "merged", "handled"], plan: withPlainClients },
  guest("queues", withQueues, { keepsClients: true, paths: ["jobCalls", "lostLeases", "deadLetters", "carried"] }),
  guest("transactions", withTransactions, { keepsClients: true, paths: ["transactions", "abortedRecords"] }),
  guest("compaction", withCompaction, { paths: ["keyedRecords", "compactedRecords", "views"] }),
  guest("jobs", withJobs, {
    paths: ["handler calls", "awaited results", "calls for parents", "restored snapshots with flows"],
  }),
  guest("grown table", (plan, random) => withGrowths(plan, random, [tableWorkload]), {
    paths: ["growths of table", "tables compared"],
  }),
  guest("grown job ids", (plan, random) => withGrowths(plan, random, [idsWorkload]), { paths: ["growths of ids"] }),
];

/** The producers, readers and consumer groups of a run without any option. */
function withPlainClients(plan: Plan, { plain }: PlanContext): Plan {
  const groups = plain.groups.map((group) =>
    "pattern" in group.subscription ? { ...group, subscription: { pattern: "topic-*" } } : group,
  );
  const { topics, producers, readers } = plain;
  return { ...plan, topics: [...plan.topics, ...topics], producers, readers, groups };
}
