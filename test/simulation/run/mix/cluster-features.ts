/** Settings, operations and faults that concern all clients of a run. */
import { drawOperations } from "../operations/cluster-changes.js";
import { withTiers } from "../tiers/tiers-plan.js";
import type { Feature } from "./feature.js";

export const clusterFeatures: readonly Feature[] = [
  { name: "growth", onceIn: 2, paths: ["growths of common", "aimed faults"] },
  {
    name: "tiers",
    onceIn: 4,
    paths: ["objects", "reads of history", "reads of pages"],
    plan: (plan, { random }) => withTiers(plan, random),
  },
  {
    name: "operations",
    onceIn: 5,
    paths: ["movedReplicas", "removedBrokers", "rebuiltBrokers"],
    plan: (plan, { random }) => ({ ...plan, operations: drawOperations(random) }),
  },
  { name: "sick disks", paths: ["sick disk", "hung disk", "failing disk", "filled disk"] },
  {
    name: "rollbacks",
    excludes: { operations: "a broker that joins later is no witness" },
    paths: ["rollback", "folder goes back", "databases go back"],
  },
  { name: "wrong clock", onceIn: 4, paths: ["wrong clock"] },
];
