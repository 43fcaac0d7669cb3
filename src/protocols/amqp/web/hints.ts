/** The usual arguments, policy keys and properties, with their explanations. A test compares them with the broker's. */
import type { ExchangeType, QueueType } from "../model/topology.ts";
import type { PairType } from "./pairs.ts";

interface Hint {
  readonly label: string;
  readonly type: PairType;
  readonly note: string;
  /** The only valid values. */
  readonly choices?: readonly string[];
  /** Whether the value is in milliseconds, so that the field can also show it in larger units. */
  readonly isMs?: boolean;
}

/** By the name of the pair. */
export type Hints = ReadonlyMap<string, Hint>;

const text = (label: string, note: string, choices?: readonly string[]): Hint => ({
  label,
  note,
  type: "text",
  ...(choices && { choices }),
});
const number = (label: string, note: string): Hint => ({ label, note, type: "number" });
const ms = (label: string, note: string): Hint => ({ ...number(label, note), isMs: true });

const QUEUES: readonly QueueType[] = ["classic", "quorum"];

/** By the key in a policy. The argument has `x-` before it. */
const SETTINGS: readonly (readonly [key: string, types: readonly QueueType[], hint: Hint])[] = [
  ["message-ttl", QUEUES, ms("Message TTL", "Milliseconds after which a waiting message expires.")],
  ["expires", QUEUES, ms("Auto expire", "Milliseconds without use after which the queue is deleted.")],
  ["max-length", QUEUES, number("Max length", "The most ready messages. Overflow decides what happens beyond it.")],
  ["max-length-bytes", [...QUEUES, "stream"], number("Max length bytes", "The most bytes in all message bodies.")],
  [
    "overflow",
    QUEUES,
    text("Overflow", "A full queue drops its oldest message, or refuses the new one.", [
      "reject-publish",
      "reject-publish-dlx",
      "drop-head",
    ]),
  ],
  [
    "dead-letter-exchange",
    QUEUES,
    text("Dead-letter exchange", "Gets rejected, expired and dropped messages. Empty: the default exchange."),
  ],
  ["dead-letter-routing-key", QUEUES, text("Dead-letter routing key", "Replaces the routing key of dead letters.")],
  [
    "delivery-limit",
    ["quorum"],
    number("Delivery limit", "How often a message may return to a quorum queue. Default: 20; -1 for no limit."),
  ],
  ["consumer-timeout", QUEUES, ms("Consumer timeout", "Milliseconds in which a consumer must settle a delivery.")],
  ["max-age", ["stream"], text("Max age", "How long a stream keeps messages, such as 7D or 12h.")],
  [
    "stream-max-segment-size-bytes",
    ["stream"],
    number("Segment size", "Bytes. A stream deletes old messages in whole segments."),
  ],
];

const ONLY_ARGUMENTS: typeof SETTINGS = [
  ["max-priority", ["classic"], number("Max priority", "The highest priority of messages, from 1 to 255.")],
  [
    "single-active-consumer",
    QUEUES,
    {
      label: "Single active consumer",
      type: "boolean",
      note: "One consumer gets all messages, and the others stand by.",
    },
  ],
  ["quire-topic", [...QUEUES, "stream"], text("Existing topic", "The queue delivers the records of this Quire topic.")],
];

const ALTERNATE = [
  "alternate-exchange",
  text("Alternate exchange", "Gets the messages that match no binding."),
] as const;

export const queueHints = (type: QueueType): Hints =>
  new Map(
    [...SETTINGS, ...ONLY_ARGUMENTS].flatMap(([key, types, hint]) =>
      types.includes(type) ? [[`x-${key}`, hint]] : [],
    ),
  );

export function exchangeHints(type: ExchangeType): Hints {
  const hints = new Map([ALTERNATE]) as Map<string, Hint>;
  if (type !== "x-consistent-hash") return hints;
  return hints
    .set("hash-header", text("Hash a header", "The header whose value replaces the routing key."))
    .set(
      "hash-property",
      text("Hash a property", "The property whose value replaces the routing key.", [
        "message_id",
        "correlation_id",
        "timestamp",
      ]),
    );
}

export const POLICY_HINTS: Hints = new Map([...SETTINGS.map(([key, , hint]) => [key, hint] as const), ALTERNATE]);

export const BINDING_HINTS: Hints = new Map([
  [
    "x-match",
    text("Header match", "For a headers exchange: whether all or any of the other arguments must match.", [
      "all",
      "any",
      "all-with-x",
      "any-with-x",
    ]),
  ],
]);

export const PROPERTY_HINTS: Hints = new Map([
  ["content_type", text("Content type", "Such as application/json.")],
  ["content_encoding", text("Content encoding", "Such as gzip.")],
  ["priority", number("Priority", "From 0 to 255. Higher ones come first in a queue with priorities.")],
  ["expiration", { ...text("Expiration", "Milliseconds after which the message expires in a queue."), isMs: true }],
  ["correlation_id", text("Correlation id", "Relates a reply to its request.")],
  ["reply_to", text("Reply to", "The queue for the reply.")],
  ["message_id", text("Message id", "Any text.")],
  ["timestamp", number("Timestamp", "Seconds since 1970.")],
  ["type", text("Type", "Any text.")],
  ["user_id", text("User id", "Must be your user's name.")],
  ["app_id", text("App id", "Any text.")],
]);
