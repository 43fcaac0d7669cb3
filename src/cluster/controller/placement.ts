import { QuireError } from "../../base/errors.js";
import type { NodeId } from "../../base/ids.js";
import type { LocalView } from "../local-view.js";
import { isLost } from "../lost-broker.js";
import { finalBrokers } from "../metadata/partition-move.js";
import type { ClusterView } from "../view.js";
import { type Load, spreadLeaders, spreadReplicas } from "./spread.js";

/** A broker that may get replicas, with its present load. */
export interface Candidate {
  readonly nodeId: NodeId;
  /** Brokers in the same rack may fail together. A broker with an empty `rack` counts as a rack of its own. */
  readonly rack: string;
  readonly replicas: number;
  readonly preferredLeaders: number;
}

/** Three, or one on each broker of a smaller cluster. */
export const defaultReplicas = (view: Pick<ClusterView, "brokers">): number => Math.min(3, view.brokers().filter(({ state }) => state !== "leaving").length);

/** Returns the brokers that may get replicas of new partitions: the connected brokers, or all if fewer than `replicas` are connected. None of them is leaving. */
export function candidatesFor(replicas: number, view: Pick<LocalView, "brokers" | "topics" | "isAlive">): Candidate[] {
  const counts = new Map<NodeId, { replicas: number; preferredLeaders: number }>();
  for (const { nodeId } of view.brokers()) counts.set(nodeId, { replicas: 0, preferredLeaders: 0 });
  for (const { assignments } of view.topics()) {
    for (const partition of assignments) {
      finalBrokers(partition).forEach((nodeId, place) => {
        const count = counts.get(nodeId);
        if (count === undefined) return;
        count.replicas += 1;
        if (place === 0) count.preferredLeaders += 1;
      });
    }
  }
  const all = view
    .brokers()
    // A replica set whose first voters include lost brokers might never elect a leader.
    .filter((broker) => broker.state !== "leaving" && !isLost(broker))
    .map(({ nodeId, rack }): Candidate => ({ nodeId, rack, ...(counts.get(nodeId) ?? { replicas: 0, preferredLeaders: 0 }) }));
  const alive = all.filter(({ nodeId }) => view.isAlive(nodeId));
  return alive.length >= replicas ? alive : all;
}

export interface PlacementRequest {
  readonly partitions: number;
  readonly replicas: number;
  readonly candidates: readonly Candidate[];
  /** An integer that determines the choice among equally suitable brokers. Equal requests give equal placements. */
  readonly rotation: number;
}

/**
 * Returns the brokers of each partition's replicas, the preferred leader first. The replicas of a partition are on different brokers, and in different racks if
 * there are enough racks. Within these rules, the replicas and the preferred leaders of the new partitions are spread evenly: where possible, their numbers
 * differ by at most one between brokers. The load from existing partitions decides only between otherwise equal brokers.
 *
 * @throws QuireError NOT_ENOUGH_BROKERS
 */
export function place({ partitions, replicas, candidates, rotation }: PlacementRequest): NodeId[][] {
  if (replicas > candidates.length) {
    throw new QuireError(
      "NOT_ENOUGH_BROKERS",
      `${replicas} replicas need ${replicas} brokers; the cluster has ${candidates.length}: request fewer replicas or add brokers`,
      {
        details: { replicas, brokers: candidates.length },
      },
    );
  }
  const loads = loadsOf(candidates, rotation);
  const rows = spreadReplicas(loads, partitions, replicas);
  spreadLeaders(loads, rows);
  return rows.map((row) => row.map((load) => load.nodeId));
}

function loadsOf(candidates: readonly Candidate[], rotation: number): Load[] {
  const sorted = [...candidates].sort((a, b) => a.nodeId - b.nodeId);
  const start = ((rotation % sorted.length) + sorted.length) % sorted.length;
  const rotated = [...sorted.slice(start), ...sorted.slice(0, start)];
  const racks = new Map<string, Load["rack"]>();
  return rotated.map((candidate) => {
    const name = candidate.rack === "" ? `broker ${candidate.nodeId}` : `rack ${candidate.rack}`;
    const rack = racks.get(name) ?? { brokers: 0, replicas: 0 };
    rack.brokers += 1;
    racks.set(name, rack);
    return { nodeId: candidate.nodeId, rack, replicas: 0, leaders: 0, replicasElsewhere: candidate.replicas, leadersElsewhere: candidate.preferredLeaders };
  });
}
