import { QuireError } from "../../../base/errors.ts";
import type { NodeId } from "../../../base/ids.ts";
import { countMachines, countRacks, machineOf, rackKeyOf } from "../failure-domains.ts";
import { isLost } from "../lost-broker.ts";
import { type BrokerLoad, NO_LOAD } from "../metadata/replica-counts.ts";
import type { ClusterView } from "../view.ts";
import { type Domain, type Load, spreadLeaders, spreadReplicas } from "./spread.ts";

/** A broker that may get replicas, with its present load. */
export interface Candidate {
  readonly nodeId: NodeId;
  /** Brokers in the same rack may fail together. A machine with an empty `rack` counts as a rack of its own. */
  readonly rack: string;
  readonly machine?: string;
  readonly replicas: number;
  readonly preferredLeaders: number;
}

/** Three, or one on each machine of a smaller cluster. */
export const defaultReplicas = (view: Pick<ClusterView, "brokers">): number =>
  Math.min(3, countMachines(view.brokers().filter(({ state }) => state !== "leaving")));

/**
 * Returns the brokers that may get replicas of new partitions: the connected brokers. If these are on fewer than
 * `replicas` machines, the machines that are down count too, because a replica that is late does less harm than two
 * replicas that fail together. None of the brokers is leaving.
 */
export function candidatesFor(
  replicas: number,
  view: Pick<ClusterView, "brokers" | "broker" | "isAlive" | "diskHealthOf">,
  loadOf: (nodeId: NodeId) => BrokerLoad = () => NO_LOAD,
): Candidate[] {
  const all = view
    .brokers()
    // A replica set whose first voters include lost brokers might never elect a leader.
    .filter((broker) => broker.state !== "leaving" && !isLost(broker))
    .map(
      (broker): Candidate => ({
        nodeId: broker.nodeId,
        rack: broker.rack,
        machine: machineOf(broker),
        ...loadOf(broker.nodeId),
      }),
    );
  const alive = all.filter(({ nodeId }) => view.isAlive(nodeId));
  const running = new Set(alive.map(machineOf));
  if (running.size >= replicas) return withFewDrained(withoutSick(alive, replicas, view), replicas, view);
  const widened = all.filter((broker) => view.isAlive(broker.nodeId) || !running.has(machineOf(broker)));
  return widened.length >= replicas ? widened : all;
}

/** Leaves out the brokers with sick disks, unless their machines or racks are needed to keep the replicas apart. */
function withoutSick(candidates: Candidate[], replicas: number, view: Pick<ClusterView, "diskHealthOf">): Candidate[] {
  const healthy = candidates.filter(({ nodeId }) => view.diskHealthOf(nodeId) === "healthy");
  return keepsApart(healthy, candidates, replicas) ? healthy : candidates;
}

/** Whether some of the candidates separate the replicas as well as all of them. */
const keepsApart = (some: readonly Candidate[], all: readonly Candidate[], replicas: number): boolean =>
  countMachines(some) >= replicas && countRacks(some) >= Math.min(replicas, countRacks(all));

/**
 * Keeps the drained brokers of fewer machines than a partition has replicas, so that each partition gets a broker that
 * may lead it. Machines and racks come first. A machine keeps all its drained brokers or none, because its replicas
 * would otherwise pile up on a few of them.
 */
function withFewDrained(candidates: Candidate[], replicas: number, view: Pick<ClusterView, "broker">): Candidate[] {
  const drained = candidates.filter(({ nodeId }) => view.broker(nodeId)?.state === "drained");
  const keptMachines = [...new Set(drained.map(machineOf))].slice(0, replicas - 1);
  const surplus = drained.filter((candidate) => !keptMachines.includes(machineOf(candidate)));
  const rest = candidates.filter((candidate) => !surplus.includes(candidate));
  return keepsApart(rest, candidates, replicas) ? rest : candidates;
}

export interface PlacementRequest {
  readonly partitions: number;
  readonly replicas: number;
  readonly candidates: readonly Candidate[];
  /** An integer that determines the choice among equally suitable brokers. Equal requests give equal placements. */
  readonly rotation: number;
  /** A broker that precedes all equally suitable ones. The rotation then applies to the others. */
  readonly first?: NodeId | undefined;
}

/**
 * Returns the brokers of each partition's replicas, the preferred leader first. The replicas of a partition are on
 * different brokers, and on different machines and in different racks if there are enough. Within these rules, the
 * replicas and the preferred leaders of the new partitions are spread evenly: where possible, their numbers differ by
 * at most one between brokers. The load from existing partitions decides only between otherwise equal brokers.
 *
 * @throws QuireError NOT_ENOUGH_BROKERS
 */
export function place({ partitions, replicas, candidates, rotation, first }: PlacementRequest): NodeId[][] {
  if (replicas > candidates.length) {
    throw new QuireError(
      "NOT_ENOUGH_BROKERS",
      `${replicas} replicas need ${replicas} brokers; ` +
        `the cluster has ${candidates.length}: request fewer replicas or add brokers`,
      {
        details: { replicas, brokers: candidates.length },
      },
    );
  }
  const loads = loadsOf(candidates, rotation, first);
  const rows = spreadReplicas(loads, partitions, replicas);
  spreadLeaders(loads, rows);
  return rows.map((row) => row.map((load) => load.nodeId));
}

function loadsOf(candidates: readonly Candidate[], rotation: number, first: NodeId | undefined): Load[] {
  const leading = candidates.filter(({ nodeId }) => nodeId === first);
  const sorted = candidates.filter(({ nodeId }) => nodeId !== first).sort((a, b) => a.nodeId - b.nodeId);
  const start = ((rotation % sorted.length) + sorted.length) % sorted.length;
  const rotated = [...leading, ...sorted.slice(start), ...sorted.slice(0, start)];
  const racks = new Map<string, Domain>();
  const machines = new Map<string, Domain>();
  const join = (domains: Map<string, Domain>, name: string): Domain => {
    const domain = domains.getOrInsertComputed(name, () => ({ brokers: 0, replicas: 0 }));
    domain.brokers += 1;
    return domain;
  };
  return rotated.map((candidate) => {
    const rack = join(racks, rackKeyOf(candidate));
    const machine = join(machines, machineOf(candidate));
    return {
      nodeId: candidate.nodeId,
      rack,
      machine,
      replicas: 0,
      leaders: 0,
      replicasElsewhere: candidate.replicas,
      leadersElsewhere: candidate.preferredLeaders,
    };
  });
}
