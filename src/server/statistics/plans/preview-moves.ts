/** Tells an operator what a change would move, before it starts. */

import { sumOf } from "../../../base/algorithms/sum-of.ts";
import { unreachable } from "../../../base/assert.ts";
import type { NodeId } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import { runSliced } from "../../../base/scheduler/sliced.ts";
import { plural } from "../../../base/text/format.ts";
import type { PlannedMove } from "../../../core/cluster/balance/balance-types.ts";
import type { Work } from "../../../core/cluster/balance/estimate-duration.ts";
import { planBalance } from "../../../core/cluster/balance/plan-balance.ts";
import { countMachines } from "../../../core/cluster/failure-domains.ts";
import { isLost } from "../../../core/cluster/lost-broker.ts";
import type { MoveRequest } from "../../../core/cluster/move-info.ts";
import { countDomainLosses } from "../../../core/cluster/moves/plan-evacuation.ts";
import { shownLeader } from "../../../core/cluster/shown-leader.ts";
import { type MeasuredCluster, type MeasureOptions, measureCluster } from "./measure-cluster.ts";

export type PreviewGoal =
  | { readonly kind: "rebalance" }
  | { readonly kind: "removal"; readonly nodeId: NodeId; readonly successor: NodeId | undefined }
  | { readonly kind: "move"; readonly move: MoveRequest }
  | { readonly kind: "replica-count"; readonly topic: string; readonly replicas: number };

interface Load {
  replicas: number;
  leaders: number;
  bytes: number;
}

/** `PlanMovesResponse` in operations.proto describes the fields. */
export interface Preview {
  readonly work: Work;
  readonly bytes: number;
  readonly moves: readonly PlannedMove[];
  readonly partial: boolean;
  readonly brokers: readonly { readonly nodeId: NodeId; readonly before: Load; readonly after: Load }[];
  readonly notes: readonly string[];
}

const NO_LIST = { moves: [], partial: false, brokers: [], notes: [] } as const;
const BROKERS_NAMED_MAX = 10;

export async function previewMoves(options: MeasureOptions, goal: PreviewGoal): Promise<Preview> {
  const cluster = await measureCluster(options);
  switch (goal.kind) {
    case "rebalance":
      return await previewRebalance(options, cluster);
    case "removal":
      return await previewRemoval(options, cluster, goal);
    case "move":
      return previewMove(options, cluster, goal.move);
    case "replica-count":
      return previewReplicaCount(options, cluster, goal);
    default:
      return unreachable(goal);
  }
}

async function previewRebalance({ view, lane }: MeasureOptions, cluster: MeasuredCluster): Promise<Preview> {
  const all = await runSliced(lane, planBalance(cluster, { kind: "rebalance" }));
  const moves = all.slice(0, limits.movesPerPlan);
  const loads = new Map(cluster.brokers.map(({ nodeId }) => [nodeId, { nodeId, before: noLoad(), after: noLoad() }]));
  const add = (side: "before" | "after", replicas: readonly NodeId[], bytes: number): void => {
    for (const nodeId of replicas) {
      const load = loads.get(nodeId)?.[side] ?? noLoad();
      load.replicas += 1;
      load.bytes += bytes;
      if (nodeId === replicas[0]) load.leaders += 1;
    }
  };
  const targets = new Map(moves.map(({ topic, partition, target }) => [`${topic}/${partition}`, target]));
  await runSliced(
    lane,
    (function* () {
      for (const { topic, partition, replicas, bytes } of cluster.partitions) {
        add("before", replicas, bytes);
        add("after", targets.get(`${topic}/${partition}`) ?? replicas, bytes);
        yield;
      }
    })(),
  );
  const where = (holds: (broker: MeasuredCluster["brokers"][number]) => boolean): NodeId[] =>
    cluster.brokers.filter(holds).map(({ nodeId }) => nodeId);
  const moving = cluster.partitions.filter(({ isFixed }) => isFixed).length;
  const notes = [
    ...about(
      where(({ nodeId }) => !view.isAlive(nodeId)),
      "Left out with their partitions, because not connected",
    ),
    ...about(
      where(({ nodeId, isAvailable }) => !isAvailable && view.isAlive(nodeId)),
      "Left out with their partitions, because drained or leaving",
    ),
    ...about(cluster.silent, "No report of sizes and room has come from"),
    ...about(
      where(({ nodeId, isAvailable, roomBytes }) => isAvailable && roomBytes <= 0 && !cluster.silent.includes(nodeId)),
      "Too full to receive replicas (balance.diskPercentMax)",
    ),
    ...(moving === 0 ? [] : [`The plan assumes the end of ${plural(moving, "move")} under way.`]),
  ];
  return { ...workOf(moves), moves, partial: all.length > moves.length, brokers: [...loads.values()], notes };
}

async function previewRemoval(
  { view, lane }: MeasureOptions,
  cluster: MeasuredCluster,
  { nodeId, successor }: PreviewGoal & { kind: "removal" },
): Promise<Preview> {
  const has = (replicas: readonly { readonly nodeId: NodeId }[] = []): boolean =>
    replicas.some((replica) => replica.nodeId === nodeId);
  const affected = cluster.partitions.filter(
    (at) => at.replicas.includes(nodeId) || (at.isFixed && has(view.partition(at)?.replicas)),
  );
  const copies = affected.map(({ replicas, bytes, copyBytes = bytes }) => ({ replicas, bytes: copyBytes }));
  const bytes = sumOf(copies, (copy) => copy.bytes);
  const receivers = cluster.brokers.filter((broker) =>
    successor === undefined ? broker.nodeId !== nodeId && broker.isAvailable : broker.nodeId === successor,
  );
  const notes = aboutRoom(
    (receiver) => cluster.silent.includes(receiver) || !view.isAlive(receiver),
    receivers,
    sumOf(affected, (partition) => partition.bytes),
  );
  if (!view.isAlive(nodeId)) notes.push(...aboutLeaderless(view, affected));
  const losses = await runSliced(lane, countDomainLosses(view, { nodeId, successor }));
  if (losses.machines > 0) {
    notes.push(
      `${plural(losses.machines, "partition")} will have several replicas on one machine, which fail together. ` +
        "To avoid that, add a machine first.",
    );
  }
  if (losses.racks > 0)
    notes.push(
      `${plural(losses.racks, "partition")} will be in fewer racks. ` +
        "To avoid that, replace the broker with one in its rack.",
    );
  // The leaving broker hands its leaderships over, so the other brokers of each partition send it.
  const sentBytesMax = mostBytes(copies, ({ replicas }) =>
    replicas.length === 1 ? replicas : replicas.filter((other) => other !== nodeId),
  );
  return {
    ...NO_LIST,
    notes,
    bytes,
    work: { moves: affected.length, sentBytesMax, receivedBytesMax: bytes / Math.max(1, receivers.length) },
  };
}

function aboutRoom(
  isUnknown: (nodeId: NodeId) => boolean,
  receivers: MeasuredCluster["brokers"],
  bytes: number,
): string[] {
  if (receivers.length === 0 || bytes <= receivers.reduce((sum, { roomBytes }) => sum + Math.max(0, roomBytes), 0))
    return [];
  const unknown = receivers.map(({ nodeId }) => nodeId).filter(isUnknown);
  if (unknown.length > 0)
    return about(unknown, "The room for the replicas was not checked, because no report has come from");
  return [
    "The disks that receive the replicas will be nearly full, or too small. Add a broker first, or shorten retention.",
  ];
}

function aboutLeaderless(view: MeasureOptions["view"], partitions: MeasuredCluster["partitions"]): string[] {
  const leaderless = partitions.filter((at) => {
    const info = view.partition(at);
    return info !== undefined && shownLeader(view, info.replicaSetId) === undefined;
  });
  const [first] = leaderless;
  if (first === undefined) return [];
  const which = `${plural(leaderless.length, "partition")} without a leader, such as ${first.topic}/${first.partition}`;
  return [
    `The removal waits for ${which}. ` +
      "If the broker is lost for good, delete such topics, or see: quire doctor recover --help",
  ];
}

function previewMove({ view }: MeasureOptions, cluster: MeasuredCluster, move: MoveRequest): Preview {
  const info = view.partition(move);
  const present = info?.replicas.map(({ nodeId }) => nodeId) ?? [];
  const { bytes = 0, copyBytes = bytes } =
    cluster.partitions.find(({ topic, partition }) => topic === move.topic && partition === move.partition) ?? {};
  const added = cluster.brokers.filter(({ nodeId }) => move.target.includes(nodeId) && !present.includes(nodeId));
  const moves =
    present.join() === move.target.join() && info?.move === undefined
      ? []
      : [{ ...move, present, bytes: added.length * copyBytes }];
  const racksOf = (nodeIds: readonly NodeId[]): number =>
    new Set(nodeIds.map((nodeId) => view.broker(nodeId)?.rack || nodeId)).size;
  const where = (holds: (broker: (typeof added)[number]) => boolean): NodeId[] =>
    added.filter(holds).map(({ nodeId }) => nodeId);
  const targets = cluster.brokers.filter(({ nodeId }) => move.target.includes(nodeId));
  const machines = countMachines(targets);
  const notes = [
    ...(machines < targets.length
      ? [`The ${move.target.length} replicas will be on only ${plural(machines, "machine")}.`]
      : []),
    ...(racksOf(move.target) < racksOf(present)
      ? [`The replicas will be in ${plural(racksOf(move.target), "rack")} instead of ${racksOf(present)}.`]
      : []),
    ...about(
      where(({ nodeId }) => !view.isAlive(nodeId)),
      "The move waits until these are connected",
    ),
    ...about(
      where(({ nodeId, roomBytes }) => view.isAlive(nodeId) && !cluster.silent.includes(nodeId) && roomBytes < bytes),
      "Nearly full after the move",
    ),
  ];
  return { ...NO_LIST, ...workOf(moves), moves, notes };
}

function previewReplicaCount(
  { view }: MeasureOptions,
  { partitions, brokers }: MeasuredCluster,
  { topic, replicas }: PreviewGoal & { kind: "replica-count" },
): Preview {
  const affected = partitions.filter(
    (partition) => partition.topic === topic && partition.replicas.length !== replicas,
  );
  const copies = affected.map((partition) => ({
    ...partition,
    bytes: (partition.copyBytes ?? partition.bytes) * Math.max(0, replicas - partition.replicas.length),
  }));
  const bytes = copies.reduce((sum, copy) => sum + copy.bytes, 0);
  const sentBytesMax = mostBytes(copies, (copy) => copy.replicas.slice(0, 1));
  const receivers = Math.min(affected.length, brokers.filter(({ isAvailable }) => isAvailable).length);
  const usable = view.brokers().filter((broker) => broker.state !== "leaving" && !isLost(broker));
  const machines = countMachines(usable);
  const notes =
    machines < Math.min(replicas, usable.length)
      ? [`The ${replicas} replicas of each partition will be on only ${plural(machines, "machine")}.`]
      : [];
  return {
    ...NO_LIST,
    notes,
    bytes,
    work: { moves: affected.length, sentBytesMax, receivedBytesMax: bytes / Math.max(1, receivers) },
  };
}

const workOf = (moves: readonly PlannedMove[]): Pick<Preview, "work" | "bytes"> => ({
  bytes: moves.reduce((sum, { bytes }) => sum + bytes, 0),
  work: {
    moves: moves.length,
    sentBytesMax: mostBytes(moves, ({ present }) => present.slice(0, 1)),
    receivedBytesMax: mostBytes(moves, ({ target, present }) => target.filter((nodeId) => !present.includes(nodeId))),
  },
});

/** Divides the bytes of each item among its brokers, and returns the highest sum of a broker. */
function mostBytes<Item extends { readonly bytes: number }>(
  items: readonly Item[],
  brokersOf: (item: Item) => readonly NodeId[],
): number {
  const sums = new Map<NodeId, number>();
  for (const item of items) {
    const brokers = brokersOf(item);
    for (const nodeId of brokers) sums.set(nodeId, (sums.get(nodeId) ?? 0) + item.bytes / brokers.length);
  }
  return Math.max(0, ...sums.values());
}

const noLoad = (): Load => ({ replicas: 0, leaders: 0, bytes: 0 });

/** Returns a note about some brokers, or none if there are no such brokers. */
function about(nodeIds: readonly NodeId[], text: string): string[] {
  const more = nodeIds.length > BROKERS_NAMED_MAX ? ` and ${nodeIds.length - BROKERS_NAMED_MAX} more` : "";
  return nodeIds.length === 0
    ? []
    : [
        `${text}: ${nodeIds.length === 1 ? "broker" : "brokers"} ` +
          `${nodeIds.slice(0, BROKERS_NAMED_MAX).join(", ")}${more}.`,
      ];
}
