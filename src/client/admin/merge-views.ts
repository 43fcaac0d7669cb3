/**
 * Merges the views of several brokers into the state of the cluster. A broker sees neither the broker at the other end
 * of a broken link nor its leaders, so a view proves what works, but not what is down.
 */

import { type BrokenLink, type Connectivity, connectivityOf, type Links } from "../../base/cluster/broken-links.ts";
import type { ReplicaCondition } from "../../base/cluster/replica-condition.ts";
import type { BrokerDescription, ClusterDescription } from "./cluster-description.ts";
import type { Problem } from "./cluster-statistics.ts";

/** The cluster as one broker sees it. */
export interface BrokerView {
  /** The broker whose view this is. */
  readonly nodeId: number;
  readonly cluster: ClusterDescription;
  /** See `Links`. */
  readonly oneWayNodeIds: readonly number[];
  /** The ids of the partitions without a leader. */
  readonly leaderlessIds: readonly number[];
  /** The highest id of a partition in this view, which says nothing about newer ones. */
  readonly highestId: number;
}

/** The state of the cluster, according to all brokers that have answered. */
export interface MergedViews extends ClusterDescription {
  /** The node ids of the brokers whose views were compared. */
  readonly answeredBy: readonly number[];
  /** The links that are down although both of their brokers run. */
  readonly brokenLinks: readonly BrokenLink[];
}

type Some<Item> = readonly [Item, ...Item[]];

const reached = ({ cluster }: BrokerView): number[] =>
  cluster.brokers.flatMap(({ nodeId, alive }) => (alive ? nodeId : []));

/** A broker that is cut off from all others takes itself for the controller until it notices that. */
const hasNewestMetadata = (view: BrokerView): boolean =>
  view.cluster.controllerNodeId !== 0 && reached(view).length > 1;

const widestFirst = (a: BrokerView, b: BrokerView): number =>
  Number(hasNewestMetadata(b)) - Number(hasNewestMetadata(a)) ||
  reached(b).length - reached(a).length ||
  Number(b.cluster.controllerNodeId !== 0) - Number(a.cluster.controllerNodeId !== 0) ||
  a.nodeId - b.nodeId;

/**
 * Chooses the brokers that examine the replicas, the one with the widest view first. An examination asks all connected
 * brokers about all their replicas, so a further broker is chosen only if it reaches one that the others do not.
 */
export function chooseExaminers<View extends BrokerView>(views: readonly View[]): View[] {
  const chosen: View[] = [];
  const covered = new Set<number>();
  for (const view of views.toSorted(widestFirst)) {
    const nodeIds = reached(view);
    // A broker without any link knows nothing about the completeness of its replicas.
    const addsBrokers = nodeIds.length > 1 && nodeIds.some((nodeId) => !covered.has(nodeId));
    if (chosen.length > 0 && !addsBrokers) continue;
    chosen.push(view);
    for (const nodeId of nodeIds) covered.add(nodeId);
  }
  return chosen;
}

/** @param members the brokers of the cluster. A view with older metadata may name a broker that was removed */
export function connectivityAmong(members: readonly BrokerDescription[], views: readonly BrokerView[]): Connectivity {
  const isMember = (nodeId: number): boolean => members.some((member) => member.nodeId === nodeId);
  const linksOf = (view: BrokerView): Links => ({
    connectedNodeIds: reached(view).filter((nodeId) => nodeId !== view.nodeId && isMember(nodeId)),
    oneWayNodeIds: view.oneWayNodeIds.filter(isMember),
  });
  const named = views.filter(({ nodeId }) => isMember(nodeId));
  return connectivityOf(new Map(named.map((view) => [view.nodeId, linksOf(view)])));
}

/**
 * A broker is down only if it has not answered and no view reaches it. A partition has no leader only if no view shows
 * one. The replicas of a broker are as complete as the best examination has found them, because an examination calls a
 * replica complete only with a proof.
 *
 * @param examined the views with the conditions of replicas, in the order of `chooseExaminers`. The first one supplies
 *   the brokers and topics
 * @param views the newest view of each broker that has answered
 */
export function mergeViews(examined: Some<BrokerView>, views: readonly BrokerView[]): MergedViews {
  const [{ cluster: first }] = examined;
  const { running, brokenLinks } = connectivityAmong(first.brokers, views);
  const others = views.filter(({ nodeId }) => nodeId !== examined[0].nodeId);
  const leaderlessPartitions = countLeaderless(examined[0], others);
  const controllers = [examined[0], ...others.toSorted(widestFirst)].map(({ cluster }) => cluster.controllerNodeId);
  const controllerNodeId = controllers.find((nodeId) => nodeId !== 0) ?? 0;
  const hasHiddenLeaders = brokenLinks.length > 0 && leaderlessPartitions === 0 && controllerNodeId !== 0;
  const corrected = (condition: ReplicaCondition): ReplicaCondition =>
    hasHiddenLeaders && condition === "leaderless" ? "unknown" : condition;
  const best = first.brokers.map((broker) => bestExamination(broker, examined));
  const brokers = best.map(({ broker }): BrokerDescription => {
    const own = brokerIn(
      others.find(({ nodeId }) => nodeId === broker.nodeId),
      broker.nodeId,
    );
    return {
      ...broker,
      ...(!broker.alive && own !== undefined && selfDescribed(own)),
      alive: running.has(broker.nodeId),
      conditions: [...new Set(broker.conditions.map(corrected))],
    };
  });
  const incomplete = examined.flatMap((view) =>
    view.cluster.incomplete
      .filter(({ nodeId }) => best.some((chosen) => chosen.view === view && chosen.broker.nodeId === nodeId))
      .map((replica) => ({ ...replica, condition: corrected(replica.condition) })),
  );
  const incompleteReplicas = brokers.reduce((sum, broker) => sum + broker.incompleteReplicas, 0);
  return {
    ...first,
    controllerNodeId,
    brokers,
    leaderlessPartitions,
    incompleteReplicas,
    underReplicatedPartitions: Math.min(first.underReplicatedPartitions, incompleteReplicas),
    incomplete: incomplete.slice(0, INCOMPLETE_LISTED_MAX),
    answeredBy: views.map(({ nodeId }) => nodeId).sort((a, b) => a - b),
    brokenLinks,
  };
}

const INCOMPLETE_LISTED_MAX = 100;

const brokerIn = (view: BrokerView | undefined, nodeId: number): BrokerDescription | undefined =>
  view?.cluster.brokers.find((broker) => broker.nodeId === nodeId);

/** What a broker knows about itself, and the others know only while they are connected to it. */
const selfDescribed = ({ leaders, featureLevel, diskHealth }: BrokerDescription): Partial<BrokerDescription> => ({
  leaders,
  ...(featureLevel !== undefined && { featureLevel }),
  ...(diskHealth !== undefined && { diskHealth }),
});

/** Returns the examination that reaches a broker and finds the fewest incomplete replicas on it, or else the first. */
function bestExamination(
  inFirst: BrokerDescription,
  [first, ...others]: Some<BrokerView>,
): { readonly view: BrokerView; readonly broker: BrokerDescription } {
  let best = { view: first, broker: inFirst };
  for (const view of others) {
    const broker = brokerIn(view, inFirst.nodeId);
    // A view with older metadata has not examined the newest replicas.
    if (broker?.alive !== true || broker.replicas < inFirst.replicas) continue;
    const isBetter = !best.broker.alive || broker.incompleteReplicas < best.broker.incompleteReplicas;
    if (isBetter) best = { view, broker };
  }
  return best;
}

function countLeaderless(first: BrokerView, others: readonly BrokerView[]): number {
  let ids = first.leaderlessIds;
  for (const other of others) {
    const leaderless = new Set(other.leaderlessIds);
    ids = ids.filter((id) => id > other.highestId || leaderless.has(id));
  }
  return ids.length;
}

/** Whether the merged views leave a problem standing, which one broker has derived from its own, older view. */
export function isUpheld({ kind, nodeId }: Pick<Problem, "kind" | "nodeId">, merged: MergedViews): boolean {
  const { brokers, answeredBy, brokenLinks, controllerNodeId, leaderlessPartitions } = merged;
  if (kind === "BROKER_DOWN") return brokers.some((broker) => broker.nodeId === nodeId && !broker.alive);
  if (kind === "CONTROLLER_MISSING") return controllerNodeId === 0;
  if (kind === "PARTITIONS_LEADERLESS") return leaderlessPartitions > 0;
  if (kind !== "LINK_BROKEN") return true;
  // `brokenLinks` replaces these problems, unless the brokers at the ends of the link have not answered.
  return brokenLinks.length === 0 && brokers.some((broker) => broker.alive && !answeredBy.includes(broker.nodeId));
}
