import type { NodeId } from "../../../base/ids.ts";
import { type Sliced, visitEach } from "../../../base/scheduler/sliced.ts";
import { allTopics } from "../all-topics.ts";
import { countRacks, machineOf } from "../failure-domains.ts";
import { isLost } from "../lost-broker.ts";
import { finalBrokers } from "../metadata/partition-move.ts";
import type { BrokerInfo, ClusterView, TopicInfo } from "../view.ts";

export type ChooserView = Pick<ClusterView, "brokers" | "broker" | "topics" | "topic" | "isAlive">;

/** The replicas and preferred leaders of each broker, when all moves are complete. */
class Load {
  readonly #replicas = new Map<NodeId, number>();
  readonly #leaders = new Map<NodeId, number>();

  add({ assignments }: TopicInfo): this {
    for (const partition of assignments) this.count(finalBrokers(partition), 1);
    return this;
  }

  replicas(nodeId: NodeId): number {
    return this.#replicas.get(nodeId) ?? 0;
  }

  leaders(nodeId: NodeId): number {
    return this.#leaders.get(nodeId) ?? 0;
  }

  count(brokers: readonly NodeId[], sign: 1 | -1): void {
    for (const nodeId of brokers) this.#replicas.set(nodeId, this.replicas(nodeId) + sign);
    if (brokers[0] !== undefined) this.#leaders.set(brokers[0], this.leaders(brokers[0]) + sign);
  }
}

/**
 * Chooses brokers for the partitions of one topic after the other, when replicas must leave a broker or their number
 * changes. Machines come first, then racks, then the replicas of the same topic, then all replicas. Partitions of one
 * topic tend to have the same size, so the bytes are spread too.
 */
export class BrokerChooser {
  readonly #view: ChooserView;
  readonly #hasRoom: (broker: NodeId) => boolean;
  readonly #cluster = new Load();
  #topic: { readonly info: TopicInfo; readonly load: Load } | undefined;

  private constructor(view: ChooserView, hasRoom: (broker: NodeId) => boolean) {
    this.#view = view;
    this.#hasRoom = hasRoom;
  }

  static *of(view: ChooserView, hasRoom: (broker: NodeId) => boolean): Sliced<BrokerChooser> {
    const chooser = new BrokerChooser(view, hasRoom);
    yield* visitEach(allTopics(view), (topic) => chooser.#cluster.add(topic));
    return chooser;
  }

  /**
   * Returns `count` brokers for a partition that would otherwise end on `before`, and keeps as many of these as
   * possible. None of them is leaving. Returns undefined if too few brokers are connected and have room, or if the only
   * machines without a replica have no such broker at present. The same holds for racks, if the partition would
   * otherwise be in fewer racks with the same number of replicas.
   *
   * @param present the brokers that have a replica now. They are dropped last and added first, because they need no
   *   copy
   * @param fits whether a copy keeps the disk of a broker within its limit. Other brokers are a last resort, or needed
   *   for a machine or a rack
   */
  choose(
    topic: TopicInfo,
    before: readonly NodeId[],
    count: number,
    present = before,
    fits = (_: NodeId) => true,
  ): readonly NodeId[] | undefined {
    if (this.#topic?.info !== topic) this.#topic = { info: topic, load: new Load().add(topic) };
    const { load } = this.#topic;
    const chosen = this.#kept(before);
    const loadOf = (nodeId: NodeId): readonly number[] => [load.replicas(nodeId), this.#cluster.replicas(nodeId)];
    while (chosen.length > count) {
      const dropped = least(chosen, (nodeId) => [
        -this.#onMachineOf(nodeId, chosen),
        Number(this.#view.isAlive(nodeId)),
        Number(present.includes(nodeId)),
        -this.#inRackOf(nodeId, chosen),
        Number(this.#areDrained(chosen.filter((other) => other !== nodeId))),
        ...loadOf(nodeId).map((figure) => -figure),
      ]);
      chosen.splice(chosen.indexOf(dropped as NodeId), 1);
    }
    while (chosen.length < count) {
      const free = this.#view
        .brokers()
        .filter((broker) => this.#takesReplicas(broker) && !chosen.includes(broker.nodeId));
      const added = least(
        free.map(({ nodeId }) => nodeId),
        (nodeId) => [
          this.#onMachineOf(nodeId, chosen),
          this.#inRackOf(nodeId, chosen),
          Number(this.#areDrained([...chosen, nodeId])),
          Number(!present.includes(nodeId)),
          Number(!fits(nodeId)),
          ...loadOf(nodeId),
        ],
      );
      if (added === undefined || (this.#onMachineOf(added, chosen) > 0 && this.#hasUnusedMachine(chosen)))
        return undefined;
      if (count === before.length && this.#inRackOf(added, chosen) > 0 && this.#canRegainRack(chosen, before))
        return undefined;
      chosen.push(added);
    }
    const leader = this.#stayOrSuccessor(before[0] as NodeId, before);
    const first =
      leader !== undefined && chosen.includes(leader)
        ? leader
        : least(chosen, (nodeId) => [load.leaders(nodeId), this.#cluster.leaders(nodeId)]);
    const target = [first as NodeId, ...chosen.filter((nodeId) => nodeId !== first)];
    for (const counted of [load, this.#cluster]) {
      counted.count(before, -1);
      counted.count(target, 1);
    }
    return target;
  }

  /** Returns the best of the brokers that are down or full, for a partition for which `choose` finds too few. */
  awaited(before: readonly NodeId[]): NodeId | undefined {
    const kept = this.#kept(before);
    const unable = this.#view
      .brokers()
      .filter((broker) => broker.state !== "leaving" && !this.#takesReplicas(broker) && !kept.includes(broker.nodeId));
    const lost = unable.filter(isLost).map(({ nodeId }) => nodeId);
    return least(
      unable.map(({ nodeId }) => nodeId),
      (nodeId) => [Number(lost.includes(nodeId)), this.#onMachineOf(nodeId, kept), this.#inRackOf(nodeId, kept)],
    );
  }

  /**
   * Returns the brokers that stay, and the successors of the others. A successor is left out if its machine has another
   * replica.
   */
  #kept(before: readonly NodeId[]): NodeId[] {
    const all = [...new Set(before.flatMap((nodeId) => this.#stayOrSuccessor(nodeId, before) ?? []))];
    const staying = all.filter((nodeId) => before.includes(nodeId));
    return all.filter(
      (nodeId, at) => staying.includes(nodeId) || this.#onMachineOf(nodeId, [...staying, ...all.slice(0, at)]) === 0,
    );
  }

  /** Returns the broker itself if it stays in the cluster, otherwise its successor if that can take the replica. */
  #stayOrSuccessor(nodeId: NodeId, before: readonly NodeId[]): NodeId | undefined {
    const broker = this.#view.broker(nodeId);
    if (broker?.state !== "leaving") return broker?.nodeId;
    const successor = broker.successor === undefined ? undefined : this.#view.broker(broker.successor);
    return successor === undefined || successor.state === "leaving" || before.includes(successor.nodeId)
      ? undefined
      : successor.nodeId;
  }

  #takesReplicas({ nodeId, state }: BrokerInfo): boolean {
    return state !== "leaving" && this.#view.isAlive(nodeId) && this.#hasRoom(nodeId);
  }

  /** If all brokers of a partition are drained, one of them must lead it nevertheless. */
  #areDrained(brokers: readonly NodeId[]): boolean {
    return brokers.every((nodeId) => this.#view.broker(nodeId)?.state === "drained");
  }

  #hasUnusedMachine(chosen: readonly NodeId[]): boolean {
    const isUnused = ({ nodeId }: BrokerInfo): boolean =>
      !chosen.includes(nodeId) && this.#onMachineOf(nodeId, chosen) === 0;
    return this.#view.brokers().some((broker) => broker.state !== "leaving" && !isLost(broker) && isUnused(broker));
  }

  /** Whether `chosen` is in fewer racks than `before`, and a further rack has a broker that stays. */
  #canRegainRack(chosen: readonly NodeId[], before: readonly NodeId[]): boolean {
    if (racksOf(this.#view, chosen) >= racksOf(this.#view, before)) return false;
    const isUnused = ({ nodeId }: BrokerInfo): boolean =>
      !chosen.includes(nodeId) && this.#inRackOf(nodeId, chosen) + this.#onMachineOf(nodeId, chosen) === 0;
    return this.#view.brokers().some((broker) => broker.state !== "leaving" && !isLost(broker) && isUnused(broker));
  }

  /** Counts the other brokers among `chosen` that are on the broker's machine. */
  #onMachineOf(nodeId: NodeId, chosen: readonly NodeId[]): number {
    const machineAt = (id: NodeId): string => machineOf(this.#view.broker(id) ?? { nodeId: id });
    const machine = machineAt(nodeId);
    return chosen.filter((other) => other !== nodeId && machineAt(other) === machine).length;
  }

  /** Counts the other brokers among `chosen` that are in the broker's rack. */
  #inRackOf(nodeId: NodeId, chosen: readonly NodeId[]): number {
    const rack = this.#view.broker(nodeId)?.rack;
    return rack === ""
      ? 0
      : chosen.filter((other) => other !== nodeId && this.#view.broker(other)?.rack === rack).length;
  }
}

export const racksOf = (view: ChooserView, brokers: readonly NodeId[]): number =>
  countRacks(brokers.flatMap((nodeId) => view.broker(nodeId) ?? []));

/** Returns the first broker with the lowest figures, which are compared in their order. */
function least(brokers: readonly NodeId[], figuresOf: (nodeId: NodeId) => readonly number[]): NodeId | undefined {
  let best: { readonly nodeId: NodeId; readonly figures: readonly number[] } | undefined;
  for (const nodeId of brokers) {
    const figures = figuresOf(nodeId);
    const difference = best?.figures.map((figure, at) => (figures[at] ?? 0) - figure).find((one) => one !== 0) ?? 0;
    if (best === undefined || difference < 0) best = { nodeId, figures };
  }
  return best?.nodeId;
}
