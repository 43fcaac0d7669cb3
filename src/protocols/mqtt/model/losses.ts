/**
 * The reasons for which an accepted message does not reach a subscriber. They are the labels of
 * `quire_mqtt_dropped_total`.
 */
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
  /** An access rule forbids a message or a will, and its client is not told (`mqtt.deniedPublish`). */
  "denied_publish",
  /** The topic has refused a will or a message with QoS 0. */
  "refused",
  /**
   * A record is meant for subscribers, by an MQTT header or by its key, but the key is no valid name that is mapped to
   * its topic. Or its batch is damaged.
   */
  "foreign_record",
  /** A partition has no room for a further retained message. Present subscribers still get the message. */
  "retained_limit",
  /** The name has a character at which clients disconnect or stop reading. */
  "unreadable_name",
  /** A later connection with the same will has published on its MQTT topic. */
  "replaced_will",
  /** A message has not passed between MQTT and the exchange of `mqtt.exchange`. Its publisher may have been told. */
  "not_crossed",
] as const;
export type DropReason = (typeof DROP_REASONS)[number];

/** Counts and logs dropped messages. `about` has fields for the log. */
export type CountDropped = (reason: DropReason, count: number, about?: object) => void;

interface Explanation {
  readonly cause: string;
  /** Absent if a client or an administrator has asked for the drop, which is then no problem. */
  readonly remedy?: string;
}

const FIND = "Find the clients with `quire mqtt clients --sort lost`";

const EXPLANATIONS: Readonly<Record<string, Explanation>> = {
  retention: {
    cause: "retention or compaction removed their records before the delivery",
    remedy: `${FIND}, and delete unused sessions or keep the records longer`,
  },
  backlog_limit: {
    cause: "the backlogs of a coordinator reached their limit",
    remedy: `${FIND}, and delete unused sessions`,
  },
  slow_subscriber: {
    cause: "subscribers read too slowly",
    remedy: `${FIND} or in the logs; use persistent sessions with QoS 1, or raise \`mqtt.queuedMax\``,
  },
  session_expired: {
    cause: "sessions expired with a backlog",
    remedy: "If these clients return, raise their session expiry and `mqtt.sessionExpiryMsMax`",
  },
  session_ended: { cause: "sessions or subscriptions were ended with a backlog" },
  message_expired: { cause: "they expired, as their publishers had asked" },
  too_large: {
    cause: "they exceeded the Maximum Packet Size of subscribers",
    remedy: `${FIND}, and raise their limit or publish smaller messages`,
  },
  denied: { cause: "access rules forbade the delivery or the will" },
  denied_publish: {
    cause: "access rules forbade their publishers to send them",
    remedy: "Look for `dropped MQTT messages` in the logs, and correct the client or add a rule",
  },
  refused: {
    cause: "wills or messages with QoS 0 could not be stored",
    remedy: "Look for `dropped MQTT messages` in the logs, which name the clients",
  },
  foreign_record: {
    cause: "their keys are not MQTT topics that are mapped to their Quire topic, or their batches are damaged",
    remedy: "Check the keys with `quire mqtt mappings --name KEY`",
  },
  retained_limit: {
    cause: "a partition had no room to retain them",
    remedy: "Run `quire mqtt delete-retained`, or map the MQTT topics to more partitions",
  },
  unreadable_name: {
    cause: "their MQTT topics have characters that subscribers cannot read",
    remedy: "Correct the keys of the writer; the logs show such an MQTT topic",
  },
  replaced_will: { cause: "they were the wills of devices that had connected again" },
  not_crossed: {
    cause: "they could not pass between MQTT and the exchange of `mqtt.exchange`",
    remedy: "Look for `dropped MQTT messages` in the logs, which name the rule, the limit or the queue",
  },
} satisfies Record<DropReason, Explanation>;

export const explainDrop = (reason: string): Explanation =>
  EXPLANATIONS[reason] ?? { cause: "a newer release knows the reason" };

export const isRequested = (reason: DropReason): boolean => explainDrop(reason).remedy === undefined;

/** What may need attention in a broker's part of MQTT. */
export interface MqttReport {
  /** The recent losses that nobody has asked for. */
  readonly losses: readonly { readonly reason: string; readonly count: number }[];
  /** The used share of the fullest coordinator's room for sessions. */
  readonly fullness: number;
  /** The age of the oldest message in an outbox, or 0. */
  readonly outboxWaitMs: number;
}
