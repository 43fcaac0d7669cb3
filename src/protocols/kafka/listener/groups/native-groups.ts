import { type CallContext, countdown, maySee } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import { filterInTurns } from "../../../../base/scheduler/long-lists.ts";
import type { QueueGroupInfo } from "../../../../core/cluster/queue-info.ts";
import { shownLeader } from "../../../../core/cluster/shown-leader.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import { awaitView } from "../../../../server/routing/await-view.ts";
import { firstPlace, partitionsOf } from "../../../../server/routing/describe-group.ts";
import { committedOffsets } from "../../../../server/routing/group-offsets.ts";
import { askPartitions } from "../../../../server/routing/queues/ask-partitions.ts";
import { forPartitions, reportQueues } from "../../../../server/routing/queues/queue-groups.ts";
import type { DescribedGroup } from "../../protocol/generated/describe-groups.ts";
import { NATIVE_OFFSET_METADATA } from "../../protocol/native-offset-metadata.ts";
import type { KafkaRouting } from "../../service/kafka-routing.ts";
import {
  type KafkaGroupOffset,
  type KafkaGroupSummary,
  kafkaCoordinatorOf,
} from "../../state/groups/kafka-groups-port.ts";
import { ShareMembers } from "../share-groups/share-members.ts";
import { describeConsumers, describeWorkers } from "./native-members.ts";

/** The longest wait for other brokers. One partition without a leader must not make a lag exporter time out. */
const WAIT_MS_MAX = 5_000;

export interface FetchedOffset extends KafkaGroupOffset {
  /** Whether the leader of the partition has not answered. */
  readonly isUnavailable?: boolean;
}

/**
 * Shows Quire's consumer groups and queue groups to Kafka tools. All groups with one name appear as one classic group.
 *
 * A group is listed by the Kafka coordinator of its name, because tools send their next requests to the broker that has
 * listed it. Groups keep their plain names, so the same rules and dashboards apply.
 */
export class NativeGroups {
  readonly #routing: KafkaRouting;
  #queues = { version: -1, byName: new Map<string, QueueGroupInfo[]>() };

  constructor(routing: KafkaRouting) {
    this.#routing = routing;
  }

  /**
   * Returns the visible names for which FindCoordinator names this broker.
   *
   * @throws QuireError if the coordinators cannot be created
   */
  async namesHere(call: CallContext): Promise<string[]> {
    const { view, groups, scheduler } = this.#routing;
    const all = new Set([...groups.groups().map(({ name }) => name), ...this.#queuesByName.keys()]);
    const names = await filterInTurns(
      scheduler.of(call),
      all,
      (name) => maySee(call, "group", name) && this.has(name, call),
    );
    if (names.length === 0) return [];
    await this.#routing.kafkaCalls.ensureCoordinators(call);
    const coordinatorOf = (name: string): number | undefined => {
      const partition = view.partition(kafkaCoordinatorOf(name));
      return partition && shownLeader(view, partition.replicaSetId)?.nodeId;
    };
    const areLed = (): boolean => names.every((name) => coordinatorOf(name) !== undefined);
    if (!areLed()) await awaitView(this.#routing, WAIT_MS_MAX, call.signal, areLed);
    return names.filter((name) => coordinatorOf(name) === view.self);
  }

  has(name: string, call: CallContext): boolean {
    return this.#routing.groups.group(name) !== undefined || this.queuesOf(name, call).length > 0;
  }

  /** Returns the queue groups with a name, in the topics that the caller may see. */
  queuesOf(name: string, call: CallContext): QueueGroupInfo[] {
    return (this.#queuesByName.get(name) ?? []).filter(({ topic }) => maySee(call, "topic", topic));
  }

  async summarize(names: readonly string[], call: CallContext): Promise<KafkaGroupSummary[]> {
    const queues = names.flatMap((name) => this.queuesOf(name, call));
    const reports = await reportQueues(this.#routing, queues, call);
    const working = new Set(queues.filter((_, at) => reports[at]?.workers.length !== 0).map(({ name }) => name));
    const hasMembers = (name: string): boolean =>
      working.has(name) || (this.#routing.groups.group(name)?.members.size ?? 0) > 0 || this.#hasShareMembers(name);
    return names.map((groupId) => ({
      groupId,
      type: "classic",
      protocolType: "consumer",
      state: hasMembers(groupId) ? "Stable" : "Empty",
    }));
  }

  async describe(groupId: string, call: CallContext): Promise<DescribedGroup> {
    const routing = this.#routing;
    const group = routing.groups.group(groupId);
    const [consumers, workers] = await Promise.all([
      group === undefined ? [] : describeConsumers(routing, group, this.#soon(call)),
      describeWorkers(routing, this.queuesOf(groupId, call), call),
    ]);
    const members = [...consumers, ...workers];
    return {
      groupId,
      groupState: members.length > 0 ? "Stable" : "Empty",
      protocolType: "consumer",
      protocolData: group?.protocol ?? group?.strategy ?? "queue",
      members,
    };
  }

  /**
   * Returns the offsets in the visible topics. If a consumer group and a queue group share a name and a partition, the
   * lower offset counts.
   */
  async offsets(name: string, isWanted: (at: TopicPartition) => boolean, call: CallContext): Promise<FetchedOffset[]> {
    const routing = this.#routing;
    const group = routing.groups.group(name);
    const queries = (group === undefined ? [] : partitionsOf(routing, group, undefined, firstPlace))
      .filter((at) => isWanted(at) && maySee(call, "topic", at.topic))
      .map(({ topic, partition }) => ({ topic, partition, group: name, owner: undefined }));
    const requests = this.queuesOf(name, call).flatMap((queue) =>
      forPartitions(routing, queue, { kind: "position" }).filter(isWanted),
    );
    const soon = this.#soon(call);
    const [commits, positions] = await Promise.all([
      committedOffsets(routing, queries, soon),
      askPartitions<"position">(routing, requests, soon),
    ]);
    const outcomes = [...commits, ...positions].map((found) => (found instanceof QuireError ? found : found.offset));
    const lowest = new Map<string, FetchedOffset>();
    for (const [at, { topic, partition }] of [...queries, ...requests].entries()) {
      const outcome = outcomes[at];
      if (outcome === undefined) continue;
      const key = `${topic}/${partition}`;
      const offset = outcome instanceof QuireError ? -1 : Math.min(outcome, lowest.get(key)?.offset ?? outcome);
      lowest.set(key, {
        topic,
        partition,
        offset,
        leaderEpoch: -1,
        metadata: NATIVE_OFFSET_METADATA,
        isHeld: false,
        isUnavailable: offset < 0,
      });
    }
    return [...lowest.values()];
  }

  /** Leaves out the groups of AMQP queues, whose names users have not chosen. */
  get #queuesByName(): ReadonlyMap<string, readonly QueueGroupInfo[]> {
    const { queues } = this.#routing;
    if (queues.view.version !== this.#queues.version) {
      const shown = queues.view.groups().filter(({ amqp }) => amqp === undefined);
      this.#queues = { version: queues.view.version, byName: Map.groupBy(shown, ({ name }) => name) };
    }
    return this.#queues.byName;
  }

  /** The coordinator may have moved since the name was chosen. */
  #hasShareMembers(name: string): boolean {
    try {
      return ShareMembers.at(this.#routing, name).of(name).size > 0;
    } catch (thrown) {
      if (thrown instanceof QuireError) return false;
      throw thrown;
    }
  }

  #soon(call: CallContext): CallContext {
    return { ...call, remainingMs: countdown(this.#routing.clock, Math.min(WAIT_MS_MAX, call.remainingMs())) };
  }
}
