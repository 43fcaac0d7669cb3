/** Converts between the properties of a message and the JSON of RabbitMQ's HTTP API. */
import { amqpLimits } from "./amqp-limits.ts";
import { invalidField, objectOf, shortText, wholeNumber } from "./json-fields.ts";
import type { MessageProperties } from "./message.ts";
import { headerFrameBytes } from "./message-bytes.ts";
import { jsonOfTable, tableOfJson } from "./table-json.ts";

const TEXT_PROPERTIES = [
  "contentType",
  "contentEncoding",
  "correlationId",
  "replyTo",
  "expiration",
  "messageId",
  "type",
  "userId",
  "appId",
  "clusterId",
] as const;

const snakeCase = (name: string): string => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);

export const PROPERTY_NAMES = [...TEXT_PROPERTIES, "deliveryMode", "priority", "timestamp", "headers"].map(snakeCase);

export const jsonOfProperties = ({ headers, timestamp, ...plain }: MessageProperties): Record<string, unknown> => ({
  ...Object.fromEntries(Object.entries(plain).map(([name, value]) => [snakeCase(name), value])),
  ...(headers !== undefined && { headers: jsonOfTable(headers) }),
  ...(timestamp !== undefined && { timestamp: Number(timestamp) }),
});

/** Ignores unknown names, like RabbitMQ. @throws QuireError INVALID_FIELD */
export function propertiesOfJson(json: Readonly<Record<string, unknown>>): MessageProperties {
  const properties: MessageProperties = {};
  const given = <Name extends keyof MessageProperties>(
    name: Name,
    read: (field: string, value: unknown) => Required<MessageProperties>[Name],
  ): void => {
    const value = json[snakeCase(name)];
    if (value !== undefined && value !== null) properties[name] = read(`properties.${snakeCase(name)}`, value);
  };
  for (const name of TEXT_PROPERTIES) given(name, shortText);
  for (const name of ["deliveryMode", "priority"] as const)
    given(name, (field, value) => wholeNumber(field, value, 0, 255));
  given("timestamp", (field, value) => BigInt(wholeNumber(field, value, 0, Number.MAX_SAFE_INTEGER)));
  given("headers", (field, value) => tableOfJson(objectOf(field, value)));
  const headerBytes = headerFrameBytes(properties);
  // No consumer could receive such a message.
  if (headerBytes > amqpLimits.frameBytes)
    throw invalidField(`the properties need a frame of ${headerBytes} bytes; the limit is ${amqpLimits.frameBytes}`);
  return properties;
}
