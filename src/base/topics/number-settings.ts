/** The settings of a topic whose values are numbers, by their names in the client. */
export const NUMBER_SETTINGS = [
  "retentionMs",
  "retentionBytes",
  "segmentBytes",
  "segmentAgeMs",
  "flushIntervalMs",
  "batchBytesMax",
  "recordBytesMax",
  "compactionLagMs",
  "tombstoneRetentionMs",
  "localRetentionMs",
  "localRetentionBytes",
] as const;
