/** The settings of a topic: as options of commands, and as rows of a table. */

import type { InferredOptionTypes } from "yargs";
import { QuireError } from "../../base/errors.ts";
import { isNumeric, type SettingFlag } from "../../base/settings/setting-row.ts";
import { formatBytes, formatDuration } from "../../base/text/exact-units.ts";
import { type CompactionSettings, compactionOf, hasRetention } from "../../base/topics/cleanup.ts";
import { type TopicSettingTable, topicSettingRows, usesAppendTime } from "../../base/topics/topic-settings.ts";
import type { TopicDescription, TopicSettings } from "../../client/index.ts";
import { flagOptions } from "./setting-flags.ts";
import { durationOf, sizeOf } from "./unit-options.ts";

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

const flags = flagOptions<TopicSettingTable>(topicSettingRows);

export const flushOptions = { flush: flags.flush, "flush-interval": flags["flush-interval"] } as const;

/** The help begins with all kinds of retention. */
const firstFlags = {
  "retention-time": flags["retention-time"],
  "retention-size": flags["retention-size"],
  "local-retention": flags["local-retention"],
  "local-retention-size": flags["local-retention-size"],
  tiered: flags.tiered,
  "no-tiered": { type: "boolean", describe: "Upload no records. Those in the store stay readable" },
} as const;

export const topicSettingOptions = { ...firstFlags, ...flags } as const;

type SettingArgs = Partial<InferredOptionTypes<typeof topicSettingOptions>>;

/** Returns the settings that the options name. @throws QuireError INVALID_FIELD */
export function topicSettingsFrom(args: SettingArgs): TopicSettings {
  const given: Readonly<Record<string, unknown>> = { ...args, tiered: tieredFrom(args) };
  const entries = topicSettingRows.flatMap((row) => {
    const value = given[row.flag.name];
    if (value === undefined) return [];
    return [
      [row.name, isNumeric(row) ? parsed(row.flag, String(value), row.kind === "size" ? sizeOf : durationOf) : value],
    ];
  });
  return Object.fromEntries(entries);
}

/** @throws QuireError INVALID_FIELD */
export const retentionFrom = (args: Pick<SettingArgs, "retention-time" | "retention-size">): RetentionSettings =>
  topicSettingsFrom({ "retention-time": args["retention-time"], "retention-size": args["retention-size"] });

type RetentionSettings = Pick<TopicSettings, "retentionMs" | "retentionBytes">;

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
function parsed({ name: flag, example }: SettingFlag, given: string, parse: typeof sizeOf): number {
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
