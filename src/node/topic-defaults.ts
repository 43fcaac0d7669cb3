import type { TopicSettings } from "../core/cluster/view.ts";
import type { LogSettings } from "../core/storage/log.ts";
import type { Config } from "../server/config/settings.ts";

export const topicDefaultsOf = ({ topics, produce }: Config): TopicSettings => ({
  retentionMs: topics.retentionMs,
  retentionBytes: topics.retentionBytes,
  segmentBytes: topics.segmentBytes,
  segmentAgeMs: topics.segmentAgeMs,
  flush: topics.flush,
  flushIntervalMs: topics.flushIntervalMs,
  batchBytesMax: produce.batchBytesMax,
});

export const logSettingsOf = ({ segmentBytes, segmentAgeMs, flush, flushIntervalMs }: TopicSettings): LogSettings => ({
  segmentBytes,
  segmentAgeMs,
  flush,
  flushIntervalMs,
});
