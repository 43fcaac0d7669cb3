/** The settings of a topic: as options of commands, and as rows of a table. */

import { QuireError } from "../../base/errors.js";
import { ifGiven } from "../../base/if-given.js";
import { formatBytes, formatDuration } from "../../base/text/exact-units.js";
import { CLEANUPS, type CompactionSettings, compactionOf, hasRetention } from "../../base/topics/cleanup.js";
import { TIMESTAMP_TYPES, usesAppendTime } from "../../base/topics/timestamp-type.js";
import type { TopicDescription, TopicSettings } from "../../client/index.js";
import { durationOf, sizeOf } from "./unit-options.js";

const text = (describe: string) => ({ type: "string", requiresArg: true, describe }) as const;
const number = (describe: string) => ({ type: "number", requiresArg: true, describe }) as const;

const quorums = (byDefault = "") =>
  ({
    "write-quorum": number(`W: replicas that have a record on disk before it is acknowledged${byDefault}`),
    "read-quorum": number(`R: replicas that must take part in an election${byDefault}`),
  }) as const;

/** The quorum options for an existing topic. A quorum whose option is not given stays unchanged. */
export const quorumOptions = quorums();

/** The replication options for a new topic, and for `topic explain`. */
export const replicationOptions = {
  replicas: number("N: copies of each partition. Default: 3, or the number of brokers if there are fewer"),
  ...quorums(". Default: the majority of N"),
} as const;

export const flushOptions = {
  flush: {
    choices: ["batch", "interval"] as const,
    requiresArg: true,
    describe: "Sync records to disk before they are acknowledged (batch), or at intervals",
  },
  "flush-interval": text("With --flush interval: maximum time before a record is synced, such as 1s"),
} as const;

export const topicSettingOptions = {
  "retention-time": text("How long records are kept, such as 7d. 0: without limit"),
  "retention-size": text("Size above which a partition deletes its oldest records, such as 10GiB. 0: no limit"),
  "local-retention": text(
    "Turns tiering on: how long uploaded records also stay on the brokers' disks, such as 6h. 0: no limit",
  ),
  "local-retention-size": text("The same by the size of each replica, such as 10GiB. 0: no limit"),
  tiered: { type: "boolean", describe: "Upload records to the cluster's object store" },
  "no-tiered": { type: "boolean", describe: "Upload no records. Those in the store stay readable" },
  cleanup: {
    choices: CLEANUPS,
    requiresArg: true,
    describe: "Remove old records by retention (delete), keep the latest record of each key (compact), or do both",
  },
  "compaction-lag": text("With compaction: minimum age of a record that is removed, such as 1h. Default: 0"),
  "tombstone-retention": text("With compaction: how long readers can still see that a key was deleted. Default: 24h"),
  "segment-size": text("Size at which the next segment file begins, such as 128MiB"),
  "segment-age": text("Age at which the next segment file begins, such as 7d. 0: no limit"),
  ...flushOptions,
  "batch-size": text("Maximum size of a batch, such as 2MiB"),
  "record-size": text("Maximum size of a record, up to 17MiB. 0: the limit of the brokers"),
  "timestamp-type": {
    choices: TIMESTAMP_TYPES,
    requiresArg: true,
    describe: "Records keep their producer's timestamp (create), or get the broker's time (append)",
  },
} as const;

type SettingArgs = {
  readonly [Name in Exclude<keyof typeof topicSettingOptions, "tiered" | "no-tiered">]: string | undefined;
} & {
  readonly tiered: boolean | undefined;
  readonly "no-tiered": boolean | undefined;
  readonly flush: TopicSettings["flush"] | undefined;
  readonly cleanup: TopicSettings["cleanup"] | undefined;
  readonly "timestamp-type": TopicSettings["timestampType"] | undefined;
};

/** @throws QuireError INVALID_FIELD */
export const retentionFrom = (args: Pick<SettingArgs, "retention-time" | "retention-size">) => ({
  ...ifGiven("retentionMs", parsed("retention-time", args["retention-time"], durationOf, "7d")),
  ...ifGiven("retentionBytes", parsed("retention-size", args["retention-size"], sizeOf, "10GiB")),
});

/** @throws QuireError INVALID_FIELD */
export const topicSettingsFrom = (args: SettingArgs): TopicSettings => ({
  ...retentionFrom(args),
  ...ifGiven("tiered", tieredFrom(args)),
  ...ifGiven("localRetentionMs", parsed("local-retention", args["local-retention"], durationOf, "6h")),
  ...ifGiven("localRetentionBytes", parsed("local-retention-size", args["local-retention-size"], sizeOf, "10GiB")),
  ...ifGiven("cleanup", args.cleanup),
  ...ifGiven("compactionLagMs", parsed("compaction-lag", args["compaction-lag"], durationOf, "1h")),
  ...ifGiven("tombstoneRetentionMs", parsed("tombstone-retention", args["tombstone-retention"], durationOf, "24h")),
  ...ifGiven("segmentBytes", parsed("segment-size", args["segment-size"], sizeOf, "128MiB")),
  ...ifGiven("segmentAgeMs", parsed("segment-age", args["segment-age"], durationOf, "7d")),
  ...ifGiven("flush", args.flush),
  ...ifGiven("flushIntervalMs", parsed("flush-interval", args["flush-interval"], durationOf, "1s")),
  ...ifGiven("batchBytesMax", parsed("batch-size", args["batch-size"], sizeOf, "2MiB")),
  ...ifGiven("recordBytesMax", parsed("record-size", args["record-size"], sizeOf, "17MiB")),
  ...ifGiven("timestampType", args["timestamp-type"]),
});

/**
 * Refuses a retention time without a unit. Such a number would count as milliseconds, but many people mean seconds. A
 * retention time that is a thousand times too short deletes nearly everything. 0 needs no unit, because it means no
 * limit.
 */
export function refuseBareTime(option: string, time: string | undefined): void {
  if (time === undefined || time === "0" || !/^\s*\d[\d_,.]*\s*$/.test(time)) return;
  throw new QuireError("INVALID_FIELD", `--${option} ${time} has no unit; write it as ${time}s, ${time}h or ${time}ms`);
}

function tieredFrom({ tiered, "no-tiered": isOff }: SettingArgs): boolean | undefined {
  if (tiered === true && isOff === true)
    throw new QuireError("INVALID_FIELD", "--tiered and --no-tiered exclude each other; use one of them");
  return isOff === true ? false : tiered;
}

/** @throws QuireError INVALID_FIELD */
function parsed(flag: string, given: string | undefined, parse: typeof sizeOf, example: string): number | undefined {
  if (given === undefined) return undefined;
  const value = parse(flag, given);
  if (value === undefined)
    throw new QuireError("INVALID_FIELD", `--${flag} ${given} is not valid; write it like ${example}`);
  return value;
}

/** Returns the partitions, quorums and settings of a topic, as rows of a table. */
export function settingRows({
  partitions,
  replicas,
  writeQuorum,
  readQuorum,
  settings,
}: TopicDescription): (readonly [name: string, value: string])[] {
  const {
    flush = "batch",
    flushIntervalMs = 0,
    retentionMs = 0,
    retentionBytes = 0,
    segmentBytes = 0,
    segmentAgeMs = 0,
    batchBytesMax = 0,
  } = settings;
  const compaction = compactionOf(settings);
  const retention =
    `${retentionMs === 0 ? "forever" : formatDuration(retentionMs)}, ` +
    `${retentionBytes === 0 ? "any size" : formatBytes(retentionBytes)}`;
  return [
    ["partitions", String(partitions)],
    ["quorum", `N=${replicas} W=${writeQuorum} R=${readQuorum}`],
    [
      "flush",
      flush === "batch" ? "batch: before acknowledgement" : `interval: within ${formatDuration(flushIntervalMs)}`,
    ],
    ["retention", hasRetention(settings) ? retention : "does not apply"],
    ...tieringRows(settings),
    ["compaction", compaction === undefined ? "off" : compactionText(compaction)],
    ["segments", `${formatBytes(segmentBytes)}, ${segmentAgeMs === 0 ? "any age" : formatDuration(segmentAgeMs)}`],
    ["largest batch", formatBytes(batchBytesMax)],
    ...(settings.recordBytesMax ? [["largest record", formatBytes(settings.recordBytesMax)] as const] : []),
    ...(settings.timestampType
      ? [
          [
            "timestamps",
            usesAppendTime(settings) ? "append: set by the broker" : "create: set by the producer",
          ] as const,
        ]
      : []),
  ];
}

function tieringRows({
  tiered,
  localRetentionMs = 0,
  localRetentionBytes = 0,
}: TopicSettings): (readonly [string, string])[] {
  if (tiered === undefined && localRetentionMs + localRetentionBytes === 0) return [];
  const limits = [
    localRetentionMs === 0 ? "any age" : formatDuration(localRetentionMs),
    localRetentionBytes === 0 ? "any size" : formatBytes(localRetentionBytes),
  ];
  return [
    ["tiering", tiered === true ? "on" : "off; uploaded records stay readable"],
    ["local retention", limits.join(", ") + (tiered === true ? "" : " (not in force)")],
  ];
}

function compactionText({ compactionLagMs, tombstoneRetentionMs }: CompactionSettings): string {
  const lag = compactionLagMs === 0 ? "" : ` after ${formatDuration(compactionLagMs)}`;
  return `latest record of each key${lag}, tombstones for ${formatDuration(tombstoneRetentionMs)}`;
}
