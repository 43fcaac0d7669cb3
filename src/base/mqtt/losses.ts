/** The reasons for which an accepted message does not reach a subscriber. They are the labels of `quire_mqtt_dropped_total`. */
export const DROP_REASONS = [
  /** Retention, compaction or the deletion of its topic has removed the record. */
  "retention",
  /** The backlogs of a coordinator have reached their limit. */
  "backlog_limit",
  /** The messages in memory for a connection have reached `mqtt.queuedMax`. */
  "slow_subscriber",
  /** A session has expired with a backlog. */
  "session_expired",
  /** A client or an administrator has ended a session or a subscription with a backlog. */
  "session_ended",
  "message_expired",
  /** The message exceeds the subscriber's Maximum Packet Size. */
  "too_large",
  /** An access rule forbids the delivery, or the sending of a will. */
  "denied",
  /** The topic has refused a will or a message with QoS 0. */
  "refused",
  /** The key of a record is no name that is mapped to its topic, or its batch is damaged. */
  "foreign_record",
  /** A partition has no room for a further retained message. Present subscribers still get the message. */
  "retained_limit",
] as const;
export type DropReason = (typeof DROP_REASONS)[number];

/** Counts and logs dropped messages. `about` has fields for the log. */
export type CountDropped = (reason: DropReason, count: number, about?: object) => void;
