/**
 * The settings of a broker's core: kind, unit, default, bounds and description of each. The names are those in the
 * settings file. The environment variable for `produce.batchBytesMax` is `QUIRE_PRODUCE_BATCH_BYTES_MAX`, and the flag
 * is `--produce-batch-bytes-max`.
 */

import { KIB, limits, MIB, REBUILD_AFTER_MS, timing } from "../../base/limits.ts";
import {
  address,
  addresses,
  bytes,
  choice,
  duration,
  founders,
  hostNames,
  integer,
  origins,
  text,
  yesOrNo,
} from "../../base/settings/kinds.ts";
import type { HasProtocols, ProtocolSettings, SettingsByName, ValueOf } from "../../base/settings/protocol-settings.ts";
import { topicBounds } from "../../base/topics/topic-settings.ts";
import { listenerSettings } from "./listener-settings.ts";
import { machineSettings } from "./machine-settings.ts";
import { securitySettings } from "./security-settings.ts";
import { tieringSettings } from "./tiering-settings.ts";

const SECOND_MS = 1000;
const DAY_MS = 86_400_000;
const GIB = 1024 * MIB;

const settingsBeforeProtocols = {
  nodeId: {
    ...integer({
      default: 1,
      min: 1,
      max: limits.nodeIdMax,
      doc: "Number of this broker. It is unique in the cluster and never changes.",
    }),
    show: (nodeId: number): string => String(nodeId),
  },
  dataFolder: text({
    default: "quire-data",
    lengthMin: 1,
    lengthMax: 4_096,
    doc:
      "Folder for all data of this broker. Other brokers cannot use it, even after this broker has stopped. " +
      "Only the broker's user can open a new folder.",
  }),
  listen: address({ default: "127.0.0.1:9701", portMin: 0, doc: "Address on which this broker listens for clients." }),
  advertise: address({
    default: "",
    portMin: 1,
    optional: true,
    doc: "Address at which clients reach this broker, if it is not `listen`.",
  }),
  peerListen: address({
    default: "127.0.0.1:9801",
    portMin: 0,
    doc: "Address on which this broker listens for other brokers.",
  }),
  peerAdvertise: address({
    default: "",
    portMin: 1,
    optional: true,
    doc: "Address at which other brokers reach this broker, if it is neither its address in `peers` nor `peerListen`.",
  }),
  peers: founders({
    doc:
      "Founders of the cluster, including this broker. All founders need the same list. " +
      "Without it, the broker joins a cluster (`join`) or forms a cluster of one broker.",
  }),
  join: addresses({
    doc:
      "Peer addresses of brokers in a running cluster, which this broker joins. " +
      "With `peers` too, the founders create a cluster only if none answers here.",
  }),
  newCluster: yesOrNo({
    default: false,
    doc:
      "Lets founders with empty data folders create a cluster at once, even if a running cluster contacts them. " +
      "Set it for one start only.",
  }),
  rack: text({
    default: "",
    lengthMax: limits.rackLength,
    doc: "Rack of this broker. The replicas of a partition are spread over racks, and clients can read from their own.",
  }),
  ...machineSettings,

  "http.listen": address({
    default: "127.0.0.1:9601",
    portMin: 0,
    canBeOff: true,
    doc: "Address at which this broker serves the console, metrics and probes over HTTP. off: disabled.",
  }),
  "http.hosts": hostNames({
    doc:
      "Additional host names for the console. " +
      "IP addresses, `localhost` and the hosts in `http.listen` and `advertise` always work.",
  }),
  "http.readOnly": yesOrNo({ default: false, doc: "Whether the console and the HTTP routes are read-only." }),
  "http.api": choice({
    default: "auto",
    of: ["auto", "on", "off"],
    doc: "Whether programs can send, read and work over HTTP. auto: only if `auth.mode` is required.",
  }),
  "http.origins": origins({ doc: "Origins of the web pages that may use the HTTP routes. *: all." }),
  "http.schemaRegistry": text({
    default: "",
    lengthMax: 2_048,
    doc: "URL of a registry with Confluent's API. The console then shows Avro, Protobuf and JSON Schema records as JSON.",
  }),
  "http.schemaRegistryLoginFile": text({
    default: "",
    lengthMax: 4_096,
    doc: "File with `USER:PASSWORD` for `http.schemaRegistry`.",
  }),
  "http.openMetrics": yesOrNo({
    default: false,
    doc: "Whether `/metrics` is served without credentials even if `auth.mode` is required.",
  }),
} as const;

const settingsAfterProtocols = {
  ...securitySettings,

  "log.level": choice({ default: "info", of: ["debug", "info", "warn", "error"], doc: "Lowest level that is logged." }),
  "log.format": choice({
    default: "auto",
    of: ["auto", "json", "pretty"],
    doc: "json: for machines. pretty: for people. auto: pretty at a terminal, otherwise json.",
  }),

  "topics.retentionMs": duration({
    default: 7 * DAY_MS,
    ...topicBounds.retentionMs,
    doc: "How long a new topic keeps its records. 0: no limit.",
  }),
  "topics.retentionBytes": bytes({
    default: 0,
    ...topicBounds.retentionBytes,
    doc: "Size above which a partition of a new topic deletes its oldest records. 0: no limit.",
  }),
  "topics.localRetentionMs": duration({
    default: 0,
    ...topicBounds.localRetentionMs,
    doc:
      "With `tiering.store`, makes new topics tiered, and keeps their records on the disks for this time. " +
      "0: new topics are not tiered.",
  }),
  "topics.segmentBytes": bytes({
    default: 128 * MIB,
    ...topicBounds.segmentBytes,
    doc: "Size at which a partition of a new topic begins its next segment file.",
  }),
  "topics.segmentAgeMs": duration({
    default: 7 * DAY_MS,
    ...topicBounds.segmentAgeMs,
    doc: "Age at which a partition of a new topic begins its next segment file. 0: no limit.",
  }),
  "topics.flush": choice({
    default: "batch",
    of: ["batch", "interval"],
    doc:
      "batch: sync records to disk before they are acknowledged. interval: sync at intervals; " +
      "the newest acknowledged records can be lost if W brokers lose power at the same time.",
  }),
  "topics.flushIntervalMs": duration({
    default: SECOND_MS,
    ...topicBounds.flushIntervalMs,
    doc: "With flush=interval, the maximum time before a record is synced to disk.",
  }),

  ...tieringSettings,
  "parking.openReplicasMax": integer({
    default: 2_500,
    min: 0,
    max: 1_000_000,
    doc: "The number of open replicas above which a broker parks the partitions that have been idle for longest.",
  }),
  "parking.idleMs": duration({
    default: 3 * SECOND_MS,
    min: 100,
    max: 86_400 * SECOND_MS,
    doc: "How long a partition must have had no request before it can be parked.",
  }),
  "retention.checkMs": duration({
    default: 10 * SECOND_MS,
    min: 100,
    max: 3600 * SECOND_MS,
    doc: "How often leaders look for expired records and for partitions to compact.",
  }),
  "compaction.memoryBytes": bytes({
    default: 128 * MIB,
    min: 1024,
    max: 4 * GIB,
    doc:
      "Memory for keys while a partition is compacted, at about 13 bytes for each key. " +
      "A partition with more new keys takes several passes.",
  }),

  "produce.recordBytesMax": bytes({
    default: limits.recordBytes,
    min: KIB,
    max: limits.recordBytes,
    doc: "Maximum size of a record, including its key and headers, unless its topic sets recordBytesMax.",
  }),
  "produce.batchBytesMax": bytes({
    default: limits.batchBytes,
    min: 2 * KIB,
    max: limits.batchBytes,
    doc: "Maximum size of a batch of records.",
  }),
  "produce.inflightBytesMax": bytes({
    default: 16 * MIB,
    min: 4 * MIB,
    max: 4 * GIB,
    doc:
      "Maximum total size of the batches that this broker has accepted from producers. " +
      "A batch counts until it is committed or has failed. Above this limit, producers wait. " +
      "Records of Send streams that wait for their leaders have a separate limit of the same size, " +
      "and batches above 2 MiB one of twice the size.",
  }),
  "producers.expireMs": duration({
    default: 7 * DAY_MS,
    min: SECOND_MS,
    max: 3650 * DAY_MS,
    doc:
      "A partition forgets an idempotent producer that has written nothing for this long. " +
      "The cluster forgets a producer name that is unused for this long.",
  }),
  "producers.perPartitionMax": integer({
    default: limits.producersPerPartition,
    min: 1,
    max: limits.producersPerPartition,
    doc:
      "Maximum number of idempotent producers that a partition remembers. " +
      "Above this limit, it forgets those that have been idle longest.",
  }),
  "groups.expireMs": duration({
    default: 7 * DAY_MS,
    min: SECOND_MS,
    max: 3650 * DAY_MS,
    doc: "A consumer group without members is deleted after this time, with its committed offsets.",
  }),
  "cache.bytesMax": bytes({
    default: 8 * MIB,
    min: 4 * MIB,
    max: 64 * GIB,
    doc: "Memory for recent batches of the partitions that this broker leads. Consumers that keep up read from it.",
  }),
  "replication.inflightBytesMax": bytes({
    default: 4 * MIB,
    min: 64 * KIB,
    max: GIB,
    doc:
      "Maximum size of the entries of all partitions that are sent to one other broker " +
      "and are not yet on its disk. Replicas that catch up from this broker's disk may add half as much. " +
      "A higher limit helps if brokers are far apart.",
  }),
  "journal.appendBytesMax": bytes({
    default: limits.journalAppendBytes,
    min: 0,
    max: 256 * KIB,
    doc:
      "Appends up to this size go to a journal, in which all partitions share syncs. " +
      "0: each partition is synced separately.",
  }),
  "disk.reserveBytes": bytes({
    default: 256 * MIB,
    min: 0,
    max: 1024 * GIB,
    doc: "Free disk space below which the broker refuses records from producers.",
  }),
  "disk.hungAfterMs": duration({
    default: 2 * SECOND_MS,
    min: 200,
    max: 600 * SECOND_MS,
    doc:
      "A disk hangs if a read, write or sync takes this long. The broker then hands over its leaderships. " +
      "A sick disk counts as healthy again after five times this duration without a fault.",
  }),
  "disk.smallLogBytesMax": bytes({
    default: 32 * KIB,
    min: 0,
    max: 64 * KIB,
    doc:
      "Partitions up to this size share the broker's database, and have no files of their own. " +
      "0: each partition has its own files.",
  }),
  "verify.periodMs": duration({
    default: 7 * 24 * 3600 * SECOND_MS,
    min: 0,
    max: 365 * 24 * 3600 * SECOND_MS,
    doc: "How often the broker reads all its stored data, and repairs damage. 0: only after `quire verify start`.",
  }),
  "verify.bytesPerSecond": bytes({
    default: 8 * MIB,
    min: 64 * KIB,
    max: 16 * GIB,
    doc: "The most that the broker reads per second for this purpose. The default covers about 4 TiB in a week.",
  }),
  "balance.newBrokers": yesOrNo({
    default: true,
    doc: "Whether new brokers automatically receive their share of the existing partitions.",
  }),
  "balance.delayMs": duration({
    default: 60 * SECOND_MS,
    min: 100,
    max: DAY_MS,
    doc:
      "Time from the last join of a broker until new brokers receive their share. " +
      "Brokers that join within this time share one plan.",
  }),
  "balance.fullDisks": yesOrNo({
    default: true,
    doc: "Whether replicas move automatically from a nearly full disk to brokers with room.",
  }),
  "balance.diskPercentMax": integer({
    default: 85,
    min: 10,
    max: 100,
    doc: "Disk usage in percent above which a disk is nearly full. Plans stay 5 points below it.",
  }),
  "balance.rebuildAfterMs": duration({
    default: 0,
    zero: true,
    ...REBUILD_AFTER_MS,
    doc:
      "Time after which the replicas of a broker that is down are rebuilt on other machines. " +
      "It should be longer than a reboot, such as 30min. 0: never.",
  }),
  "clients.failFast": yesOrNo({
    default: true,
    doc:
      "Whether a broker that is cut off, or whose disk keeps hanging, sends the clients of Kafka, AMQP, MQTT and " +
      "RocketMQ away instead of letting them wait. Turn it off if they know only one broker or never retry.",
  }),
  "streams.perBrokerMax": integer({
    default: limits.streamsPerBroker,
    min: 1,
    max: limits.streamsPerBroker,
    doc: "Maximum number of client streams of each kind.",
  }),
  "streams.heartbeatMs": duration({
    default: limits.streamHeartbeatMs,
    min: 500,
    max: 10 * SECOND_MS,
    doc: "A broker sends a heartbeat on a stream if it has sent nothing else for this long.",
  }),

  "timing.heartbeatMs": duration({
    default: timing.heartbeatTicks * timing.tickMs,
    min: timing.tickMs,
    max: 10 * SECOND_MS,
    doc: "How often a leader sends heartbeats.",
  }),
  "timing.electionTimeoutMs": duration({
    default: timing.electionTicks * timing.tickMs,
    min: 3 * timing.tickMs,
    max: 60 * SECOND_MS,
    doc: "Followers replace a leader that is silent for this long, plus a random time up to the same length.",
  }),
  "timing.suspicionMs": duration({
    default: timing.suspicionTicks * timing.tickMs,
    min: timing.tickMs,
    max: 60 * SECOND_MS,
    doc: "Maximum delay before an election after the connection to the leader was lost.",
  }),
  "timing.quiesceMs": duration({
    default: 0,
    min: timing.tickMs,
    max: 3600 * SECOND_MS,
    zero: true,
    doc:
      "A replica set that is idle for this long stops its heartbeats. " +
      "0: after 1 s, or sooner if it has had only a few requests.",
  }),
} as const;

export const coreSettings = { ...settingsBeforeProtocols, ...settingsAfterProtocols } as const;

type Settings = typeof coreSettings;
export type SettingName = keyof Settings;
type TopLevel = { readonly [K in SettingName as K extends `${string}.${string}` ? never : K]: ValueOf<Settings[K]> };
type SectionName = SettingName extends infer K ? (K extends `${infer Section}.${string}` ? Section : never) : never;
type Section<S extends string> = {
  readonly [K in SettingName as K extends `${S}.${infer Name}` ? Name : never]: ValueOf<Settings[K]>;
};

/** The checked values of all settings. Settings with a dot in their name are nested: `config.produce.batchBytesMax`. */
export type Config = TopLevel & HasProtocols & HasAutoProcesses & { readonly [S in SectionName]: Section<S> };

interface HasAutoProcesses {
  /** Whether the value of `processes` was chosen for `auto`. */
  readonly hasAutoProcesses: boolean;
}

export interface Resolved {
  readonly config: Config;
  /**
   * The source of each value as text for users: `default`, `file quire.yaml`, `environment QUIRE_NODE_ID`,
   * `flag --node-id`.
   */
  readonly origins: Readonly<Record<SettingName, string> & Record<string, string>>;
}

/** All settings of a broker: those of the core and those of its protocols. */
export interface SettingTable extends HasProtocols {
  /** By their full names, in the order of help texts. */
  readonly settings: SettingsByName;
}

export const settingTable = (protocols: readonly ProtocolSettings[]): SettingTable => ({
  protocols,
  settings: { ...settingsBeforeProtocols, ...listenerSettings(protocols), ...settingsAfterProtocols },
});

const words = (name: string): string =>
  name.replace(/[.]/g, "-").replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
/** Returns the flag of a setting without its leading dashes: `produce-batch-bytes-max` for `produce.batchBytesMax`. */
export const flagOf = (name: string): string => words(name);
/** Returns the environment variable of a setting: `QUIRE_PRODUCE_BATCH_BYTES_MAX` for `produce.batchBytesMax`. */
export const variableOf = (name: string): string => `QUIRE_${words(name).replaceAll("-", "_").toUpperCase()}`;
