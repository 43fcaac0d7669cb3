/**
 * The headers that hold the system properties of a message, as text. Writers of other protocols may set them, for
 * example to tag a record. The broker therefore trusts none of them, and checks each before a client gets it.
 */
export const RocketmqHeader = {
  id: "rocketmq-message-id",
  tag: "rocketmq-tag",
  /** Separated by spaces, or a JSON list if that would be ambiguous. */
  keys: "rocketmq-keys",
  bornMs: "rocketmq-born-ms",
  bornHost: "rocketmq-born-host",
  traceContext: "rocketmq-trace-context",
  deliveryMs: "rocketmq-delivery-ms",
  priority: "rocketmq-priority",
  /** The number that a Remoting producer may attach. Absent if it is 0. */
  flag: "rocketmq-flag",
  /** The delay level with which a Remoting message was sent or retried. */
  delayLevel: "rocketmq-delay-level",
  /** `true` in a message that was sent in a transaction. */
  isTransactional: "rocketmq-transactional",
  /** How often a Remoting consumer has returned the message. Absent if it is 0. */
  reconsumeTimes: "rocketmq-reconsume-times",
  /** The user properties that have no header of their own, as a JSON object. */
  moreProperties: "rocketmq-properties",
  /** The place at which a retried message has first failed: `partition:offset:timestampMs`. */
  retryOf: "rocketmq-retry-of",
  /** Marks the record of a recall, and has the id of the recalled message. */
  recalls: "rocketmq-recalls",
} as const;

/** The names by which SQL filters read system properties. User properties cannot have them. */
export const SYSTEM_PROPERTIES: ReadonlyMap<string, string> = new Map([
  ["TAGS", RocketmqHeader.tag],
  ["KEYS", RocketmqHeader.keys],
  ["UNIQ_KEY", RocketmqHeader.id],
  ["BORN_TIMESTAMP", RocketmqHeader.bornMs],
  ["__BORNHOST", RocketmqHeader.bornHost],
  ["TIMER_DELIVER_MS", RocketmqHeader.deliveryMs],
]);
