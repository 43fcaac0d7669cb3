import assert from "node:assert/strict";
import type { World } from "../kernel/world.ts";
import { withCompaction } from "./compaction/compaction-plan.ts";
import { withJobs } from "./jobs/jobs-plan.ts";
import { drawMix } from "./mix/draw-mix.ts";
import { drawOperations } from "./operations/cluster-changes.ts";
import { drawPlan, type Plan, type PlanOptions } from "./plan.ts";
import { withQueues } from "./queues/queue-plan.ts";
import { simulatedClients } from "./simulated-clients.ts";
import type { SimulatedProtocol } from "./simulated-protocol.ts";
import { withTiers } from "./tiers/tiers-plan.ts";
import { withTransactions } from "./transactions/transaction-plan.ts";

const WITH_CLIENTS = new Map<string, SimulatedProtocol["withClients"]>([
  ["compaction", withCompaction],
  ["jobs", withJobs],
  ...simulatedClients.map(({ name, withClients }) => [name, withClients] as const),
]);

export function planOf(world: World, options: PlanOptions): Plan {
  if (options.mixed === true) return drawMix(world, options);
  // The lease on the store and the period of uploads do not follow the pace.
  const plan =
    options.tiers === true
      ? withTiers(planOfClients(world, { ...options, pace: 1 }), world.random("tiers plan"))
      : planOfClients(world, options);
  return options.operations === true ? { ...plan, operations: drawOperations(world.random("operations plan")) } : plan;
}

/** Draws the plan for the clients that the options select. */
function planOfClients(world: World, options: PlanOptions): Plan {
  const kind = options.protocol ?? (["compaction", "jobs"] as const).find((each) => options[each] === true);
  if (kind !== undefined) {
    const random = world.random(`${kind} plan`);
    const brokers = options.brokers ?? (random.oneIn(8) ? 4 + random.below(2) : 3);
    const withClients = WITH_CLIENTS.get(kind) ?? assert.fail(`the simulation has no clients of ${kind}`);
    return withClients(drawPlan(world.random("plan"), { ...options, pace: 1, brokers }), random, world.seed);
  }
  if (options.queues !== true && options.transactions !== true) return drawPlan(world.random("plan"), options);
  // The timers of queue groups and transactions have no settings, so a slower pace would only add idle events.
  if (options.queues === true)
    return withQueues(drawPlan(world.random("plan"), { ...options, pace: 1 }), world.random("queue plan"));
  const random = world.random("transaction plan");
  // Large clusters are rare, because the six coordinators make them slow to simulate.
  const brokers = options.brokers ?? (random.oneIn(8) ? 4 + random.below(2) : 3);
  return withTransactions(drawPlan(world.random("plan"), { ...options, pace: 1, brokers }), random);
}
