import { queueLimits } from "../../../base/limits.ts";
import { shown } from "../../../base/shown.ts";
import { SYSTEM_PROPERTIES } from "./headers.ts";
import { type Message, MessageType, msOf, type SystemProperties } from "./messages.ts";
import { Code, Refusal } from "./status.ts";

/** Twice the default limit of RocketMQ. */
const PROPERTIES_BYTES_MAX = 32_768;
/** With its delivery time and a checksum, the id of a message must fit into a job id. */
const ID_BYTES_MAX = 96;
const BLANK_OR_CONTROL = /^\s+$|\p{Cc}/u;

/**
 * Checks everything but the topic and the body, and returns the system properties.
 *
 * @throws Refusal with the code of the bad field
 */
export function checkMessage({ systemProperties: system, userProperties }: Message, nowMs: number): SystemProperties {
  if (!system?.messageId || Buffer.byteLength(system.messageId) > ID_BYTES_MAX) {
    throw new Refusal(
      Code.ILLEGAL_MESSAGE_ID,
      `the message id is ${shown(system?.messageId ?? "")}; use 1 to ${ID_BYTES_MAX} bytes`,
    );
  }
  const { messageId, tag = "", keys, messageGroup = "", bornHost, traceContext = "" } = system;
  checkText(messageId, "message id", Code.ILLEGAL_MESSAGE_ID);
  if (tag.includes("|"))
    throw new Refusal(
      Code.ILLEGAL_MESSAGE_TAG,
      `the tag ${shown(tag)} contains |, which separates tags in filters; remove it`,
    );
  let bytes = Buffer.byteLength(bornHost) + Buffer.byteLength(traceContext) + keys.length;
  bytes +=
    checkText(tag, "tag", Code.ILLEGAL_MESSAGE_TAG) +
    checkText(messageGroup, "message group", Code.ILLEGAL_MESSAGE_GROUP);
  for (const key of keys) bytes += checkText(key, "key", Code.ILLEGAL_MESSAGE_KEY);
  for (const [name, value] of Object.entries(userProperties)) {
    if (SYSTEM_PROPERTIES.has(name))
      throw new Refusal(
        Code.ILLEGAL_MESSAGE_PROPERTY_KEY,
        `${name} is the name of a system property; choose another name`,
      );
    bytes += checkText(name, "property name", Code.ILLEGAL_MESSAGE_PROPERTY_KEY) + Buffer.byteLength(value);
  }
  if (bytes > PROPERTIES_BYTES_MAX) {
    throw new Refusal(
      Code.MESSAGE_PROPERTIES_TOO_LARGE,
      `the properties take ${bytes} bytes; the limit is ${PROPERTIES_BYTES_MAX}: move data into the body`,
    );
  }
  checkType(system);
  checkDelivery(system, nowMs);
  return system;
}

/** Returns the size of the text. */
function checkText(text: string, what: string, code: Code): number {
  if (BLANK_OR_CONTROL.test(text))
    throw new Refusal(code, `the ${what} ${shown(text)} is blank or has a control character; use printable text`);
  return Buffer.byteLength(text);
}

function checkType({ messageType, liteTopic, messageGroup, deliveryTimestamp, priority }: SystemProperties): void {
  if (messageType === MessageType.LITE || liteTopic)
    throw new Refusal(Code.NOT_IMPLEMENTED, "lite topics are not supported; use a tag or a message group");
  if (messageType === MessageType.FIFO && !messageGroup)
    throw new Refusal(Code.ILLEGAL_MESSAGE_GROUP, "a FIFO message needs a message group");
  if (messageType === MessageType.DELAY && deliveryTimestamp == null)
    throw new Refusal(Code.ILLEGAL_DELIVERY_TIME, "a delayed message needs a delivery time");
  if (messageType === MessageType.TRANSACTION && (messageGroup || deliveryTimestamp != null || priority)) {
    throw new Refusal(
      Code.MESSAGE_PROPERTY_CONFLICT_WITH_TYPE,
      "a transactional message cannot have a message group, a delivery time or a priority",
    );
  }
}

function checkDelivery({ deliveryTimestamp, priority = 0 }: SystemProperties, nowMs: number): void {
  if (priority < 0)
    throw new Refusal(Code.BAD_REQUEST, `the priority is ${priority}; use 0 to ${queueLimits.priority}`);
  const deliveryMs = deliveryTimestamp == null ? 0 : msOf(deliveryTimestamp);
  if (deliveryMs >= 0 && deliveryMs <= nowMs + queueLimits.delayMs) return;
  throw new Refusal(
    Code.ILLEGAL_DELIVERY_TIME,
    `the delivery time is ${deliveryMs} ms after 1970; use a time up to 366 days from now`,
  );
}
