/**
 * Spreads replicas and preferred leaders evenly over brokers. A greedy algorithm makes a first placement. Chains of
 * moves then even out the numbers of replicas and leaderships. For leaderships, this is the search for an optimal
 * semi-matching (Harvey, Ladner, Lovász and Tamir, "Semi-matchings for bipartite graphs and load balancing", 2003).
 */

import type { NodeId } from "../../../base/ids.ts";
import { closeness } from "../failure-domains.ts";

/** A rack or a machine, with the number of its brokers and of their replicas of the new partitions. */
export interface Domain {
  brokers: number;
  replicas: number;
}

/**
 * The load of a broker while new partitions are placed. `replicas` and `leaders` count its replicas and preferred
 * leaderships of the new partitions, and the `…Elsewhere` fields count those of existing partitions.
 */
export interface Load {
  readonly nodeId: NodeId;
  readonly rack: Domain;
  readonly machine: Domain;
  replicas: number;
  leaders: number;
  readonly replicasElsewhere: number;
  readonly leadersElsewhere: number;
}

/**
 * Chooses the brokers for the replicas of each partition, and updates `loads`. Returns one row of brokers for each
 * partition.
 */
export function spreadReplicas(loads: readonly Load[], partitions: number, replicas: number): Load[][] {
  const rows: Load[][] = [];
  for (let partition = 0; partition < partitions; partition++) {
    const row: Load[] = [];
    for (let replica = 0; replica < replicas; replica++) {
      const chosen = leastLoaded(loads, row);
      row.push(chosen);
      countReplica(chosen, 1);
    }
    rows.push(row);
  }
  levelReplicas(loads, rows);
  return rows;
}

/**
 * Chooses the preferred leader of each partition, moves it to the front of the partition's row in `rows`, and updates
 * `loads`.
 */
export function spreadLeaders(loads: readonly Load[], rows: Load[][]): void {
  for (const row of rows) {
    const leader = row.reduce((best, load) => (compareLeaders(load, best) < 0 ? load : best));
    putFirst(row, leader);
    leader.leaders += 1;
  }
  const movable = (from: Load, to: Load): Load[] | undefined => rows.find((row) => row[0] === from && row.includes(to));
  level(
    loads,
    (load) => load.leaders,
    movable,
    (row, from, to) => {
      putFirst(row, to);
      from.leaders -= 1;
      to.leaders += 1;
    },
  );
}

function leastLoaded(loads: readonly Load[], row: readonly Load[]): Load {
  let best: Load | undefined;
  let bestShared = 0;
  for (const load of loads) {
    if (row.includes(load)) continue;
    const shared = crowding(load, row);
    if (best === undefined || shared < bestShared || (shared === bestShared && compareReplicas(load, best) < 0)) {
      best = load;
      bestShared = shared;
    }
  }
  if (best === undefined) throw new RangeError("more replicas than brokers");
  return best;
}

function countReplica(load: Load, change: 1 | -1): void {
  for (const counted of [load, load.rack, load.machine]) counted.replicas += change;
}

/** Returns how close a broker is to the brokers of a row, apart from the one that it would replace. */
const crowding = (load: Load, row: readonly Load[], replaced?: Load): number =>
  row.reduce((sum, other) => (other === replaced ? sum : sum + closeness(load, other)), 0);

const compareDomains = (a: Domain, b: Domain): number => a.replicas / a.brokers - b.replicas / b.brokers;
const compareReplicas = (a: Load, b: Load): number =>
  a.replicas - b.replicas ||
  compareDomains(a.rack, b.rack) ||
  compareDomains(a.machine, b.machine) ||
  a.replicasElsewhere - b.replicasElsewhere;
const compareLeaders = (a: Load, b: Load): number => a.leaders - b.leaders || a.leadersElsewhere - b.leadersElsewhere;

function levelReplicas(loads: readonly Load[], rows: Load[][]): void {
  const movable = (from: Load, to: Load): Load[] | undefined =>
    rows.find((row) => row.includes(from) && !row.includes(to) && crowding(to, row, from) <= crowding(from, row, from));
  level(
    loads,
    (load) => load.replicas,
    movable,
    (row, from, to) => {
      row[row.indexOf(from)] = to;
      countReplica(from, -1);
      countReplica(to, 1);
    },
  );
}

/**
 * Evens out the counts of the brokers. Searches for a shortest chain of brokers from a high count to a count that is at
 * least two lower, and moves one replica or leadership from each broker of the chain to the next. Repeats this until
 * there is no such chain, or until a limit is reached. A move can make another move of the same chain impossible, so
 * each move is checked again. If it is no longer possible, a new search begins.
 */
function level(
  loads: readonly Load[],
  count: (load: Load) => number,
  movable: (from: Load, to: Load) => Load[] | undefined,
  move: (row: Load[], from: Load, to: Load) => void,
): void {
  for (let round = 0; round < loads.length * loads.length; round++) {
    const chain = findChain(loads, count, movable);
    if (chain === undefined) return;
    for (let at = chain.length - 1; at > 0; at--) {
      const from = chain[at - 1];
      const to = chain[at];
      const row = from && to && movable(from, to);
      if (from === undefined || to === undefined || row === undefined) break;
      move(row, from, to);
    }
  }
}

function findChain(
  loads: readonly Load[],
  count: (load: Load) => number,
  movable: (from: Load, to: Load) => unknown,
): Load[] | undefined {
  const lowest = Math.min(...loads.map(count));
  const fullest = [...loads].sort((a, b) => count(b) - count(a)).filter((load) => count(load) > lowest + 1);
  for (const start of fullest) {
    const cameFrom = new Map<Load, Load | undefined>([[start, undefined]]);
    for (const at of cameFrom.keys()) {
      if (count(at) + 1 < count(start)) return chainTo(at, cameFrom);
      for (const next of loads) if (!cameFrom.has(next) && movable(at, next) !== undefined) cameFrom.set(next, at);
    }
  }
  return undefined;
}

function chainTo(end: Load, cameFrom: ReadonlyMap<Load, Load | undefined>): Load[] {
  const chain: Load[] = [];
  for (let at: Load | undefined = end; at !== undefined; at = cameFrom.get(at)) chain.unshift(at);
  return chain;
}

function putFirst(row: Load[], load: Load): void {
  const at = row.indexOf(load);
  row.splice(at, 1);
  row.unshift(load);
}
