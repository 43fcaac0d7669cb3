/** Kafka's topic configurations, and what each means in Quire. docs/reference/kafka.md has the same facts for users. */

import { limits } from "../../../../../base/limits.ts";
import { KafkaBatchAt } from "../../../../../base/records/kafka-batch.ts";
import { type Cleanup, tombstoneRetentionOf } from "../../../../../base/topics/cleanup.ts";
import { nearest } from "../../../../../base/topics/number-bounds.ts";
import { majority } from "../../../../../base/topics/quorum-settings.ts";
import { topicBounds, usesAppendTime } from "../../../../../base/topics/topic-settings.ts";
import type { TopicChange, TopicSettings, TopicSpec } from "../../../../../core/cluster/view.ts";
import { type Given, LONG_MAX, limitOrZero, listOf, oneOf, refuseValue, wholeNumber } from "./config-values.ts";
import { COPY_DISABLE, DELETE_ON_DISABLE, ENABLE } from "./tiered-after.ts";

export type TopicState = Pick<TopicSpec, "replicas" | "writeQuorum" | "settings">;
export type ConfigChange = Pick<TopicChange, "writeQuorum" | "settings">;
export interface ClusterDefaults extends Pick<TopicSpec, "replicas" | "settings"> {
  readonly partitions?: number;
  /** Above 0 if new topics are tiered. */
  readonly localRetentionMs?: number;
}

export const defaultState = ({ replicas, settings }: ClusterDefaults): TopicState => ({
  replicas,
  writeQuorum: majority(replicas),
  settings,
});

/**
 * The defaults for an existing topic. Those of tiering apply only if it is tiered, so that a reset does not upload an
 * older topic.
 */
export function defaultStateFor(topic: TopicState, { settings, localRetentionMs = 0 }: ClusterDefaults): TopicState {
  const tiering = localRetentionMs > 0 && topic.settings.tiered !== undefined && { tiered: true, localRetentionMs };
  return defaultState({ replicas: topic.replicas, settings: { ...settings, ...tiering } });
}

/** The numbers of the protocol. */
export const ConfigType = { boolean: 1, string: 2, int: 3, long: 5, double: 6, list: 7 } as const;

export interface TopicConfig {
  readonly name: string;
  /** The broker configuration that holds the default. */
  readonly brokerName?: string;
  readonly type: keyof typeof ConfigType;
  readonly doc: string;
  /** Returns the value that is in force. */
  show(state: TopicState): string;
  /** @throws QuireError INVALID_SETTING */
  set(given: Given, state: TopicState): ConfigChange;
  /** Whether an accepted value may be read back. Default: if setting it again would not change what `show` returns. */
  holds?(given: Given, state: TopicState): boolean;
  /** Returns why an accepted value is not in force in the changed topic, with a remedy. */
  whyUnserved?(given: Given, state: TopicState): string | undefined;
}

type Meaning = Pick<TopicConfig, "doc" | "show" | "set" | "holds" | "whyUnserved">;

const row = (name: string, type: TopicConfig["type"], brokerName: string, meaning: Meaning): TopicConfig => ({
  name,
  type,
  ...(brokerName !== "" && { brokerName }),
  ...meaning,
});

const nearestInForce = (value: number | string): string =>
  `${value} is in force; set that value, which is the nearest that Quire has`;

/** A number that Quire moves into its own range. */
const clamped = (name: string, type: "int" | "long", brokerName: string, meaning: Meaning): TopicConfig =>
  row(name, type, brokerName, {
    ...meaning,
    whyUnserved(given, state) {
      const inForce = meaning.show(state);
      if (Math.max(-1, Number(given.text)) === Number(inForce)) return meaning.whyUnserved?.(given, state);
      const isUnlimited = inForce === "-1" && given.text === LONG_MAX;
      return isUnlimited ? undefined : nearestInForce(inForce);
    },
  });

const change = (settings: Partial<TopicSettings>): ConfigChange => ({ settings });

const POLICIES: Readonly<Record<Cleanup, string>> = {
  delete: "delete",
  compact: "compact",
  "compact-delete": "compact,delete",
};

function cleanupOf(given: Given): Cleanup {
  const policy = [...new Set(listOf(given.text))].sort().join(",");
  const found = Object.entries(POLICIES).find(([, text]) => text === policy);
  return found === undefined ? refuseValue(given, "use delete, compact or both") : (found[0] as Cleanup);
}

/** The size of a Kafka batch with one record of the usual limit. */
const USUAL_RECORD_BATCH_BYTES = limits.recordBytes + KafkaBatchAt.records;

/**
 * A size with room for more than the usual limit of a record also sets that limit, because Kafka limits only batches.
 * One above Quire's largest record is lowered, because published topic definitions name 25 or 50 MB as a generous
 * ceiling, and a refusal would keep their applications from starting.
 */
function sizesOf(given: Given, { settings }: TopicState): Partial<TopicSettings> {
  const { recordBytesMax = 0 } = settings;
  const bytes = wholeNumber(given, 0);
  const batchBytesMax = nearest(bytes, topicBounds.batchBytesMax);
  // A lower limit that was chosen in Quire survives a client that sends back what it has read.
  if (bytes === settings.batchBytesMax && recordBytesMax > 0 && recordBytesMax <= bytes && given.isReset !== true)
    return { batchBytesMax };
  if (bytes > USUAL_RECORD_BATCH_BYTES && given.isReset !== true)
    return { batchBytesMax, recordBytesMax: nearest(bytes, topicBounds.recordBytesMax) };
  return recordBytesMax > Math.min(batchBytesMax, USUAL_RECORD_BATCH_BYTES)
    ? { batchBytesMax, recordBytesMax: 0 }
    : { batchBytesMax };
}

/**
 * Kafka's `acks=all` waits for all replicas in sync, so a small minimum does not ask for less safety. W therefore stays
 * at least a majority, which is safe with every R. Like Kafka, Quire needs at most all replicas. A smaller W that was
 * chosen in Quire survives a client that sends back what it has read.
 */
function writeQuorumOf(given: Given, { replicas, writeQuorum }: TopicState): number {
  const asked = wholeNumber(given, 1);
  return asked === writeQuorum ? asked : Math.min(replicas, Math.max(majority(replicas), asked));
}

function lowerSegmentAge(given: Given, { settings }: TopicState): ConfigChange {
  const segmentAgeMs = limitOrZero(wholeNumber(given, 1), topicBounds.segmentAgeMs);
  return segmentAgeMs > 0 && segmentAgeMs < (settings.segmentAgeMs || Number.POSITIVE_INFINITY)
    ? change({ segmentAgeMs })
    : {};
}

const MAPPED: readonly TopicConfig[] = [
  row("cleanup.policy", "list", "log.cleanup.policy", {
    doc: "Quire's cleanup.",
    show: ({ settings }) => POLICIES[settings.cleanup ?? "delete"],
    set: (given) => change({ cleanup: cleanupOf(given) }),
  }),
  clamped("retention.ms", "long", "log.retention.ms", {
    doc: "Quire's retentionMs.",
    show: ({ settings }) => String(settings.retentionMs || -1),
    set: (given) => change({ retentionMs: limitOrZero(wholeNumber(given, -1), topicBounds.retentionMs) }),
  }),
  clamped("retention.bytes", "long", "log.retention.bytes", {
    doc: "Quire's retentionBytes.",
    show: ({ settings }) => String(settings.retentionBytes || -1),
    // Every negative size means "no limit" in Kafka.
    set: (given) =>
      change({
        retentionBytes: limitOrZero(
          Math.max(-1, wholeNumber(given, Number.NEGATIVE_INFINITY)),
          topicBounds.retentionBytes,
        ),
      }),
  }),
  clamped("segment.bytes", "int", "log.segment.bytes", {
    doc: "Quire's segmentBytes.",
    show: ({ settings }) => String(settings.segmentBytes),
    set: (given) => change({ segmentBytes: nearest(wholeNumber(given, 1), topicBounds.segmentBytes) }),
  }),
  clamped("segment.ms", "long", "log.roll.ms", {
    doc: "Quire's segmentAgeMs.",
    show: ({ settings }) => String(settings.segmentAgeMs || LONG_MAX),
    set: (given) => change({ segmentAgeMs: limitOrZero(wholeNumber(given, 1), topicBounds.segmentAgeMs) }),
  }),
  // After segment.ms, so that the smaller of both wins.
  row("max.compaction.lag.ms", "long", "log.cleaner.max.compaction.lag.ms", {
    doc: "Lowers segment.ms, which is the longest time between two passes of compaction.",
    // A client that sends back what it has read would cancel an increase of segment.ms if this row showed the same
    // value.
    show: () => LONG_MAX,
    set: lowerSegmentAge,
    holds: (given, state) => lowerSegmentAge(given, state).settings === undefined,
    whyUnserved: ({ text }, { settings: { segmentAgeMs } }) =>
      Number(text) < segmentAgeMs ? nearestInForce(segmentAgeMs) : undefined,
  }),
  clamped("min.compaction.lag.ms", "long", "log.cleaner.min.compaction.lag.ms", {
    doc: "Quire's compactionLagMs.",
    show: ({ settings }) => String(settings.compactionLagMs ?? 0),
    set: (given) => change({ compactionLagMs: nearest(wholeNumber(given, 0), topicBounds.compactionLagMs) }),
  }),
  clamped("delete.retention.ms", "long", "log.cleaner.delete.retention.ms", {
    doc: "Quire's tombstoneRetentionMs.",
    show: ({ settings }) => String(tombstoneRetentionOf(settings)),
    set: (given) => change({ tombstoneRetentionMs: nearest(wholeNumber(given, 0), topicBounds.tombstoneRetentionMs) }),
  }),
  clamped("max.message.bytes", "int", "message.max.bytes", {
    doc: "Quire's batchBytesMax. A value above 1 MiB also sets recordBytesMax, to at most 17 MiB.",
    show: ({ settings }) => String(Math.max(settings.batchBytesMax, settings.recordBytesMax ?? 0)),
    set: (given, state) => change(sizesOf(given, state)),
  }),
  row("message.timestamp.type", "string", "log.message.timestamp.type", {
    doc: "Quire's timestampType.",
    show: ({ settings }) => (usesAppendTime(settings) ? "LogAppendTime" : "CreateTime"),
    set(given, { settings }) {
      if (oneOf(given, ["CreateTime", "LogAppendTime"]) === "LogAppendTime") return change({ timestampType: "append" });
      // A topic without the setting has CreateTime already.
      return settings.timestampType === undefined ? {} : change({ timestampType: "create" });
    },
  }),
  clamped("min.insync.replicas", "int", "min.insync.replicas", {
    doc: "Quire's writeQuorum: at least a majority of the replicas, and at most all.",
    show: ({ writeQuorum }) => String(writeQuorum),
    set: (given, state) => ({ writeQuorum: writeQuorumOf(given, state) }),
  }),
  // Kafka's defaults never sync. A copy of them must not switch off Quire's syncs, so these two rows lead only to the
  // mode `batch`.
  row("flush.messages", "long", "log.flush.interval.messages", {
    doc: "Any limit selects Quire's flush mode batch.",
    show: ({ settings }) => (settings.flush === "batch" ? "1" : LONG_MAX),
    set: (given) => (wholeNumber(given, 1) < Number(LONG_MAX) ? change({ flush: "batch" }) : {}),
  }),
  row("flush.ms", "long", "log.flush.interval.ms", {
    doc: "0 selects Quire's flush mode batch. Other values set flushIntervalMs, which only the mode interval uses.",
    show: ({ settings }) => String(settings.flush === "batch" ? 0 : settings.flushIntervalMs),
    set(given) {
      const intervalMs = wholeNumber(given, 0);
      return change(
        intervalMs === 0 ? { flush: "batch" } : { flushIntervalMs: nearest(intervalMs, topicBounds.flushIntervalMs) },
      );
    },
    whyUnserved: ({ text }, { settings: { flush, flushIntervalMs } }) =>
      flush === "interval" && text !== LONG_MAX && Number(text) !== flushIntervalMs
        ? nearestInForce(flushIntervalMs)
        : undefined,
  }),
];

/** -2 means "like the retention of both tiers", which has the same effect as -1, "no limit". */
const localLimit = (name: string, key: "localRetentionMs" | "localRetentionBytes"): TopicConfig =>
  row(name, "long", `log.${name}`, {
    doc: `Quire's ${key}.`,
    show: ({ settings }) => String(settings[key] || -2),
    whyUnserved: ({ text }, { settings }) =>
      Number(text) >= 0 && settings.tiered === undefined ? `the topic is not tiered; set ${ENABLE}` : undefined,
    set(given, { settings }) {
      const limit = limitOrZero(Math.max(-1, wholeNumber(given, -2)), topicBounds[key]);
      // In Kafka, a limit does not turn tiering on.
      return limit === (settings[key] ?? 0) ? {} : change({ [key]: limit, tiered: settings.tiered === true });
    },
  });

/** `tieredAfter` decides what the switches mean together. */
const tierSwitch = (name: string, doc: string, isOn: (tiered: boolean | undefined) => boolean): TopicConfig =>
  row(name, "boolean", "", {
    doc,
    show: ({ settings }) => String(isOn(settings.tiered)),
    // The other switches mean nothing in a topic that was never tiered.
    holds: ({ text }, { settings: { tiered } }) =>
      text.toLowerCase() === String(isOn(tiered)) || (name !== ENABLE && tiered === undefined),
    set(given) {
      oneOf(given, ["true", "false"]);
      return {};
    },
  });

export const TIER_CONFIGS: readonly TopicConfig[] = [
  localLimit("local.retention.ms", "localRetentionMs"),
  localLimit("local.retention.bytes", "localRetentionBytes"),
  tierSwitch(
    ENABLE,
    "Turns Quire's tiered on. Stays true afterwards, because uploaded records stay readable.",
    (tiered) => tiered !== undefined,
  ),
  tierSwitch(COPY_DISABLE, "Turns Quire's tiered off.", (tiered) => tiered === false),
  tierSwitch(
    DELETE_ON_DISABLE,
    `Allows ${ENABLE}=false in the same request. Uploaded records stay until retention deletes them.`,
    () => false,
  ),
];

const NO_EFFECT = "Quire has no such mechanism; leave it out";

/** A configuration that only tunes Kafka's internals. A valid value is accepted, and has no effect. */
const ignored = (name: string, type: TopicConfig["type"], brokerName: string, value: string): TopicConfig =>
  row(name, type, brokerName, {
    doc: "Accepted, and without effect in Quire.",
    show: () => value,
    whyUnserved: ({ text }) => (text.toLowerCase() === value ? undefined : NO_EFFECT),
    set(given) {
      if (type === "boolean") oneOf(given, ["true", "false"]);
      else if (type !== "list" && (given.text === "" || !Number.isFinite(Number(given.text))))
        refuseValue(given, "use a number");
      return {};
    },
  });

/** A configuration whose other values promise something that Quire does not do. The first of `values` is in force. */
const fixed = (
  name: string,
  type: TopicConfig["type"],
  brokerName: string,
  values: readonly [string, ...string[]],
  because: string,
): TopicConfig =>
  row(name, type, brokerName, {
    doc: `Always ${values[0]}, because ${because}.`,
    show: () => values[0],
    holds: ({ text }) => text.toLowerCase() === values[0],
    whyUnserved: ({ text }) => (text.toLowerCase() === values[0] ? undefined : `${because}; leave it out`),
    set: (given) =>
      values.some((value) => value.toLowerCase() === given.text.toLowerCase())
        ? {}
        : refuseValue(given, `use ${values[0]}, because ${because}`),
  });

const ANY_TIMESTAMP = "Quire accepts records with any timestamp";

const UNMAPPED: readonly TopicConfig[] = [
  fixed("message.timestamp.before.max.ms", "long", "log.message.timestamp.before.max.ms", [LONG_MAX], ANY_TIMESTAMP),
  // One hour is the default of Kafka 4, which tools copy with the others.
  fixed(
    "message.timestamp.after.max.ms",
    "long",
    "log.message.timestamp.after.max.ms",
    [LONG_MAX, "3600000"],
    ANY_TIMESTAMP,
  ),
  fixed("message.timestamp.difference.max.ms", "long", "", [LONG_MAX], ANY_TIMESTAMP),
  fixed(
    "max.decompressed.message.bytes",
    "int",
    "",
    ["2147483639"],
    "Quire does not unpack every batch when it arrives",
  ),
  fixed(
    "unclean.leader.election.enable",
    "boolean",
    "unclean.leader.election.enable",
    ["false"],
    "Quire elects no leader that lacks committed records",
  ),
  // The produce handler reads the kept text.
  row("compression.type", "string", "compression.type", {
    doc: "The compression in which the batches of Kafka producers are stored.",
    show: () => "producer",
    set(given) {
      oneOf(given, ["producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"]);
      return {};
    },
  }),
  ignored("compression.gzip.level", "int", "compression.gzip.level", "-1"),
  ignored("compression.lz4.level", "int", "compression.lz4.level", "9"),
  ignored("compression.zstd.level", "int", "compression.zstd.level", "3"),
  ignored("errors.deadletterqueue.group.enable", "boolean", "", "false"),
  ignored("file.delete.delay.ms", "long", "log.segment.delete.delay.ms", "60000"),
  ignored("follower.replication.throttled.replicas", "list", "", ""),
  ignored("index.interval.bytes", "int", "log.index.interval.bytes", "4096"),
  ignored("leader.replication.throttled.replicas", "list", "", ""),
  ignored("message.downconversion.enable", "boolean", "", "false"),
  row("message.format.version", "string", "log.message.format.version", {
    doc: "Accepted, and without effect in Quire.",
    show: () => "3.0-IV1",
    whyUnserved: ({ text }) => (text.startsWith("3.") ? undefined : NO_EFFECT),
    set: () => ({}),
  }),
  ignored("min.cleanable.dirty.ratio", "double", "log.cleaner.min.cleanable.ratio", "0.5"),
  ignored("preallocate", "boolean", "log.preallocate", "false"),
  ignored("remote.copy.lag.bytes", "long", "log.remote.copy.lag.bytes", "-1"),
  ignored("remote.copy.lag.ms", "long", "log.remote.copy.lag.ms", "0"),
  ignored("segment.index.bytes", "int", "log.index.size.max.bytes", "10485760"),
  ignored("segment.jitter.ms", "long", "log.roll.jitter.ms", "0"),
];

/** Changes apply in this order. */
export const TOPIC_CONFIGS: readonly TopicConfig[] = [...MAPPED, ...TIER_CONFIGS, ...UNMAPPED];
