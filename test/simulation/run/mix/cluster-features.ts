/** Settings, operations and faults that concern all clients of a run. ../README.md describes them. */
import { FEATURE_LEVEL_MIN } from "../../../../src/base/feature-level.ts";
import { KIB } from "../../../../src/base/limits.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import { LASTING_FAULTS } from "../aftermath/lasting-faults.ts";
import { newTopic, newWrites } from "../aftermath/new-writes.ts";
import { backups } from "../copies/backups.ts";
import { mirror } from "../copies/mirror.ts";
import { DECEPTIVE, type FaultKind, MACHINE_FAULTS, RACK_FAULTS } from "../fault-kinds.ts";
import { checkSpread } from "../machines.ts";
import { drawOperations } from "../operations/cluster-changes.ts";
import { losableDisks, type Plan } from "../plan.ts";
import { withTiers } from "../tiers/tiers-plan.ts";
import type { Feature, PlanContext } from "./feature.ts";
import { parkingFeature } from "./parking-feature.ts";

export const clusterFeatures: readonly Feature[] = [
  { name: "growth", alsoOnceIn: 3, paths: ["growths of common", "aimed faults"] },
  {
    name: "tiers",
    paths: ["objects", "reads of history", "reads of pages"],
    plan: (plan, { random }) => withTiers(plan, random),
  },
  {
    name: "operations",
    paths: ["changes to the cluster", "movedReplicas", "removedBrokers", "rebuiltBrokers"],
    plan: (plan, { random }) => ({ ...plan, operations: drawOperations(random) }),
  },
  { name: "sick disks", paths: ["sick disk", "hung disk", "failing disk", "filled disk"] },
  {
    name: "rollbacks",
    excludes: { operations: "a broker that joins later is no witness" },
    paths: ["rollback", "folder goes back", "databases go back"],
    plan: withSpareReplica,
  },
  parkingFeature,
  { name: "wrong clock", paths: ["wrong clock"] },
  {
    name: "lasting faults",
    alsoOnceIn: 5,
    paths: ["cores that served", "cores in doubt", ...LASTING_FAULTS.map((fault) => `stays ${fault}`)],
    plan: withSpareReplica,
    cast: (stage) => ({ ...newWrites(stage), ...newTopic(stage) }),
  },
  {
    name: "broken link",
    paths: ["broken link", "status during a broken link"],
    plan: withSpareReplica,
    cast: newWrites,
  },
  {
    name: "damaged journal",
    paths: ["journal damage"],
    plan: (plan, { random }) => ({
      ...withFaults(withSpareReplica(plan), random, ["journal damage"]),
      journalBytesMax: plan.journalBytesMax || 32 * KIB,
    }),
  },
  {
    name: "damaged databases",
    paths: ["damage to both databases"],
    plan: (plan, { random }) => withFaults(withSpareReplica(plan), random, ["damage to both databases"]),
  },
  {
    name: "damaged metadata",
    paths: ["metadata damage"],
    plan: (plan, { random }) => withFaults(withSpareReplica(plan), random, ["metadata damage"]),
  },
  {
    name: "deceptive disk",
    paths: ["deceptive fault", ...DECEPTIVE, "rollback without witnesses"],
    plan: (plan, { random }) => withFaults(withSpareReplica(plan), random, DECEPTIVE),
  },
  {
    name: "machines",
    excludes: { operations: "its random moves and removals may put two replicas on one machine" },
    paths: ["machines with several brokers", ...MACHINE_FAULTS],
    plan: withMachines,
    cast: (stage) => {
      stage.count("machines with several brokers");
      return { check: () => checkSpread(stage.brokers) };
    },
  },
  {
    name: "racks",
    paths: ["clusters with racks", ...RACK_FAULTS],
    plan: (plan, { random }) => ({ ...withFaults(plan, random, RACK_FAULTS), racks: random.oneIn(3) ? 2 : 3 }),
    cast: (stage) => {
      stage.count("clusters with racks");
      return {};
    },
  },
  {
    name: "upgrade",
    paths: ["feature level raised"],
    plan: (plan, { random }) => ({ ...plan, firstLevel: 1 + random.below(FEATURE_LEVEL_MIN - 1) }),
  },
  {
    name: "backups",
    paths: ["restores", "restores of a grown topic", "groups that continue in a copy"],
    cast: backups,
  },
  {
    name: "mirror",
    paths: ["mirrored topics", "restarts of a mirror", "failovers to a mirror"],
    cast: mirror,
  },
];

/** Gives each topic quorums with which it can lose a broker, because the feature would do nothing otherwise. */
function withSpareReplica(plan: Plan): Plan {
  const topics = plan.topics.map((topic) => (losableDisks(topic) > 0 ? topic : { ...topic, replicas: 3, w: 2, r: 2 }));
  return { ...plan, topics, damagedDisksMax: Math.max(1, plan.damagedDisksMax) };
}

/** Adds faults that together happen every few seconds. */
function withFaults(plan: Plan, random: RandomStream, kinds: readonly FaultKind[]): Plan {
  const added = kinds.map((kind) => [kind, kinds.length * 1.5 * 5 ** random.fraction()]);
  return { ...plan, faultSeconds: { ...Object.fromEntries(added), ...plan.faultSeconds } };
}

/** Adds up to three brokers. One machine may have half of all brokers or more. */
function withMachines(plan: Plan, { random }: PlanContext): Plan {
  const length = 1 + random.below(6 - Math.min(5, plan.brokers));
  const furtherBrokers = Array.from({ length }, () => 1 + random.below(2));
  return { ...withFaults(plan, random, MACHINE_FAULTS), furtherBrokers };
}
