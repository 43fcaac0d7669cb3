import { QuireError } from "../../../base/errors.ts";
import { METADATA_REPLICA_SET, type NodeId, replicaId } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import { checkTopicName } from "../../../base/names.ts";
import { checkOwnedTopicChange, partInUse } from "../../../base/queues/served-queue-guards.ts";
import { metadataNotRead, topicNotFound } from "../../../base/refusals.ts";
import { runSliced, type Sliced, visitEach } from "../../../base/scheduler/sliced.ts";
import { isInternalTopic } from "../../../base/topics/coordinator-topic.ts";
import { checkQuorum, majority } from "../../../base/topics/quorum-settings.ts";
import { checkSchemasChange } from "../../../base/topics/schemas-topic.ts";
import type { RecordedFence } from "../metadata/growths.ts";
import { finalBrokers } from "../metadata/partition-move.ts";
import type { CreateTopic, StoredTopic } from "../metadata/topics.ts";
import { BrokerChooser } from "../moves/choose-brokers.ts";
import type { ClusterAdmin, TopicChange, TopicInfo, TopicRequest, TopicSpec } from "../view.ts";
import { checkChosenPlacements } from "./check-chosen-placements.ts";
import { checkTopicSettings, givenSettings, resolveTiering } from "./check-topic-settings.ts";
import type { ControllerOptions } from "./controller.ts";
import type { MetadataLeader } from "./metadata-leader.ts";
import { candidatesFor, defaultReplicas, place } from "./placement.ts";

type Options = Pick<
  ControllerOptions,
  | "view"
  | "machine"
  | "topicDefaults"
  | "hasStore"
  | "localRetentionMs"
  | "hasRoom"
  | "clock"
  | "random"
  | "logger"
  | "scheduler"
>;

export interface GrowthAdmin {
  /** Records fences, or lowers recorded ones. Does nothing if the topic was deleted. */
  recordFences(topicId: string, fences: readonly RecordedFence[]): Promise<void>;
}

export const topicsAdmin = (
  leader: MetadataLeader,
  options: Options,
): Pick<ClusterAdmin, "createTopic" | "updateTopic" | "deleteTopic"> & GrowthAdmin => ({
  recordFences: (topicId, fences) => leader.propose({ kind: "record-fences", topicId, fences }),
  createTopic: (request) => leader.confirmRefusals(() => create(leader, options, request)),
  updateTopic: (name, change) => leader.confirmRefusals(() => update(leader, options, name, change)),
  deleteTopic: (name, onlyId) =>
    leader.confirmRefusals(async () => {
      const { topicId } = topicOf(options.view, name);
      const adopter = options.view.queuesOfTopic(name).find(({ ownsTopic }) => !ownsTopic);
      if (adopter !== undefined) throw partInUse(`topic ${name}`, adopter);
      await leader.propose({ kind: "delete-topic", name, ...(onlyId !== undefined && { topicId: onlyId }) });
      options.logger.info({ topic: name, topicId }, "topic deleted");
    }),
});

async function create(leader: MetadataLeader, options: Options, request: TopicRequest): Promise<TopicInfo> {
  const { clock, random, logger } = options;
  const spec = specOf(request, options);
  const placements = placePartitions(options, spec.partitions, spec.replicas, request.placements);
  const command: CreateTopic = {
    kind: "create-topic",
    topicId: random.uuid(),
    createdMs: clock.wallMs(),
    spec,
    placements,
  };
  if (request.validateOnly === true) return validate(command, options);
  const topic = await leader.propose(command);
  logger.info(
    {
      topic: topic.name,
      topicId: topic.topicId,
      partitions: topic.partitions,
      n: topic.replicas,
      w: topic.writeQuorum,
      r: topic.readQuorum,
    },
    "topic created",
  );
  return topic;
}

async function update(leader: MetadataLeader, options: Options, name: string, change: TopicChange): Promise<TopicInfo> {
  const topic = topicOf(options.view, name);
  const { partitions = topic.partitions, replicas = topic.replicas, settings } = change;
  const isResized = replicas !== topic.replicas;
  const {
    writeQuorum = isResized ? majority(replicas) : undefined,
    readQuorum = isResized ? majority(replicas) : undefined,
  } = change;
  checkPartitions(partitions);
  if (partitions < topic.partitions) {
    const description =
      `topic ${name} has ${topic.partitions} partitions and cannot be reduced to ${partitions}, ` +
      "because records would be lost";
    throw new QuireError("INVALID_FIELD", description, {
      details: { partitions, current: topic.partitions },
      fields: [{ field: "partitions", description }],
    });
  }
  checkQuorum({ n: replicas, w: writeQuorum ?? topic.writeQuorum, r: readQuorum ?? topic.readQuorum });
  if (settings !== undefined) checkTopicSettings(settings);
  const owner = options.view.queuesOfTopic(name).find(({ ownsTopic }) => ownsTopic);
  checkOwnedTopicChange(owner, topic, change);
  checkSchemasChange(topic, settings);
  const lane = options.scheduler.background("housekeeping");
  const targets = isResized && (await runSliced(lane, resizedPlacements(options, topic, replicas, change.targets)));
  const updated = await leader.propose({
    kind: "update-topic",
    name,
    topicId: topic.topicId,
    partitionsBefore: topic.partitions,
    ...(change.ifVersion !== undefined && { ifVersion: change.ifVersion }),
    added:
      partitions === topic.partitions
        ? []
        : placePartitions(options, partitions - topic.partitions, replicas, change.placements),
    ...(change.keepOrder === true && { keepOrder: true, ...(change.fences && { fences: change.fences }) }),
    ...(targets && { resize: { replicas, targets } }),
    ...(writeQuorum !== undefined && { writeQuorum }),
    ...(readQuorum !== undefined && { readQuorum }),
    ...(settings !== undefined && {
      settings: resolveTiering(givenSettings(settings), topic.settings, options.hasStore === true),
    }),
  });
  options.logger.info({ topic: name, change }, "topic changed");
  return updated;
}

/**
 * Returns the brokers of each partition for another number of replicas.
 *
 * @throws QuireError NOT_ENOUGH_BROKERS
 */
function* resizedPlacements(
  { view, hasRoom }: Options,
  topic: TopicInfo,
  replicas: number,
  chosen: TopicChange["targets"],
): Sliced<readonly (readonly NodeId[])[]> {
  if (chosen !== undefined) {
    checkChosenPlacements(chosen, { partitions: topic.partitions, replicas }, view);
    return chosen;
  }
  const chooser = yield* BrokerChooser.of(view, hasRoom);
  const targets: (readonly NodeId[])[] = [];
  yield* visitEach(topic.assignments, (partition) => {
    const present = partition.replicas.map(({ nodeId }) => nodeId);
    const target = chooser.choose(topic, finalBrokers(partition), replicas, present);
    if (target !== undefined) return void targets.push(target);
    const brokers = view
      .brokers()
      .filter(({ nodeId, state }) => state !== "leaving" && view.isAlive(nodeId) && hasRoom(nodeId)).length;
    const lack =
      brokers < replicas
        ? `${replicas} replicas need ${replicas} brokers; ` +
          `${brokers} are connected, have room and stay in the cluster: request fewer replicas or add brokers`
        : `${replicas} replicas need a machine on which no broker is connected and has room; ` +
          "start its brokers, or free space there";
    throw new QuireError("NOT_ENOUGH_BROKERS", lack, { details: { replicas, brokers } });
  });
  return targets;
}

function specOf(
  request: TopicRequest,
  { view, topicDefaults, hasStore = false, localRetentionMs = 0 }: Options,
): TopicSpec {
  if (!isInternalTopic(request.name)) checkTopicName(request.name);
  const { partitions = 1, replicas = defaultReplicas(view) } = request;
  checkPartitions(partitions);
  const { writeQuorum = majority(replicas), readQuorum = majority(replicas) } = request;
  checkQuorum({ n: replicas, w: writeQuorum, r: readQuorum });
  checkTopicSettings(request.settings ?? {});
  const given = givenSettings(request.settings ?? {});
  const isTieredByDefault =
    localRetentionMs > 0 && hasStore && given.tiered !== false && !isInternalTopic(request.name);
  return {
    name: request.name,
    partitions,
    replicas,
    writeQuorum,
    readQuorum,
    settings: {
      ...topicDefaults,
      ...resolveTiering(isTieredByDefault ? { localRetentionMs, ...given } : given, {}, hasStore),
    },
  };
}

function placePartitions(
  { view, random }: Options,
  partitions: number,
  replicas: number,
  chosen: TopicRequest["placements"],
): CreateTopic["placements"] {
  if (chosen === undefined)
    return place({
      partitions,
      replicas,
      candidates: candidatesFor(replicas, view, (nodeId) => view.loadOf(nodeId)),
      rotation: random.below(65_536),
    });
  checkChosenPlacements(chosen, { partitions, replicas }, view);
  return chosen;
}

/**
 * Returns the topic that the command would create, with placeholders for its ids.
 *
 * @throws QuireError the refusal of the command
 */
function validate({ spec, placements, createdMs }: CreateTopic, { machine }: Options): TopicInfo {
  const { sections } = machine.state;
  sections.topics.checkCreate(spec, placements, sections);
  const assignments = placements.map((nodes, partition) => ({
    partition,
    replicaSetId: METADATA_REPLICA_SET,
    replicas: nodes.map((nodeId) => ({ nodeId, replicaId: replicaId(0) })),
  }));
  return { ...spec, topicId: "", createdMs, version: 0, assignments };
}

/** @throws QuireError INVALID_NAME, TOPIC_NOT_FOUND, NOT_READY before this broker has read the metadata */
export function topicOf(view: ControllerOptions["view"], name: string): StoredTopic {
  if (!isInternalTopic(name)) checkTopicName(name);
  const topic = view.topic(name);
  if (topic !== undefined) return topic;
  throw view.ready ? topicNotFound(name) : metadataNotRead(view.self);
}

function checkPartitions(partitions: number): void {
  if (Number.isInteger(partitions) && partitions >= 1 && partitions <= limits.partitionsPerTopic) return;
  const description = `partitions is ${partitions}; it must be a whole number from 1 to ${limits.partitionsPerTopic}`;
  throw new QuireError("INVALID_FIELD", description, {
    details: { partitions },
    fields: [{ field: "partitions", description }],
  });
}
