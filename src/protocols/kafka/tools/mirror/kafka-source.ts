import { createHash } from "node:crypto";
import { QuireError } from "../../../../base/errors.ts";
import { limits } from "../../../../base/limits.ts";
import type { MirroredGroups, MirrorSource, SourceTopic } from "../../../../tools/mirror/mirror-source.ts";
import { ZERO_UUID } from "../../protocol/empty-values.ts";
import type { MetadataResponseTopic } from "../wire-client/generated/metadata.ts";
import { commitGroupOffsets, fetchGroupOffsets, listGroups } from "../wire-client/group-offsets.ts";
import type { KafkaCluster } from "../wire-client/kafka-cluster.ts";
import { errorOf } from "../wire-client/kafka-error.ts";
import { PartitionReader } from "../wire-client/partition-reader.ts";
import { type TopicConfigs, topicConfigs } from "../wire-client/topic-configs.ts";
import { listAcls, rulesOfAcls } from "./kafka-acls.ts";
import { jobsRefusal, KafkaJobGuard } from "./kafka-job-guard.ts";
import { COPIED_CONFIGS, settingsOfKafkaTopic } from "./kafka-settings.ts";
import { kafkaShareConfigs } from "./kafka-share-configs.ts";
import { leftInKafka } from "./left-in-kafka.ts";

/**
 * Before version 2.8, Kafka has no topic ids. The id of such a topic is made from its name, and begins with this text.
 */
const MADE_ID = "kafka-";

const NO_GROUPS: MirroredGroups = {
  list: async () => [],
  inSource: async () => [],
  inTarget: async () => [],
  setInTarget: async () => {},
};

/**
 * Returns a Kafka cluster as the source of a mirror.
 *
 * @param target the Kafka listeners of the target, which take the positions of groups; undefined if none are copied
 * @param dropsJobOptions whether the delayed jobs of a Quire cluster may be copied without their due times
 */
export function kafkaSource(
  { source, target }: { source: KafkaCluster; target: KafkaCluster | undefined },
  { dropsJobOptions = false, copiesAcls = false } = {},
): MirrorSource {
  const reader = new PartitionReader(source);
  const guard = dropsJobOptions ? undefined : new KafkaJobGuard(source, reader.offsets);
  let compacted = new Set<string>();
  return {
    clusterId: source.clusterId,
    async topics(isChosen) {
      await source.refresh();
      const chosen = [...source.topics].filter(([name, { isInternal }]) => !isInternal && isChosen(name));
      const configs = await topicConfigs(
        source,
        chosen.map(([name]) => name),
        COPIED_CONFIGS,
      );
      const topics = chosen.map(([name, topic]) => sourceTopic(source, name, topic, configs.get(name)));
      compacted = new Set(
        topics.filter(({ settings }) => (settings.cleanup ?? "delete") !== "delete").map(({ name }) => name),
      );
      return (await guard?.admit(topics)) ?? topics;
    },
    async read({ topic, topicId, partition }, offset, { bytesMax, waitMs = 0 }) {
      const notDue = guard?.isNeeded
        ? (from: number) => jobsRefusal(`the batch at offset ${from} has a job that is not due yet`)
        : undefined;
      const at = {
        topic,
        partition,
        topicId: topicId?.startsWith(MADE_ID) ? undefined : topicId,
        isCompacted: compacted.has(topic),
        notDue,
      };
      const range = await (bytesMax === 0 ? reader.look(at, offset, waitMs) : reader.read(at, offset, bytesMax));
      return { ...range, origins: [], queuePositions: [] };
    },
    async endOffsets(topic) {
      const partitions = source.topics.get(topic)?.partitions ?? [];
      return new Map(
        (
          await Promise.all(partitions.map((_, partition) => reader.offsets.get("latest", { topic, partition })))
        ).entries(),
      );
    },
    queues: async () => [],
    hasHiddenJobs: async () => false,
    finishedJobs: async () => ({ finished: [], held: [] }),
    groups: target === undefined ? NO_GROUPS : kafkaGroups({ source, target }),
    shareConfigs: async () => (target === undefined ? [] : (await kafkaShareConfigs(source)).usable),
    leftOut: (choice) => leftInKafka(source, choice, { copiesAcls }),
    ...(copiesAcls && { rules: async () => rulesOfAcls(await listAcls(source)) }),
  };
}

function sourceTopic(
  { clusterId }: KafkaCluster,
  name: string,
  topic: MetadataResponseTopic,
  configs: TopicConfigs | QuireError | undefined,
): SourceTopic {
  const described = {
    name,
    topicId:
      topic.topicId === ZERO_UUID
        ? MADE_ID + createHash("sha256").update(`${clusterId}/${name}`).digest("base64url")
        : topic.topicId,
    partitions: topic.partitions.length,
    // A partition has more replicas while it is moved.
    replicas: Math.max(
      1,
      Math.min(limits.replicasPerPartition, ...topic.partitions.map(({ replicaNodes }) => replicaNodes.length)),
    ),
    // Kafka does not tell it.
    createdMs: 0,
    settings: {},
  };
  const missing = new QuireError("NOT_READY", "the broker has not described the topic");
  if (topic.partitions.length === 0) return { ...described, error: errorOf("describing it", topic) ?? missing };
  if (configs === undefined || configs instanceof QuireError) return { ...described, error: configs ?? missing };
  return { ...described, settings: settingsOfKafkaTopic(configs) };
}

const kafkaGroups = ({ source, target }: Record<"source" | "target", KafkaCluster>): MirroredGroups => ({
  list: () => listGroups(source),
  inSource: async (group) =>
    (await fetchGroupOffsets(source, group)).map(({ offset, ...rest }) => ({ ...rest, committed: offset })),
  inTarget: (group) => fetchGroupOffsets(target, group),
  setInTarget: async (group, positions) =>
    positions.length === 0 ? undefined : await commitGroupOffsets(target, group, positions),
});
