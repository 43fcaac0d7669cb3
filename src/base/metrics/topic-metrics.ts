/** The part of the table in `metrics.ts` with a series for each topic, consumer group or queue group. */
export const topicMetrics = {
  quire_topic_received_records_total: {
    type: "counter",
    labels: ["topic"],
    help: "Records that producers have written to the partitions that this broker leads.",
  },
  quire_topic_received_bytes_total: {
    type: "counter",
    unit: "bytes",
    labels: ["topic"],
    help: "Size of the records that producers have written to the partitions that this broker leads, as stored.",
  },
  quire_topic_sent_records_total: {
    type: "counter",
    labels: ["topic"],
    help: "Records that this broker has sent to consumers. A record counts once for each consumer.",
  },
  quire_topic_sent_bytes_total: {
    type: "counter",
    unit: "bytes",
    labels: ["topic"],
    help: "Size of the records that this broker has sent to consumers, as stored.",
  },
  quire_topic_log_bytes: {
    type: "gauge",
    unit: "bytes",
    labels: ["topic"],
    help: "Size of this broker's copies of all partitions of the topic.",
  },
  quire_group_lag_records: {
    type: "gauge",
    labels: ["group", "topic", "partition"],
    help:
      "Unprocessed records of a consumer group in the partitions that this broker leads. " +
      "`partition` is empty if there are more than 1,000 series: the value is then that of the topic.",
  },
  quire_group_lag_seconds: {
    type: "gauge",
    unit: "seconds",
    labels: ["group", "topic", "partition"],
    help: "Age of the oldest unprocessed record, 0 if there is none. Labels as above. Use the maximum, not the sum.",
  },
  quire_group_stalled_seconds: {
    type: "gauge",
    unit: "seconds",
    labels: ["group", "topic"],
    help:
      "How long a consumer group has made no progress in a partition with unprocessed records, otherwise 0. " +
      "Use the maximum, not the sum.",
  },
  quire_group_rebalances_total: {
    type: "counter",
    labels: [],
    help: "New assignments of partitions to the members of consumer groups that this broker coordinates.",
  },
  quire_queue_jobs: {
    type: "gauge",
    labels: ["group", "topic", "state"],
    help:
      "Jobs of a queue group in the partitions that this broker leads, by state: waiting, delayed, running, " +
      "retrying or dead.",
  },
  quire_queue_oldest_waiting_seconds: {
    type: "gauge",
    unit: "seconds",
    labels: ["group", "topic"],
    help: "How long the oldest waiting job has been due, 0 if none waits. Use the maximum, not the sum.",
  },
  quire_queue_workers: {
    type: "gauge",
    labels: ["group", "topic"],
    help: "Workers that are connected to this broker or hold its jobs. Use the maximum, not the sum.",
  },
  quire_queue_paused: {
    type: "gauge",
    labels: ["group", "topic"],
    help: "1 while the queue group is paused, otherwise 0. Use the maximum, not the sum.",
  },
  quire_queue_held_keys: {
    type: "gauge",
    labels: ["group", "topic"],
    help: "Dead letters that hold back the later jobs of their key.",
  },
  quire_queue_full_partitions: {
    type: "gauge",
    labels: ["group", "topic"],
    help: "Partitions that begin no new jobs, because too many jobs have failed or run there.",
  },
  quire_queue_unfiltered_records: {
    type: "gauge",
    labels: ["group", "topic"],
    help: "Records that the filter of the queue group has not decided on yet. quire_queue_jobs does not count them.",
  },
  quire_queue_finished_jobs_total: {
    type: "counter",
    labels: ["group", "topic", "outcome"],
    help:
      "Jobs that were finished while this broker led their partition, by outcome: done, dead_letter, expired, " +
      "cancelled, duplicate, discarded or skipped.",
  },
  quire_queue_failed_attempts_total: {
    type: "counter",
    labels: ["group", "topic"],
    help: "Attempts that failed while this broker led their partition.",
  },
  quire_queue_lost_leases_total: {
    type: "counter",
    labels: ["group", "topic"],
    help:
      "Attempts whose lease ended without a result while this broker led their partition, " +
      "usually because the worker had died.",
  },
} as const;
