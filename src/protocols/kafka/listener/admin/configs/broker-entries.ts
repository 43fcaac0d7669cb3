/**
 * The configurations of a broker that tools read. Those without a counterpart in Quire, such as numbers of threads, are
 * left out rather than invented.
 */
import { kafkaGroupLimits, transactionLimits } from "../../../../../base/limits.ts";
import {
  COORDINATOR_PARTITIONS,
  COORDINATOR_TOPIC,
  KAFKA_GROUPS_PARTITIONS,
  KAFKA_GROUPS_TOPIC,
} from "../../../../../base/topics/coordinator-topic.ts";
import type { KafkaEdge } from "../../server/api.ts";
import { type ConfigEntry, defaultsOf, Source } from "./config-entries.ts";
import { ConfigType, defaultState, TOPIC_CONFIGS, type TopicState } from "./topic-configs.ts";

type Row = readonly [name: string, type: keyof typeof ConfigType, value: string | number | boolean | null];

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const INT_MAX = 2 ** 31 - 1;

const CONSTANTS: readonly Row[] = [
  ["auto.leader.rebalance.enable", "boolean", true],
  ["controlled.shutdown.enable", "boolean", true],
  ["delete.topic.enable", "boolean", true],
  ["log.cleaner.enable", "boolean", true],
  ["process.roles", "list", "broker,controller"],
  // kafka-ui chooses its requests by this version. It is the release whose APIs are closest to those that Quire serves.
  ["inter.broker.protocol.version", "string", "3.7"],
  ["group.min.session.timeout.ms", "int", kafkaGroupLimits.sessionTimeoutMsMin],
  ["group.max.session.timeout.ms", "int", kafkaGroupLimits.sessionTimeoutMsMax],
  ["group.max.size", "int", kafkaGroupLimits.membersPerGroup],
  ["offset.metadata.max.bytes", "int", kafkaGroupLimits.offsetMetadataLength],
  ["offsets.topic.num.partitions", "int", KAFKA_GROUPS_PARTITIONS],
  ["transaction.max.timeout.ms", "int", transactionLimits.timeoutMsMax],
  ["transaction.state.log.num.partitions", "int", COORDINATOR_PARTITIONS],
];

/** All are read-only, because a broker reads its settings only when it starts. */
export function brokerEntries(edge: KafkaEdge): ConfigEntry[] {
  const defaults = [...CONSTANTS, ...topicRows(edge, defaultState(defaultsOf(edge)))];
  return [
    ...settingRows(edge).map((row) => entryOf(row, Source.brokerFile)),
    ...defaults.map((row) => entryOf(row, Source.default)),
  ];
}

function settingRows(edge: KafkaEdge): Row[] {
  const { view } = edge.routing;
  const { settings } = edge;
  const { described } = settings;
  const address = edge.addressOf(view.self);
  return [
    ["listeners", "string", `CLIENT://${described.listen}`],
    ["advertised.listeners", "string", address === undefined ? null : `CLIENT://${address.host}:${address.port}`],
    [
      "listener.security.protocol.map",
      "string",
      `CLIENT:${described.hasLogins ? "SASL_" : ""}${described.hasTls ? "SSL" : "PLAINTEXT"}`,
    ],
    ["broker.id", "int", view.self],
    ["node.id", "int", view.self],
    ["broker.rack", "string", view.broker(view.self)?.rack || null],
    ["log.dirs", "string", settings.dataFolder],
    ["auto.create.topics.enable", "boolean", settings.autoCreateTopics],
    ["num.partitions", "int", settings.defaultPartitions],
    ["remote.log.storage.system.enable", "boolean", settings.hasStore === true],
    ["log.retention.check.interval.ms", "long", described.retentionCheckMs],
    ["offsets.retention.minutes", "int", Math.ceil(described.groupExpireMs / MINUTE_MS)],
    ["producer.id.expiration.ms", "int", Math.min(INT_MAX, described.producerExpireMs)],
    ["group.initial.rebalance.delay.ms", "int", described.initialRebalanceDelayMs],
    ["group.consumer.session.timeout.ms", "int", described.sessionTimeoutMs],
  ];
}

function topicRows({ routing: { view } }: KafkaEdge, defaults: TopicState): Row[] {
  const { retentionMs, segmentAgeMs } = defaults.settings;
  const transactions = view.topic(COORDINATOR_TOPIC) ?? defaults;
  return [
    ["default.replication.factor", "int", defaults.replicas],
    ["offsets.topic.replication.factor", "int", (view.topic(KAFKA_GROUPS_TOPIC) ?? defaults).replicas],
    ["transaction.state.log.replication.factor", "int", transactions.replicas],
    ["transaction.state.log.min.isr", "int", transactions.writeQuorum],
    ["log.retention.hours", "int", Math.ceil(retentionMs / HOUR_MS) || -1],
    ["log.retention.minutes", "int", Math.ceil(retentionMs / MINUTE_MS) || -1],
    ["log.roll.hours", "int", Math.ceil(segmentAgeMs / HOUR_MS) || INT_MAX],
    ...TOPIC_CONFIGS.flatMap(({ brokerName, type, show }): Row[] =>
      brokerName === undefined ? [] : [[brokerName, type, show(defaults)]],
    ),
  ];
}

function entryOf([name, type, given]: Row, source: number): ConfigEntry {
  const value = given === null ? null : String(given);
  return {
    name,
    value,
    readOnly: true,
    configSource: source,
    configType: ConfigType[type],
    synonyms: [{ name, value, source }],
    documentation: null,
  };
}
