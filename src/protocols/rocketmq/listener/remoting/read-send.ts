/** Reads the fields of a send, and the messages of a batch. Each function throws a `RemotingRefusal`. */
import { type Command, RequestCode, ResponseCode } from "./command.ts";
import { integerIn, textIn } from "./fields.ts";
import { topicOf } from "./names.ts";
import { PROPERTIES_BYTES_MAX, PROPERTY_SEPARATOR, Property, parseProperties } from "./properties.ts";
import { RemotingRefusal } from "./refusal.ts";
import type { Send, SentMessage } from "./sent-message.ts";

const LONG_NAMES = {
  producerGroup: "producerGroup",
  topic: "topic",
  queueId: "queueId",
  sysFlag: "sysFlag",
  bornMs: "bornTimestamp",
  flag: "flag",
  properties: "properties",
  reconsumeTimes: "reconsumeTimes",
  maxReconsumeTimes: "maxReconsumeTimes",
  batch: "batch",
};
const SHORT_NAMES: typeof LONG_NAMES = {
  producerGroup: "a",
  topic: "b",
  queueId: "e",
  sysFlag: "f",
  bornMs: "g",
  flag: "h",
  properties: "i",
  reconsumeTimes: "j",
  maxReconsumeTimes: "l",
  batch: "m",
};
/** A message of a batch has its size, two unused numbers, its flag and the length of its body first. */
const BODY_AT = 20;
/** A batch is converted within one step of its lane. */
const BATCH_MESSAGES_MAX = 10_000;
const BATCH_PROPERTIES_MAX = 100_000;
const NOT_IN_BATCHES = [Property.delaySeconds, Property.delayMs, Property.deliveryMs];

const namesOf = ({ code }: Command) =>
  code === RequestCode.SEND_MESSAGE || code === RequestCode.SEND_REPLY_MESSAGE ? LONG_NAMES : SHORT_NAMES;
const illegal = (message: string): RemotingRefusal => new RemotingRefusal(ResponseCode.MESSAGE_ILLEGAL, message);

export const isBatch = (command: Command): boolean =>
  command.code === RequestCode.SEND_BATCH_MESSAGE || command.fields[namesOf(command).batch] === "true";

export const isToRetryTopic = (command: Command): boolean =>
  command.fields[namesOf(command).topic]?.startsWith("%RETRY%") === true;

/** The body of the result may still be compressed, or be a batch. */
export function readSend(command: Command, bornHost: string): Send {
  const names = namesOf(command);
  const { fields, body } = command;
  const clientTopic = textIn(command, names.topic);
  const queueId = integerIn(command, names.queueId, -1);
  const text = fields[names.properties] ?? "";
  // A character has at most three bytes.
  if (3 * text.length > PROPERTIES_BYTES_MAX && Buffer.byteLength(text) > PROPERTIES_BYTES_MAX)
    throw illegal(`the properties take more than ${PROPERTIES_BYTES_MAX} bytes; move data into the body`);
  return {
    topic: topicOf(clientTopic),
    clientTopic,
    partition: queueId < 0 ? undefined : queueId,
    producerGroup: fields[names.producerGroup] ?? "",
    sysFlag: integerIn(command, names.sysFlag, 0),
    maxReconsumeTimes: fields[names.maxReconsumeTimes] ? integerIn(command, names.maxReconsumeTimes) : undefined,
    message: {
      properties: parseProperties(text),
      body,
      flag: integerIn(command, names.flag, 0) | 0,
      reconsumeTimes: Math.max(0, integerIn(command, names.reconsumeTimes, 0) | 0),
      bornMs: integerIn(command, names.bornMs),
      bornHost,
    },
  };
}

/** Returns the messages in the body of a batch. Their bodies are slices of it. `bytesMax` is the topic's limit. */
export function readBatch(batch: SentMessage, bytesMax: number): SentMessage[] {
  const { body: bytes } = batch;
  // The write applies the exact limit, to records that lack the lengths and numbers of this format.
  if (bytes.length > bytesMax + BATCH_MESSAGES_MAX * (BODY_AT + 2))
    throw illegal(`the batch has ${bytes.length} bytes; the limit is ${bytesMax} (produce.batchBytesMax)`);
  let propertyCount = 0;
  const messages: SentMessage[] = [];
  const damaged = (): RemotingRefusal => illegal(`message ${messages.length + 1} of the batch is damaged`);
  for (let at = 0; at < bytes.length || messages.length === 0;) {
    if (messages.length === BATCH_MESSAGES_MAX)
      throw illegal(`the batch has more than ${BATCH_MESSAGES_MAX} messages; send fewer at a time`);
    if (at + BODY_AT > bytes.length) throw damaged();
    const bodyEnd = at + BODY_AT + bytes.readUInt32BE(at + 16);
    if (bodyEnd + 2 > bytes.length) throw damaged();
    const propertiesBytes = bytes.readUInt16BE(bodyEnd);
    const end = bodyEnd + 2 + propertiesBytes;
    if (end > bytes.length || propertiesBytes > PROPERTIES_BYTES_MAX) throw damaged();
    const text = bytes.toString("utf8", bodyEnd + 2, end);
    // Repeated and empty properties cost time too.
    propertyCount += text.split(PROPERTY_SEPARATOR).length - 1;
    if (propertyCount > BATCH_PROPERTIES_MAX)
      throw illegal(`the batch has more than ${BATCH_PROPERTIES_MAX} properties; send fewer messages at a time`);
    const properties = parseProperties(text);
    if (isSpecial(properties))
      throw illegal("a batch contains a delayed or transactional message; send that message alone");
    messages.push({
      ...batch,
      properties,
      flag: bytes.readInt32BE(at + 12),
      body: bytes.subarray(at + BODY_AT, bodyEnd),
    });
    at = end;
  }
  return messages;
}

/** Whether the properties ask for a delay or a transaction. */
export const isSpecial = (properties: ReadonlyMap<string, string>): boolean =>
  properties.get(Property.isPrepared) === "true" ||
  Number(properties.get(Property.delayLevel)) > 0 ||
  NOT_IN_BATCHES.some((name) => properties.has(name));
