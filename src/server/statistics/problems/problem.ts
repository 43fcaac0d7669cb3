/**
 * The kinds of problems with their severities, most urgent first. docs/reference/metrics.md explains them. `critical`:
 * something does not work now, or one more failure stops it. `warning`: something will stop working, or falls behind.
 */
export const severities = {
  CONTROLLER_MISSING: "critical",
  PARTITIONS_LEADERLESS: "critical",
  DISK_FAILING: "critical",
  DISK_HUNG: "critical",
  RECORDS_LOST: "critical",
  DISK_FULL: "critical",
  CERTIFICATE_EXPIRED: "critical",
  BROKER_DOWN: "critical",
  BROKER_SILENT: "critical",
  LINK_BROKEN: "critical",
  DATA_DAMAGED: "critical",
  STORE_DAMAGED: "critical",
  STORE_MISSING: "critical",
  STORE_FAILING: "warning",
  STORE_BEHIND: "warning",
  BROKER_SLOW: "warning",
  DISK_FULL_SOON: "warning",
  REBUILD_BLOCKED: "warning",
  BROKER_ABSENT: "warning",
  REPLICAS_INCOMPLETE: "warning",
  REPLICAS_SHARE_MACHINE: "warning",
  CERTIFICATE_EXPIRING: "warning",
  VERIFICATION_OVERDUE: "warning",
  GROWTH_STUCK: "warning",
  TRANSACTION_BLOCKS_READERS: "warning",
  GROUP_STUCK: "warning",
  GROUP_BEHIND: "warning",
  GROUP_UNCONSUMED: "warning",
  ROUTE_SUSPENDED: "warning",
  CLIENT_STUCK: "warning",
  SCHEDULE_HELD: "warning",
  QUEUE_ABANDONED: "warning",
  QUEUE_FULL: "warning",
  QUEUE_NO_WORKER: "warning",
  QUEUE_KEYS_HELD: "warning",
  QUEUE_BEHIND: "warning",
  QUEUE_DEAD_LETTERS: "warning",
  DELAYED_MESSAGES_STUCK: "warning",
  HALF_MESSAGES_DEAD: "warning",
  MQTT_OUTBOX_STUCK: "warning",
  MQTT_COORDINATOR_FULL: "warning",
  MQTT_MESSAGES_LOST: "warning",
  BROKER_INSECURE: "warning",
} as const;

export type ProblemKind = keyof typeof severities;

/**
 * A remedy suggests deleting a group only after this time without consumers. Before that, they are far more likely to
 * be broken than retired.
 */
export const UNUSED_MS = 24 * 3_600_000;

/** Something that needs the attention of an operator. */
export interface Problem {
  readonly kind: ProblemKind;
  /** What is wrong, in one sentence without a final dot. */
  readonly summary: string;
  /** What to do, without a final dot. It begins with a step that loses no data. */
  readonly remedy: string;
  /** In milliseconds since 1970. */
  readonly sinceMs: number;
  readonly nodeId?: number;
  readonly topic?: string;
  readonly group?: string;
  /** Present if `group` is a group of Kafka's clients. */
  readonly kafka?: true;
  /** Without `topic`: the topics that the texts name, and the texts for a user who may not see all of them. */
  readonly several?: {
    readonly topics: readonly string[];
    readonly withoutNames: { readonly summary: string; readonly remedy: string };
  };
}
