/** Converts the messages that come from MQTT or go to it, like the MQTT plugin of RabbitMQ 4.2. Pure. */
import { isUtf8 } from "node:buffer";
import { queueLimits } from "../../../../base/limits.ts";
import type { CrossingMessage, MessageForExchange } from "../../../../server/routing/crossing.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { type FieldValue, fieldOf, textField } from "../../model/field-table.ts";
import type { AmqpMessage, MessageProperties } from "../../model/message.ts";
import { byteLengthOf, bytesOf, hasEscapedBytes } from "../../model/short-text.ts";
import { jsonOfField } from "../../model/table-json.ts";

const RESPONSE_HEADER = "x-reply-to-topic";
/** For correlation data that is no short text. */
const CORRELATION_HEADER = "x-correlation-id";

const keyOf = (name: string): string => name.replaceAll("/", ".");
export const nameOf = (key: string): string => key.replaceAll(".", "/");

export const isShort = (text: string): boolean => byteLengthOf(text) <= amqpLimits.nameBytes;

/** The routing key may be too long for a consumer. */
export function incomingMessage(exchange: string, message: MessageForExchange): AmqpMessage {
  const { name, payload, contentType, correlationData, responseName, ttlMs, isAcknowledged } = message;
  const properties: MessageProperties = { deliveryMode: isAcknowledged ? 2 : 1 };
  const headers = new Map<string, FieldValue>();
  if (contentType !== undefined && isShort(contentType)) properties.contentType = contentType;
  if (ttlMs !== undefined && ttlMs <= queueLimits.ttlMs) properties.expiration = String(ttlMs);
  if (responseName !== undefined) headers.set(RESPONSE_HEADER, textField(keyOf(responseName)));
  if (correlationData !== undefined) {
    if (correlationData.length <= amqpLimits.nameBytes && isUtf8(correlationData) && !correlationData.includes(0))
      properties.correlationId = correlationData.toString();
    else headers.set(CORRELATION_HEADER, { type: "S", value: correlationData });
  }
  // `CC` and `BCC` must be lists of routing keys.
  for (const [key, value] of message.headers)
    if (!headers.has(key) && isShort(key) && key !== "CC" && key !== "BCC") headers.set(key, textField(value));
  if (headers.size > 0) properties.headers = [...headers];
  return { exchange, routingKey: keyOf(name), properties, body: payload, hasCrossed: true };
}

export function outgoingMessage({ routingKey, properties, body }: AmqpMessage): CrossingMessage {
  const { contentType, correlationId, expiration, headers: table = [] } = properties;
  const correlation = fieldOf(table, CORRELATION_HEADER);
  const response = textOfField(fieldOf(table, RESPONSE_HEADER));
  const binaryId = correlationId === undefined && correlation?.type === "S" ? correlation.value : undefined;
  const headers: [string, string][] = [];
  for (const [key, field] of table) {
    const isProperty = key === RESPONSE_HEADER || (key === CORRELATION_HEADER && binaryId !== undefined);
    const value = isProperty || hasEscapedBytes(key) ? undefined : textOfField(field);
    if (value !== undefined) headers.push([key, value]);
  }
  return {
    name: nameOf(routingKey),
    payload: body,
    contentType: contentType === undefined || hasEscapedBytes(contentType) ? undefined : contentType,
    correlationData: correlationId === undefined ? binaryId : bytesOf(correlationId),
    responseName: response && nameOf(response),
    ttlMs: expiration === undefined ? undefined : Number(expiration),
    headers,
  };
}

/** Lists, tables and bytes have no text. */
function textOfField(field: FieldValue | undefined): string | undefined {
  if (field === undefined || field.type === "A" || field.type === "F" || field.type === "x") return undefined;
  if (field.type === "S") return isUtf8(field.value) ? field.value.toString() : undefined;
  return String(jsonOfField(field) ?? "");
}
