import { loadMetrics } from "./load-metrics.ts";
import { tierMetrics } from "./tier-metrics.ts";
import { topicMetrics } from "./topic-metrics.ts";

export interface Metric {
  readonly type: "counter" | "gauge" | "histogram";
  /** Absent for counts and positions. */
  readonly unit?: "seconds" | "bytes";
  readonly labels: readonly string[];
  readonly help: string;
  /**
   * The upper bounds of a histogram's buckets, in ascending order. Values above the last bound have a bucket of their
   * own.
   */
  readonly buckets?: readonly number[];
}

/** Bounds in seconds for durations of requests, from a write to a fast disk up to the usual timeout of a client. */
const REQUEST_SECONDS = [
  0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
] as const;
/** Bounds in seconds for durations of syncs to disk. */
const SYNC_SECONDS = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1] as const;

/**
 * The metrics of a broker's core; each protocol has a table like it. The `Metrics` port takes its names and labels from
 * this table. `unit`, `help` and `buckets` are for adapters that export the metrics.
 *
 * Names follow the conventions of Prometheus: `quire_`, the measured quantity, the base unit, and `_total` for a
 * counter.
 */
export const coreMetrics = {
  quire_build_info: {
    type: "gauge",
    labels: ["version", "node_id"],
    help: "Always 1. The labels name the version of Quire and the broker.",
  },
  quire_series_omitted: {
    type: "gauge",
    labels: ["metric"],
    help: "Time series omitted because their metric has too many.",
  },
  quire_elections_won_total: {
    type: "counter",
    labels: [],
    help: "Elections won by replicas of this broker, including those of the cluster metadata.",
  },
  quire_replicas_parked: {
    type: "gauge",
    labels: [],
    help: "Replicas of this broker that are closed because their partitions are idle.",
  },
  quire_replicas_parked_total: {
    type: "counter",
    labels: [],
    help: "Replicas that this broker has parked. If it keeps rising, raise parking.openReplicasMax or parking.idleMs.",
  },
  quire_replicas_failed_total: {
    type: "counter",
    labels: [],
    help: "Replicas of this broker that stopped because of an error, for example a failed write.",
  },
  quire_requests_forwarded_total: {
    type: "counter",
    labels: ["method"],
    help: "Requests that this broker forwarded to another broker, by gRPC method.",
  },
  quire_logins_total: {
    type: "counter",
    labels: ["credential"],
    help: "Logins, by kind of credentials. The same credentials count once for each connection.",
  },
  quire_logins_refused_total: {
    type: "counter",
    labels: ["credential", "reason"],
    help: "Calls whose login was refused, by kind of credentials and error reason.",
  },
  quire_journal_sync_duration_seconds: {
    type: "histogram",
    unit: "seconds",
    labels: [],
    buckets: SYNC_SECONDS,
    help:
      "Duration of the journal's syncs to disk, including the write. " +
      "Small appends are acknowledged after such a sync.",
  },
  quire_log_sync_duration_seconds: {
    type: "histogram",
    unit: "seconds",
    labels: [],
    buckets: SYNC_SECONDS,
    help:
      "Duration of the syncs of segment files to disk, including a write just before. " +
      "Large appends are acknowledged after such a sync.",
  },
  quire_produce_duration_seconds: {
    type: "histogram",
    unit: "seconds",
    labels: [],
    buckets: REQUEST_SECONDS,
    help:
      "Time from the arrival of a batch of records at the broker until the producer's acknowledgement is ready. " +
      "Refused batches do not count.",
  },
  quire_commit_duration_seconds: {
    type: "histogram",
    unit: "seconds",
    labels: [],
    buckets: REQUEST_SECONDS,
    help: "Time from the acceptance of a batch by its leader until the batch is on the disks of W replicas.",
  },
  quire_fetch_duration_seconds: {
    type: "histogram",
    unit: "seconds",
    labels: [],
    buckets: REQUEST_SECONDS,
    help: "Duration of reads for consumers, from memory or disk. The wait for new records does not count.",
  },
  quire_end_to_end_duration_seconds: {
    type: "histogram",
    unit: "seconds",
    labels: [],
    buckets: [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    help:
      "Time from the acceptance of a batch by its leader until the batch " +
      "is read for a consumer that had read all earlier records.",
  },
  quire_rack_bytes_total: {
    type: "counter",
    unit: "bytes",
    labels: ["traffic", "rack"],
    help:
      "Size of the records that this broker has read for consumers as a leader or follower, or has received from " +
      "leaders. `rack` is `same` or `other`, or `unknown` if either side has no rack.",
  },
  quire_requests_refused_total: {
    type: "counter",
    labels: ["reason"],
    help:
      "Client requests answered with an error, by reason. " +
      "Refused parts of a request, such as batches, count separately.",
  },
  quire_quota_delay_seconds_total: {
    type: "counter",
    unit: "seconds",
    labels: ["quota", "user", "client_id"],
    help: "Time that calls and streams have waited for a quota, by limit and by the quota's user and client id.",
  },
  quire_quota_refusals_total: {
    type: "counter",
    labels: ["quota", "user", "client_id"],
    help:
      "Calls that exceeded a quota and were refused because they could not wait, " +
      "by limit and by the quota's user and client id.",
  },
  quire_replication_lag_records: {
    type: "gauge",
    labels: ["broker"],
    help:
      "Records that another broker lacks in the partitions that this broker leads. " +
      "Estimated if the broker is far behind.",
  },
  quire_replication_lag_bytes: {
    type: "gauge",
    unit: "bytes",
    labels: ["broker"],
    help: "Estimated size of the records that another broker lacks in the partitions that this broker leads.",
  },
  quire_replication_delay_seconds: {
    type: "histogram",
    unit: "seconds",
    labels: ["broker"],
    buckets: REQUEST_SECONDS,
    help:
      "Time from sending entries to another broker until this broker knows that they " +
      "are on the other broker's disk. A slow broker has the highest values.",
  },
  quire_partitions_led: {
    type: "gauge",
    labels: [],
    help: "Partitions that this broker leads.",
  },
  quire_replicas: {
    type: "gauge",
    labels: [],
    help: "Partitions of which this broker has a replica.",
  },
  quire_partitions_leaderless: {
    type: "gauge",
    labels: [],
    help:
      "Partitions of the whole cluster for which this broker knows no connected leader. They accept no records. " +
      "Do not add up the values of several brokers.",
  },
  quire_partitions_under_replicated: {
    type: "gauge",
    labels: [],
    help:
      "Partitions led by this broker of which a replica is down or lacks records. " +
      "A replica that is only a moment behind does not count.",
  },
  quire_brokers: {
    type: "gauge",
    labels: [],
    help: "Brokers of the cluster, including those that are down.",
  },
  quire_brokers_connected: {
    type: "gauge",
    labels: [],
    help: "Brokers of the cluster that this broker is connected to, itself included.",
  },
  quire_brokers_inactive: {
    type: "gauge",
    labels: ["state"],
    help: "Brokers of the cluster that are drained or leaving.",
  },
  quire_moves: {
    type: "gauge",
    labels: ["phase"],
    help:
      "Partitions of the cluster that move to other brokers: waiting, copying or switching. " +
      "Only the controller exports it.",
  },
  quire_moves_blocked: {
    type: "gauge",
    labels: [],
    help: "Moves that make no progress, for example because a broker is down. Only the controller exports it.",
  },
  quire_moves_missing_bytes: {
    type: "gauge",
    unit: "bytes",
    labels: [],
    help: "Bytes that the moves of the cluster have not copied yet. Only the controller exports it.",
  },
  quire_rebuild_phase: {
    type: "gauge",
    labels: ["broker", "phase"],
    help:
      "1 for the phase of an absent broker's rebuild: waiting, held, blocked, rebuilding or rebuilt. " +
      "Only the controller exports it.",
  },
  quire_rebuild_wait_seconds: {
    type: "gauge",
    unit: "seconds",
    labels: ["broker"],
    help: "What remains of `balance.rebuildAfterMs` for an absent broker. Only the controller exports it.",
  },
  quire_rebuild_obstacle: {
    type: "gauge",
    labels: ["broker", "reason"],
    help: "1 for each reason that holds an absent broker's rebuild back. Only the controller exports it.",
  },
  quire_controller: {
    type: "gauge",
    labels: [],
    help: "1 if this broker is the controller of the cluster, otherwise 0.",
  },
  quire_problems: {
    type: "gauge",
    labels: ["severity"],
    help:
      "Problems of the whole cluster, as the console lists them. Only the controller exports them; " +
      "without a controller, every broker does. Use the maximum.",
  },
  quire_compaction_passes_total: {
    type: "counter",
    labels: ["outcome"],
    help:
      "Compaction passes over partitions that this broker leads: completed, " +
      "interrupted (for example by an election) or failed.",
  },
  quire_compaction_removed_records_total: {
    type: "counter",
    labels: [],
    help: "Records removed by completed compaction passes.",
  },
  quire_compaction_read_bytes_total: {
    type: "counter",
    unit: "bytes",
    labels: [],
    help: "Size of the entries that compaction has read.",
  },
  quire_compaction_written_bytes_total: {
    type: "counter",
    unit: "bytes",
    labels: [],
    help: "Size of the entries that compaction has written, counted once for all replicas.",
  },
  ...topicMetrics,
  quire_transactions_total: {
    type: "counter",
    labels: ["outcome"],
    help: "Transactions that this broker has decided as their coordinator, by outcome: committed, aborted or timed_out.",
  },
  quire_transactions_open: {
    type: "gauge",
    labels: [],
    help:
      "Transactions that are open in the partitions that this broker leads. " +
      "A transaction can count on several brokers.",
  },
  quire_transaction_oldest_open_seconds: {
    type: "gauge",
    unit: "seconds",
    labels: [],
    help:
      "Age of the oldest transaction that is open in a partition that this broker leads. 0 if there is none. " +
      "Use the maximum, not the sum.",
  },
  quire_transaction_hold_duration_seconds: {
    type: "histogram",
    unit: "seconds",
    labels: [],
    buckets: REQUEST_SECONDS,
    help: "How long a transaction held up the readers of a partition, from its first record to its end.",
  },
  ...tierMetrics,
  ...loadMetrics,
  quire_disk_size_bytes: {
    type: "gauge",
    unit: "bytes",
    labels: [],
    help: "Size of the disk with the data folder of this broker.",
  },
  quire_disk_free_bytes: {
    type: "gauge",
    unit: "bytes",
    labels: [],
    help: "Free space on this disk.",
  },
  quire_disk_full_seconds: {
    type: "gauge",
    unit: "seconds",
    labels: [],
    help:
      "Time until this broker refuses records because its disk is full, at the present rate. " +
      "Missing while the free space does not shrink.",
  },
  quire_disk_refuses_records: {
    type: "gauge",
    labels: [],
    help: "1 while this broker refuses records because its disk is full, otherwise 0.",
  },
  quire_disk_sick: {
    type: "gauge",
    labels: ["reason"],
    help:
      "1 while this broker's disk is `full`, `hung` or `failing`, otherwise 0. " +
      "The broker then hands over its leaderships.",
  },
  quire_verification_ended_timestamp_seconds: {
    type: "gauge",
    unit: "seconds",
    labels: [],
    help: "When this broker last finished reading all its stored data, in Unix time. Missing before the first time.",
  },
  quire_verification_overdue: {
    type: "gauge",
    labels: [],
    help: "1 if this broker has not finished doing so for twice `verify.periodMs` and an hour, otherwise 0.",
  },
  quire_verification_read_bytes_total: {
    type: "counter",
    unit: "bytes",
    labels: [],
    help: "Stored data that this broker has read to verify it.",
  },
  quire_verification_repaired_files_total: {
    type: "counter",
    labels: [],
    help: "Damaged files and databases that the verification has repaired.",
  },
  quire_verification_damaged_files: {
    type: "gauge",
    labels: [],
    help: "Damaged files that this broker could not repair yet.",
  },
  quire_insecure: {
    type: "gauge",
    labels: ["missing"],
    help:
      "1 if this broker listens beyond loopback and does not " +
      "require what the label names (tls or logins), otherwise 0.",
  },
  quire_memory_bytes: {
    type: "gauge",
    unit: "bytes",
    labels: ["purpose"],
    help: "Memory that the broker uses for records, by purpose. One record can be in memory for several purposes.",
  },
  quire_certificate_expiry_timestamp_seconds: {
    type: "gauge",
    unit: "seconds",
    labels: ["kind"],
    help:
      "Earliest expiry of the loaded certificates, in Unix time, by kind: broker, authority or client_authority. " +
      "Absent without TLS.",
  },
  quire_client_connections: {
    type: "gauge",
    labels: [],
    help: "Open client connections.",
  },
  quire_connections: {
    type: "gauge",
    labels: ["protocol"],
    help: "Open client connections, by protocol.",
  },
  quire_connections_closed_total: {
    type: "counter",
    labels: ["protocol", "reason"],
    help: "Client connections that this broker closed or refused, by protocol and reason.",
  },
  quire_shortened_deliveries_total: {
    type: "counter",
    labels: ["protocol"],
    help: "Deliveries that lack a header of their record, or a part of one, because the protocol cannot carry it.",
  },
  quire_denied_moves_total: {
    type: "counter",
    labels: ["route"],
    help: "Attempts to move records that were refused, because no author of the route has the permissions.",
  },
  quire_feeds: {
    type: "gauge",
    labels: [],
    help: "Reads of partitions for Follow and Consume streams. Streams at nearby offsets share one.",
  },
  quire_feed_bytes: {
    type: "gauge",
    labels: [],
    help: "Memory of the recent batches that Follow and Consume streams share, at most 64 MiB.",
  },
  quire_client_streams: {
    type: "gauge",
    labels: ["method"],
    help: "Open client streams, by gRPC method.",
  },
  quire_partition_high_watermark: {
    type: "gauge",
    labels: ["topic", "partition"],
    help: "The offset after the last committed record of each partition that this broker leads.",
  },
  quire_partition_log_bytes: {
    type: "gauge",
    unit: "bytes",
    labels: ["topic", "partition"],
    help: "Size of this broker's copy of each partition.",
  },
} as const satisfies MetricTable;

export type MetricTable = Readonly<Record<string, Metric>>;
export type CoreMetrics = typeof coreMetrics;
export type MetricName<Type extends Metric["type"] = Metric["type"], Table extends MetricTable = CoreMetrics> = string &
  { [Name in keyof Table]: Table[Name]["type"] & Type extends never ? never : Name }[keyof Table];
export type LabelValues<Name extends keyof Table, Table extends MetricTable = CoreMetrics> = {
  readonly [Label in Table[Name]["labels"][number]]: string;
};
