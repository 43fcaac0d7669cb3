/** The properties of a message travel as one text: `name \u0001 value \u0002`, repeated. */
import { BROKER_NAME } from "./names.ts";

export const VALUE_SEPARATOR = "\u0001";
export const PROPERTY_SEPARATOR = "\u0002";
/** Their length in a stored message is a signed number of 16 bits. */
export const PROPERTIES_BYTES_MAX = 0x7fff;

/** The properties that the broker reads or sets. */
export const Property = {
  id: "UNIQ_KEY",
  tag: "TAGS",
  keys: "KEYS",
  messageGroup: "__SHARDINGKEY",
  bornHost: "__BORNHOST",
  traceContext: "TRACE_CONTEXT",
  deliveryMs: "TIMER_DELIVER_MS",
  delayLevel: "DELAY",
  delaySeconds: "TIMER_DELAY_SEC",
  delayMs: "TIMER_DELAY_MS",
  isPrepared: "TRAN_MSG",
  producerGroup: "PGROUP",
  checkAfterSeconds: "CHECK_IMMUNITY_TIME_IN_SECONDS",
  checks: "TRANSACTION_CHECK_TIMES",
  /** A producer adds it to its own message object after a prepared send. */
  transactionId: "__transactionId__",
  retryTopic: "RETRY_TOPIC",
  originId: "ORIGIN_MESSAGE_ID",
  cluster: "CLUSTER",
  replyTo: "REPLY_TO_CLIENT",
  correlationId: "CORRELATION_ID",
  ttl: "TTL",
  cancelsTimer: "TIMER_DEL_UNIQKEY",
  pushReplyMs: "PUSH_REPLY_TIME",
  /** Quire's own: the size of a body that is too large for a client. */
  omittedBytes: "QUIRE_OMITTED_BODY_BYTES",
} as const;

export const REGION = "DefaultRegion";

/** RocketMQ's broker adds them to every message. Consumers write no traces without a region. */
export const BROKER_PROPERTIES: ReadonlyMap<string, string> = new Map([
  [Property.cluster, BROKER_NAME],
  ["MSG_REGION", REGION],
  ["TRACE_ON", "true"],
]);

/** Skips a property without a name or a value, as clients do. */
export function parseProperties(text: string): Map<string, string> {
  const properties = new Map<string, string>();
  for (let start = 0, middle = -1; start < text.length;) {
    if (middle < start) middle = text.indexOf(VALUE_SEPARATOR, start);
    if (middle < 0) break;
    const found = text.indexOf(PROPERTY_SEPARATOR, start);
    const end = found < 0 ? text.length : found;
    if (middle > start && middle < end - 1) properties.set(text.slice(start, middle), text.slice(middle + 1, end));
    start = end + 1;
  }
  return properties;
}

/** Leaves out the properties that do not fit. Those of `first` replace others of the same names. */
export function propertiesText(
  properties: ReadonlyMap<string, string>,
  first?: Readonly<Record<string, string>>,
): string {
  const all =
    first === undefined ? properties : new Map([...Object.entries(first), ...properties, ...Object.entries(first)]);
  let text = "";
  for (const [name, value] of all) text += propertyText(name, value);
  // A character has at most three bytes.
  if (3 * text.length <= PROPERTIES_BYTES_MAX) return text;
  text = "";
  let room = PROPERTIES_BYTES_MAX;
  for (const [name, value] of all) {
    const property = propertyText(name, value);
    const bytes = Buffer.byteLength(property);
    if (bytes > room) continue;
    room -= bytes;
    text += property;
  }
  return text;
}

const propertyText = (name: string, value: string): string =>
  withoutSeparators(name) + VALUE_SEPARATOR + withoutSeparators(value) + PROPERTY_SEPARATOR;

/** A separator in a value would end it, and let the rest pose as another property. */
export const withoutSeparators = (text: string): string =>
  text.includes(VALUE_SEPARATOR) || text.includes(PROPERTY_SEPARATOR)
    ? `base64:${Buffer.from(text).toString("base64")}`
    : text;
