import { KIB, limits, MIB } from "../limits.ts";
import { isNumeric, namedRows, type SettingFlag, type SettingRow } from "../settings/setting-row.ts";
import { CLEANUPS } from "./cleanup.ts";
import type { NumberBounds } from "./number-bounds.ts";

/** Any selection of settings, by name. */
export type SomeSettings = Readonly<Partial<Record<TopicSettingName, unknown>>>;

export type TopicSettingRow = SettingRow & {
  readonly flag: SettingFlag;
  /** Its field of `TopicSettings` in admin.proto, if that has another name. A choice is the number of its place. */
  readonly field?: string;
  /** The value of a topic that lacks the setting, and that an export shows for it. */
  readonly unset?: string | number | boolean;
};

const SECOND_MS = 1_000;
const CENTURY_MS = 100 * 365 * 86_400_000;
const AGE = { kind: "duration", bounds: { min: SECOND_MS, max: CENTURY_MS, zero: true } } as const;
const LOG_SIZE = { kind: "size", bounds: { min: MIB, max: 2 ** 50, zero: true } } as const;

/** In the order of a cluster file. */
const table = {
  retentionMs: {
    ...AGE,
    doc: "How long records are kept. 0: forever.",
    flag: { name: "retention-time", example: "7d", help: "How long records are kept, such as 7d. 0: without limit" },
  },
  retentionBytes: {
    ...LOG_SIZE,
    doc: "The size above which a partition deletes its oldest records. 0: no limit.",
    flag: {
      name: "retention-size",
      example: "10GiB",
      help: "Size above which a partition deletes its oldest records, such as 10GiB. 0: no limit",
    },
  },
  cleanup: {
    kind: "choice",
    choices: CLEANUPS,
    unset: "delete",
    doc: "Remove old records by retention, keep the latest record of each key, or do both.",
    flag: {
      name: "cleanup",
      help: "Remove old records by retention (delete), keep the latest record of each key (compact), or do both",
    },
  },
  compactionLagMs: {
    kind: "duration",
    bounds: { min: 0, max: CENTURY_MS },
    doc: "The minimum age of a record that compaction removes.",
    flag: {
      name: "compaction-lag",
      example: "1h",
      help: "With compaction: minimum age of a record that is removed, such as 1h. Default: 0",
    },
  },
  tombstoneRetentionMs: {
    kind: "duration",
    bounds: { min: SECOND_MS, max: CENTURY_MS },
    doc: "How long readers can still see that a key was deleted.",
    flag: {
      name: "tombstone-retention",
      example: "24h",
      help: "With compaction: how long readers can still see that a key was deleted. Default: 24h",
    },
  },
  tiered: {
    kind: "boolean",
    unset: false,
    doc: "Whether records are uploaded to the object store.",
    flag: { name: "tiered", help: "Upload records to the cluster's object store" },
  },
  localRetentionMs: {
    ...AGE,
    doc: "How long uploaded records also stay on the disks. 0: no limit.",
    flag: {
      name: "local-retention",
      example: "6h",
      help: "Turns tiering on: how long uploaded records also stay on the brokers' disks, such as 6h. 0: no limit",
    },
  },
  localRetentionBytes: {
    ...LOG_SIZE,
    doc: "The size above which a replica deletes uploaded records from its disk. 0: no limit.",
    flag: {
      name: "local-retention-size",
      example: "10GiB",
      help: "The same by the size of each replica, such as 10GiB. 0: no limit",
    },
  },
  segmentBytes: {
    kind: "size",
    bounds: { min: MIB, max: KIB * MIB },
    doc: "The size at which the next segment file begins.",
    flag: {
      name: "segment-size",
      example: "128MiB",
      help: "Size at which the next segment file begins, such as 128MiB",
    },
  },
  segmentAgeMs: {
    ...AGE,
    doc: "The age at which the next segment file begins. 0: no limit.",
    flag: {
      name: "segment-age",
      example: "7d",
      help: "Age at which the next segment file begins, such as 7d. 0: no limit",
    },
  },
  flush: {
    kind: "choice",
    choices: ["batch", "interval"],
    field: "flushMode",
    doc: "Sync records to disk before they are acknowledged, or at intervals.",
    flag: { name: "flush", help: "Sync records to disk before they are acknowledged (batch), or at intervals" },
  },
  flushIntervalMs: {
    kind: "duration",
    bounds: { min: 1, max: 60 * SECOND_MS },
    doc: "The time between syncs with flush: interval.",
    flag: {
      name: "flush-interval",
      example: "1s",
      help: "With --flush interval: maximum time before a record is synced, such as 1s",
    },
  },
  batchBytesMax: {
    kind: "size",
    bounds: { min: KIB, max: limits.batchBytes },
    doc: "The maximum size of a batch.",
    flag: { name: "batch-size", example: "2MiB", help: "Maximum size of a batch, such as 2MiB" },
  },
  recordBytesMax: {
    kind: "size",
    bounds: { min: KIB, max: limits.largeRecordBytes, zero: true },
    unset: 0,
    doc: "The maximum size of a record. 0: the limit of the brokers.",
    flag: {
      name: "record-size",
      example: "17MiB",
      help: "Maximum size of a record, up to 17MiB. 0: the limit of the brokers",
    },
  },
  timestampType: {
    kind: "choice",
    choices: ["create", "append"],
    unset: "create",
    doc: "Whether records keep the timestamp of their producer, or get that of the leader.",
    flag: {
      name: "timestamp-type",
      help: "Records keep their producer's timestamp (create), or get the broker's time (append)",
    },
  },
} as const satisfies Readonly<Record<string, TopicSettingRow>>;

export type TopicSettingTable = typeof table;
export type TopicSettingName = keyof TopicSettingTable;
export type NumericTopicSetting = {
  [Name in TopicSettingName]: TopicSettingTable[Name] extends { readonly bounds: object } ? Name : never;
}[TopicSettingName];

export const topicSettingRows = namedRows<TopicSettingName, TopicSettingRow>(table);
export const TOPIC_SETTING_NAMES: readonly TopicSettingName[] = topicSettingRows.map(({ name }) => name);

/** The bounds of the numbers, both in requests and for the defaults in a broker's configuration. */
export const topicBounds = Object.fromEntries(
  topicSettingRows.filter(isNumeric).map(({ name, bounds }) => [name, bounds]),
) as Readonly<Record<NumericTopicSetting, NumberBounds>>;

/** Whether the leader replaces the timestamp of each record with the time at which it accepts the record. */
export const usesAppendTime = (settings: { readonly timestampType?: string } | undefined): boolean =>
  settings?.timestampType === "append";
