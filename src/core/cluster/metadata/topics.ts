import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import type { NodeId, ReplicaSetId } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import { topicNotFound } from "../../../base/refusals.ts";
import { finish, type Sliced } from "../../../base/scheduler/sliced.ts";
import { companionOf } from "../../../base/topics/companion-topic.ts";
import { kafkaConfigsAfter } from "../../../base/topics/kafka-configs.ts";
import { checkQuorum } from "../../../base/topics/quorum-settings.ts";
import type { TopicInfo, TopicSettings, TopicSpec } from "../view.ts";
import { growthsAfter, type RecordFences, withFences } from "./growths.ts";
import type { MetadataChange } from "./metadata-change.ts";
import { type Applied, type ApplyContext, type MetadataSection, NO_CHANGE } from "./metadata-section.ts";
import type { MetadataSections } from "./metadata-sections.ts";
import { everyReplica, quorumsOf, resized, type StoredMove } from "./partition-move.ts";
import {
  createPartitions,
  type PartitionRow,
  partitionOf,
  replaceReplica,
  rowOf,
  type StoredPartition,
} from "./partitions.ts";
import { wasAppendedWith } from "./replayed-level.ts";
import { ReplicaCounts } from "./replica-counts.ts";
import type { ReplicaIds } from "./replica-ids.ts";
import { SavedRows } from "./saved-rows.ts";
import type { StagedSeeds } from "./store-section.ts";

export interface StoredTopic extends TopicInfo {
  readonly assignments: readonly StoredPartition[];
}

export interface CreateTopic {
  readonly kind: "create-topic";
  readonly topicId: string;
  /**
   * The creation time of the topic at feature level 1. At higher levels, the time at which the controller appended the
   * command is used instead.
   */
  readonly createdMs: number;
  readonly spec: TopicSpec;
  /** The brokers of each partition's replicas, starting with the preferred leader. */
  readonly placements: readonly (readonly NodeId[])[];
  /** Present for a topic that begins from the object store. */
  readonly attached?: {
    readonly seeds: StagedSeeds;
    readonly fields: Pick<TopicInfo, "createdMs" | "version" | "isReadOnly" | "growths">;
  };
}

interface UpdateTopic {
  readonly kind: "update-topic";
  readonly name: string;
  /** The command is refused if the topic `name` has another id when the command is applied. */
  readonly topicId: string;
  /**
   * The number of partitions that the topic had when `added` was chosen. If the number has changed, a command that adds
   * partitions is refused.
   */
  readonly partitionsBefore: number;
  /** See `TopicChange.ifVersion`. */
  readonly ifVersion?: number;
  /** The brokers of each new partition's replicas, starting with the preferred leader. */
  readonly added: readonly (readonly NodeId[])[];
  /** See `TopicChange`. */
  readonly keepOrder?: true;
  readonly fences?: readonly number[];
  /** Another number of replicas, and the brokers to which each existing partition moves. */
  readonly resize?: { readonly replicas: number; readonly targets: readonly (readonly NodeId[])[] };
  readonly writeQuorum?: number;
  readonly readQuorum?: number;
  readonly settings?: Partial<TopicSettings>;
}

interface DeleteTopic {
  readonly kind: "delete-topic";
  readonly name: string;
  /** The command is refused if the topic `name` has another id. */
  readonly topicId?: string;
  /** The command is refused unless the topic is read-only. */
  readonly ifReadOnly?: true;
}

interface TopicRow extends Omit<StoredTopic, "assignments" | "partitions"> {
  readonly rows: readonly PartitionRow[];
  /** The moves by the number of their partition. Absent if there are none. */
  readonly moves?: Readonly<Record<number, StoredMove>>;
}

interface SavedTopics {
  readonly topics: readonly TopicRow[];
}

export class Topics implements MetadataSection {
  readonly #topics = new Map<string, StoredTopic>();
  readonly #namesById = new Map<string, string>();
  readonly #counts = new ReplicaCounts();
  readonly #places = new Map<ReplicaSetId, { readonly topic: string; readonly partition: number }>();
  readonly #moving = new Set<ReplicaSetId>();

  readonly commands = {
    "create-topic": (command: CreateTopic, context: ApplyContext): Applied<StoredTopic> =>
      this.#create(command, context),
    "update-topic": (command: UpdateTopic, context: ApplyContext): Applied<StoredTopic> =>
      this.#update(command, context),
    "delete-topic": (command: DeleteTopic, { sections }: ApplyContext): Applied<undefined> =>
      this.#deleteWithCompanion(command, sections),
    "record-fences": (command: RecordFences, { sections }: ApplyContext): Applied<undefined> =>
      this.#recordFences(command, sections),
  };

  get all(): ReadonlyMap<string, StoredTopic> {
    return this.#topics;
  }

  /** The replica sets of the partitions that have a move. */
  get moving(): ReadonlySet<ReplicaSetId> {
    return this.#moving;
  }

  get counts(): Omit<ReplicaCounts, "replace"> {
    return this.#counts;
  }

  withId(topicId: string): StoredTopic | undefined {
    const name = this.#namesById.get(topicId);
    return name === undefined ? undefined : this.#topics.get(name);
  }

  hasPartition(id: ReplicaSetId): boolean {
    return this.#places.has(id);
  }

  partitionOf(id: ReplicaSetId): { readonly topic: StoredTopic; readonly partition: StoredPartition } | undefined {
    const place = this.#places.get(id);
    const topic = place && this.#topics.get(place.topic);
    const partition = place && topic?.assignments[place.partition];
    return topic && partition && { topic, partition };
  }

  /** @throws QuireError if the topic cannot be created now */
  checkCreate(spec: TopicSpec, placements: readonly (readonly NodeId[])[], sections: MetadataSections): void {
    const existing = this.#topics.get(spec.name);
    if (existing !== undefined) throw topicExists(existing, spec);
    checkQuorum({ n: spec.replicas, w: spec.writeQuorum, r: spec.readQuorum });
    checkPlacements(spec.replicas, placements, sections);
    this.#checkPartitions(0, placements.length);
  }

  /** Gives new ids to all partition replicas of a broker that has a new disk. */
  replaceReplicas(nodeId: NodeId, ids: ReplicaIds): MetadataChange {
    const partitions = [...this.#topics.values()].flatMap(({ assignments }) => assignments);
    const onBroker = partitions.filter((partition) =>
      everyReplica(partition).some((replica) => replica.nodeId === nodeId),
    );
    return this.replacePartitions(onBroker.map((partition) => replaceReplica(partition, nodeId, ids)));
  }

  /** Stores new states of existing partitions. */
  replacePartitions(changed: readonly StoredPartition[]): MetadataChange {
    const lists = new Map<string, StoredPartition[]>();
    for (const partition of changed) {
      const place = this.#places.get(partition.replicaSetId);
      assert(place !== undefined, "a replaced partition exists");
      const assignments = lists.get(place.topic) ?? [...this.#get(place.topic).assignments];
      assignments[place.partition] = partition;
      lists.set(place.topic, assignments);
      this.#noteMove(partition);
    }
    for (const [name, assignments] of lists) {
      const topic = this.#get(name);
      const changedTopic = { ...topic, assignments, version: topic.version + 1 };
      this.#topics.set(name, changedTopic);
      this.#counts.replace(topic, changedTopic);
    }
    return { ...NO_CHANGE, replicaSets: changed.map(({ replicaSetId }) => replicaSetId), topics: [...lists.keys()] };
  }

  save(): { readonly topics: SavedRows<TopicRow> } {
    return { topics: SavedRows.of(this.#topics.values(), topicRowOf) };
  }

  restore(saved: SavedTopics): void {
    finish(this.restoreInSlices(saved));
  }

  *restoreInSlices({ topics }: SavedTopics): Sliced<void> {
    for (const { rows, moves, ...topic } of topics) {
      const assignments = rows.map((row, partition) => ({
        ...partitionOf(row, partition, topic),
        ...(moves?.[partition] && { move: moves[partition] }),
      }));
      this.#set({ ...topic, partitions: assignments.length, assignments });
      yield;
    }
  }

  #create(
    { spec, topicId, createdMs, placements, attached }: CreateTopic,
    { sections, acceptedTimeMs = createdMs }: ApplyContext,
  ): Applied<StoredTopic> {
    this.checkCreate(spec, placements, sections);
    if (attached !== undefined) this.#checkAttach(topicId, attached.seeds, sections);
    const assignments = createPartitions({ first: 0, placements, quorums: spec }, sections.replicaIds);
    const topic: StoredTopic = {
      ...spec,
      topicId,
      createdMs: acceptedTimeMs,
      version: 1,
      partitions: assignments.length,
      assignments,
      ...attached?.fields,
    };
    this.#set(topic);
    sections.protocols.topicCreated(topic);
    if (attached !== undefined) sections.store.topicAttached(topic);
    return { result: topic, change: changeOf(topic) };
  }

  #update(command: UpdateTopic, { sections, index }: ApplyContext): Applied<StoredTopic> {
    const topic = this.#get(command.name);
    const { replicas = topic.replicas, targets = [] } = command.resize ?? {};
    const isOutdated = command.ifVersion !== undefined && command.ifVersion !== topic.version;
    if (
      isOutdated ||
      topic.topicId !== command.topicId ||
      (command.added.length + targets.length > 0 && topic.partitions !== command.partitionsBefore)
    ) {
      throw new QuireError(
        "CONFLICT",
        `topic ${command.name} was changed at the same time; read its current state, then try again`,
        { retryAfterMs: 100 },
      );
    }
    const quorums = {
      writeQuorum: command.writeQuorum ?? topic.writeQuorum,
      readQuorum: command.readQuorum ?? topic.readQuorum,
    };
    checkQuorum({ n: replicas, w: quorums.writeQuorum, r: quorums.readQuorum });
    checkPlacements(replicas, [...targets, ...command.added], sections);
    this.#checkPartitions(topic.partitions, command.added.length);
    const growths = command.added.length > 0 && growthsAfter(topic, topic.partitions + command.added.length, command);
    const kafkaConfigs =
      command.settings?.kafkaConfigs && kafkaConfigsAfter(topic.settings.kafkaConfigs, command.settings.kafkaConfigs);
    const added = createPartitions(
      { first: topic.partitions, placements: command.added, quorums },
      sections.replicaIds,
    );
    const existing = topic.assignments.map((partition) => {
      const target = targets[partition.partition];
      return target === undefined ? partition : resized(partition, target, quorumsOf(topic, partition), index);
    });
    const assignments = [...existing, ...added];
    const settings = { ...topic.settings, ...command.settings, ...(kafkaConfigs && { kafkaConfigs }) };
    const grown = added.length > 0 &&
      wasAppendedWith(sections, "firstPartitions") && {
        originalPartitions: topic.originalPartitions ?? topic.partitions,
      };
    const updated: StoredTopic = {
      ...topic,
      ...grown,
      ...(growths && { growths }),
      replicas,
      ...quorums,
      settings,
      assignments,
      partitions: assignments.length,
      version: topic.version + 1,
    };
    this.#set(updated);
    if (command.fences !== undefined) sections.queues.topicGrew(updated);
    return { result: updated, change: changeOf(updated) };
  }

  #recordFences({ topicId, fences }: RecordFences, { queues }: MetadataSections): Applied<undefined> {
    const topic = this.withId(topicId);
    if (topic?.growths === undefined) return { result: undefined, change: NO_CHANGE };
    const fenced = { ...topic, growths: withFences(topic.growths, fences), version: topic.version + 1 };
    this.#set(fenced);
    queues.topicGrew(fenced);
    return { result: undefined, change: { ...NO_CHANGE, topics: [topic.name] } };
  }

  /** One command deletes both, so that a new topic of the same name gets none of the waiting records. */
  #deleteWithCompanion(command: DeleteTopic, sections: MetadataSections): Applied<undefined> {
    const deleted = this.#delete(command, sections);
    const name = companionOf(command.name);
    if (!this.#topics.has(name) || !wasAppendedWith(sections, "companionTopics")) return deleted;
    // A queue or a mapping from an earlier feature level can have such a name by chance.
    const { protocols } = sections;
    if (protocols.queuesOfTopic(name).some(({ ownsTopic }) => ownsTopic) || protocols.deletionRefusal(name))
      return deleted;
    const own = deleted.change;
    const other = this.#delete({ kind: "delete-topic", name }, sections).change;
    const change = {
      ...other,
      ...own,
      topics: [...own.topics, ...other.topics],
      replicaSets: [...own.replicaSets, ...other.replicaSets],
      groups: [...new Set([...own.groups, ...other.groups])],
    };
    return { result: undefined, change };
  }

  /**
   * Deletes a topic. Its name can be used again immediately. Its ids are never used again, so replicas that have not
   * been removed from disk yet do no harm.
   */
  #delete(
    { name, topicId, ifReadOnly }: DeleteTopic,
    { groups, queues, protocols, store }: MetadataSections,
  ): Applied<undefined> {
    const topic = this.#get(name);
    if (topicId !== undefined && topicId !== topic.topicId) throw topicNotFound(name);
    if (ifReadOnly && !topic.isReadOnly) throw topicExists(topic, topic);
    const refusal = protocols.deletionRefusal(name);
    if (refusal !== undefined) throw refusal;
    this.#topics.delete(name);
    this.#namesById.delete(topic.topicId);
    this.#counts.replace(topic, undefined);
    const change = changeOf(topic);
    for (const id of change.replicaSets) {
      this.#places.delete(id);
      this.#moving.delete(id);
    }
    queues.topicDeleted(name);
    store.topicDeleted(topic);
    return {
      result: undefined,
      change: { ...change, ...protocols.topicDeleted(name), groups: groups.releaseDeleted(change.replicaSets) },
    };
  }

  /** Two topics with one id would write into one folder. */
  #checkAttach(topicId: string, seeds: StagedSeeds, { store }: MetadataSections): void {
    const topic = this.withId(topicId);
    if (topic !== undefined) throw topicExists(topic, topic);
    store.checkStaged(seeds);
  }

  #checkPartitions(before: number, added: number): void {
    if (before + added > limits.partitionsPerTopic || (before === 0 && added === 0)) {
      throw new QuireError(
        "INVALID_FIELD",
        `${before + added} partitions; a topic has 1 to ${limits.partitionsPerTopic}`,
        {
          fields: [{ field: "partitions", description: `1 to ${limits.partitionsPerTopic}` }],
        },
      );
    }
    if (this.#places.size + added > limits.partitionsPerCluster) {
      throw new QuireError(
        "QUOTA_EXCEEDED",
        `${this.#places.size} partitions and ${added} more; ` +
          `the limit of a cluster is ${limits.partitionsPerCluster}: delete topics that are not needed`,
      );
    }
  }

  #get(name: string): StoredTopic {
    const topic = this.#topics.get(name);
    if (topic === undefined) throw topicNotFound(name);
    return topic;
  }

  #set(topic: StoredTopic): void {
    this.#counts.replace(this.#topics.get(topic.name), topic);
    this.#topics.set(topic.name, topic);
    this.#namesById.set(topic.topicId, topic.name);
    for (const partition of topic.assignments) {
      this.#places.set(partition.replicaSetId, { topic: topic.name, partition: partition.partition });
      this.#noteMove(partition);
    }
  }

  #noteMove({ replicaSetId, move }: StoredPartition): void {
    if (move === undefined) this.#moving.delete(replicaSetId);
    else this.#moving.add(replicaSetId);
  }
}

export function topicRowOf({ assignments, partitions: _, ...topic }: StoredTopic): TopicRow {
  const moves = assignments.flatMap(({ partition, move }) => (move === undefined ? [] : [[partition, move] as const]));
  return {
    ...topic,
    rows: assignments.map((partition) => rowOf(partition, topic)),
    ...(moves.length > 0 && { moves: Object.fromEntries(moves) }),
  };
}

const changeOf = ({ name, assignments }: StoredTopic): MetadataChange => ({
  ...NO_CHANGE,
  topics: [name],
  replicaSets: assignments.map((partition) => partition.replicaSetId),
});

/** @throws QuireError CONFLICT unless each placement names `replicas` different brokers of the cluster */
export function checkPlacements(
  replicas: number,
  placements: readonly (readonly NodeId[])[],
  { brokers }: MetadataSections,
): void {
  for (const nodes of placements) {
    const areKnown = nodes.every((nodeId) => brokers.all.has(nodeId));
    if (areKnown && nodes.length === replicas && new Set(nodes).size === replicas) continue;
    throw new QuireError(
      "CONFLICT",
      `the placement ${nodes.join(", ")} does not name ${replicas} different brokers of this cluster; try again`,
      {
        retryAfterMs: 100,
      },
    );
  }
}

function topicExists(existing: StoredTopic, requested: TopicSpec): QuireError {
  const { name, topicId, partitions, replicas, writeQuorum, readQuorum } = existing;
  const isAsRequested =
    partitions === requested.partitions &&
    replicas === requested.replicas &&
    writeQuorum === requested.writeQuorum &&
    readQuorum === requested.readQuorum &&
    Object.entries(requested.settings).every(
      ([key, value]) => key === "kafkaConfigs" || existing.settings[key as keyof TopicSettings] === value,
    );
  const how = `${partitions} ${partitions === 1 ? "partition" : "partitions"}, N=${replicas} W=${writeQuorum} R=${readQuorum}`;
  return new QuireError(
    "TOPIC_ALREADY_EXISTS",
    `topic ${name} already exists, with ${how}${isAsRequested ? ", as requested" : ""}; ` +
      "update it, or choose another name",
    {
      details: {
        topic: name,
        topicId,
        partitions,
        replicas,
        writeQuorum,
        readQuorum,
        asRequested: isAsRequested ? "true" : "false",
      },
    },
  );
}
