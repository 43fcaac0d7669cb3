import type { NodeId } from "../../../base/ids.ts";
import { type Sliced, visitEach } from "../../../base/scheduler/sliced.ts";
import { allTopics } from "../all-topics.ts";
import { countMachines, machineOf } from "../failure-domains.ts";
import { isLost } from "../lost-broker.ts";
import { lackOfBrokers } from "../metadata/check-leaving.ts";
import { everyReplica, finalBrokers } from "../metadata/partition-move.ts";
import type { MoveRequest } from "../move-info.ts";
import type { BrokerInfo, PartitionInfo, TopicInfo, TopicPartition } from "../view.ts";
import { BrokerChooser, type ChooserView, racksOf } from "./choose-brokers.ts";
import { hasStalledMove } from "./stalled-move.ts";

export interface Sizes {
  /** `roomBytes` is the amount that moves may add to a disk within its limit. */
  readonly brokers: readonly { readonly nodeId: NodeId; readonly roomBytes: number }[];
  readonly partitions: readonly (TopicPartition & { readonly bytes: number })[];
}

export interface Evacuation {
  readonly moves: readonly MoveRequest[];
  /** The number of partitions for which no other broker is connected and has room. */
  readonly stranded: number;
}

/**
 * Plans moves for the partitions that would otherwise keep a replica on a leaving broker. A disk that is missing in
 * `sizes` has no limit.
 */
export function* planEvacuation(
  view: ChooserView,
  hasRoom: (broker: NodeId) => boolean,
  sizes?: Sizes,
): Sliced<Evacuation> {
  const room = new Map(sizes?.brokers.map(({ nodeId, roomBytes }) => [nodeId, roomBytes]));
  const roomOf = (nodeId: NodeId): number => room.get(nodeId) ?? Number.POSITIVE_INFINITY;
  const partitionBytes = new Map<string, number>();
  yield* visitEach(sizes?.partitions ?? [], (at) => partitionBytes.set(`${at.topic}/${at.partition}`, at.bytes));
  const leaving = new Set(view.brokers().flatMap(({ nodeId, state }) => (state === "leaving" ? nodeId : [])));
  const moves: MoveRequest[] = [];
  let stranded = 0;
  let chooser: BrokerChooser | undefined;
  for (const topic of leaving.size === 0 ? [] : allTopics(view)) {
    for (const partition of topic.assignments) {
      yield;
      const before = finalBrokers(partition);
      if (!before.some((nodeId) => leaving.has(nodeId))) continue;
      chooser ??= yield* BrokerChooser.of(view, hasRoom);
      const present = partition.replicas.map(({ nodeId }) => nodeId);
      const bytes = partitionBytes.get(`${topic.name}/${partition.partition}`) ?? 0;
      const target = chooser.choose(topic, before, topic.replicas, present, (nodeId) => bytes <= roomOf(nodeId));
      for (const nodeId of target ?? [])
        if (!before.includes(nodeId) && !present.includes(nodeId)) room.set(nodeId, roomOf(nodeId) - bytes);
      if (target === undefined) stranded += 1;
      else moves.push({ topic: topic.name, partition: partition.partition, target });
    }
  }
  return { moves, stranded };
}

/** Returns why a replica of a leaving broker gets no move, with the remedy. */
export function* evacuationObstacle(
  view: ChooserView,
  hasRoom: (broker: NodeId) => boolean,
  leaving: NodeId,
): Sliced<string | undefined> {
  if (view.broker(leaving)?.state !== "leaving") return undefined;
  const staying = view.brokers().filter(({ state }) => state !== "leaving").length;
  const chooser = yield* BrokerChooser.of(view, hasRoom);
  for (const topic of allTopics(view)) {
    for (const partition of topic.assignments) {
      yield;
      const before = finalBrokers(partition);
      if (!before.includes(leaving) || chooser.choose(topic, before, topic.replicas) !== undefined) continue;
      // A topic that was placed just before the removal was stored, and created just after it, has escaped the checks
      // of both.
      const lack = lackOfBrokers(staying, [topic]);
      const awaited = chooser.awaited(before);
      if (lack !== undefined || awaited === undefined) return lack?.why;
      const state = view.isAlive(awaited) ? "whose disk is full; free space there" : "which is not connected; start it";
      return `${topic.name}/${partition.partition} needs broker ${awaited}, ${state}, or remove or replace it too`;
    }
  }
  return undefined;
}

/**
 * Plans the moves off a leaving broker again that were chosen before it got its successor: those that leave the
 * successor out, or wait for a broker that is down or full.
 */
export function* planSuccession(
  view: ChooserView,
  hasRoom: (broker: NodeId) => boolean,
  leaving: NodeId,
): Sliced<MoveRequest[]> {
  const successor = view.broker(leaving)?.successor;
  if (successor === undefined) return [];
  const chooser = yield* BrokerChooser.of(view, hasRoom);
  return yield* planEach(view, (topic, info) => {
    const { partition, replicas, move } = info;
    const present = replicas.map(({ nodeId }) => nodeId);
    if (move === undefined || !present.includes(leaving)) return undefined;
    const isStalled = hasStalledMove(info, (nodeId) => view.isAlive(nodeId) && hasRoom(nodeId));
    if (!isStalled && move.target.includes(successor)) return undefined;
    const target = chooser.choose(topic, present, topic.replicas);
    return target !== undefined && (isStalled || target.includes(successor))
      ? { topic: topic.name, partition, target }
      : undefined;
  });
}

/**
 * Gives the moves off a broker targets that keep its replicas, as if it were active already. They still empty other
 * leaving brokers.
 */
export function* planResumption(
  view: ChooserView,
  hasRoom: (broker: NodeId) => boolean,
  resumed: NodeId,
): Sliced<MoveRequest[]> {
  const brokers = view.brokers().map((broker): BrokerInfo => {
    const { state: _state, successor: _successor, ...active } = broker;
    return broker.nodeId === resumed ? active : broker;
  });
  const assumed = withBrokers(view, brokers);
  const chooser = yield* BrokerChooser.of(assumed, hasRoom);
  return yield* planEach(view, (topic, info) => {
    const present = info.replicas.map(({ nodeId }) => nodeId);
    if (!present.includes(resumed) || finalBrokers(info).includes(resumed)) return undefined;
    const emptiesOther = present.some((nodeId) => assumed.broker(nodeId)?.state === "leaving");
    // A change of the number of replicas continues as it was planned.
    if (!emptiesOther && present.length !== topic.replicas) return undefined;
    const withCopies = everyReplica(info).map(({ nodeId }) => nodeId);
    const target = chooser.choose(topic, present, topic.replicas, withCopies);
    return target && { topic: topic.name, partition: info.partition, target };
  });
}

/**
 * Counts the partitions that a removal would leave on fewer machines, and those in fewer racks. Brokers that are down
 * or full count as usable, because the removal waits for them. The partitions of other leaving brokers of the same
 * machine count too, because they may have waited for this broker.
 */
export function* countDomainLosses(
  view: ChooserView,
  { nodeId, successor }: { readonly nodeId: NodeId; readonly successor: NodeId | undefined },
): Sliced<{ readonly machines: number; readonly racks: number }> {
  const losses = { machines: 0, racks: 0 };
  const hasRacks = view.brokers().some(({ rack }) => rack !== "");
  if (!hasRacks && countMachines(view.brokers()) === view.brokers().length) return losses;
  const brokers = view
    .brokers()
    .map(
      (broker): BrokerInfo =>
        broker.nodeId === nodeId
          ? { ...broker, state: "leaving", ...(successor !== undefined && { successor }) }
          : broker,
    );
  const machine = machineOf(view.broker(nodeId) ?? { nodeId });
  const leaving = new Set(
    brokers.flatMap((broker) => (broker.state === "leaving" && machineOf(broker) === machine ? broker.nodeId : [])),
  );
  const lost = new Set(brokers.filter(isLost).map((broker) => broker.nodeId));
  const chooser = yield* BrokerChooser.of(
    { ...withBrokers(view, brokers), isAlive: (id) => !lost.has(id) },
    () => true,
  );
  const machinesOf = (nodeIds: readonly NodeId[]): number =>
    countMachines(nodeIds.flatMap((id) => view.broker(id) ?? []));
  for (const topic of allTopics(view)) {
    for (const before of topic.assignments.map(finalBrokers)) {
      yield;
      if (!before.some((id) => leaving.has(id))) continue;
      const after = chooser.choose(topic, before, topic.replicas) ?? before;
      if (machinesOf(after) < machinesOf(before)) losses.machines += 1;
      if (hasRacks && racksOf(view, after) < racksOf(view, before)) losses.racks += 1;
    }
  }
  return losses;
}

function* planEach(
  view: ChooserView,
  plan: (topic: TopicInfo, partition: PartitionInfo) => MoveRequest | undefined,
): Sliced<MoveRequest[]> {
  const moves: MoveRequest[] = [];
  for (const topic of allTopics(view)) {
    for (const partition of topic.assignments) {
      const move = plan(topic, partition);
      if (move !== undefined) moves.push(move);
      yield;
    }
  }
  return moves;
}

/** Returns a view that assumes other states of the brokers. */
export function withBrokers(view: ChooserView, brokers: readonly BrokerInfo[]): ChooserView {
  const byId = new Map(brokers.map((broker) => [broker.nodeId, broker]));
  return {
    brokers: () => brokers,
    broker: (id) => byId.get(id),
    topics: () => view.topics(),
    topic: (name) => view.topic(name),
    isAlive: (id) => view.isAlive(id),
  };
}
