/** Translates the settings of a Kafka topic that decide which records it keeps, and their timestamps. */

import { limits } from "../../../../base/limits.ts";
import { KafkaBatchAt } from "../../../../base/records/kafka-batch.ts";
import { type NumberBounds, nearest } from "../../../../base/topics/number-bounds.ts";
import { topicBounds } from "../../../../base/topics/topic-settings.ts";
import type { TopicSettings } from "../../../../client/index.ts";
import type { TopicConfigs } from "../wire-client/topic-configs.ts";

export const COPIED_CONFIGS = [
  "cleanup.policy",
  "retention.ms",
  "retention.bytes",
  "min.compaction.lag.ms",
  "delete.retention.ms",
  "max.message.bytes",
  "message.timestamp.type",
];

export function settingsOfKafkaTopic(configs: TopicConfigs): TopicSettings {
  const policies = (configs.get("cleanup.policy") ?? "delete").split(",").map((policy) => policy.trim());
  const compacts = policies.includes("compact");
  const deletes = policies.includes("delete");
  const numberOf = (name: string): number => Number.parseInt(configs.get(name) ?? "", 10);
  // A topic without a policy keeps everything.
  const limitOf = (name: string, bounds: NumberBounds): number =>
    compacts || deletes ? limit(numberOf(name), bounds) : 0;
  const retention = {
    retentionMs: limitOf("retention.ms", topicBounds.retentionMs),
    retentionBytes: limitOf("retention.bytes", topicBounds.retentionBytes),
  };
  // The size itself is not copied, because a converted batch can be larger than its original.
  const hasLargeRecords = numberOf("max.message.bytes") > limits.recordBytes + KafkaBatchAt.records;
  const sizes = hasLargeRecords && { recordBytesMax: topicBounds.recordBytesMax.max };
  const timestamps = configs.get("message.timestamp.type") === "LogAppendTime" && { timestampType: "append" as const };
  if (!compacts) return { cleanup: "delete", ...retention, ...sizes, ...timestamps };
  const tombstoneMs = numberOf("delete.retention.ms");
  return {
    cleanup: deletes ? "compact-delete" : "compact",
    ...retention,
    ...sizes,
    ...timestamps,
    compactionLagMs: nearest(numberOf("min.compaction.lag.ms") || 0, topicBounds.compactionLagMs),
    ...(Number.isNaN(tombstoneMs)
      ? {}
      : { tombstoneRetentionMs: nearest(tombstoneMs, topicBounds.tombstoneRetentionMs) }),
  };
}

/**
 * "No limit" is −1 in Kafka and 0 in Quire. An unknown limit becomes none, so that the copy keeps at least what the
 * source keeps.
 */
const limit = (value: number, bounds: NumberBounds): number =>
  value >= 0 && value <= bounds.max ? nearest(value, bounds) : 0;
