/**
 * The form in which a message waits and travels between brokers. Its headers stay encoded, because a parsed table can
 * be fifty times as large.
 */
import { ownCopy } from "../../../../../base/own-buffer.ts";
import type { AmqpMessage, MessageProperties } from "../../../model/message.ts";
import { encodeTable, readTable } from "../../../model/table-codec.ts";

export interface PackedMessage {
  readonly envelope: Envelope;
  readonly headers: Buffer | undefined;
  readonly body: Buffer;
}

/** The rest of a message, fit for JSON. */
export interface Envelope extends Omit<AmqpMessage, "properties" | "body" | "copies"> {
  readonly properties: Omit<MessageProperties, "headers" | "timestamp">;
  readonly timestamp?: string | undefined;
  /** The encoded table in base64. */
  readonly copies?: string;
}

/** An estimate of the objects of a waiting message. */
const OVERHEAD_BYTES = 512;

export function packMessage({
  properties: { headers, timestamp, ...properties },
  body,
  exchange,
  routingKey,
  isDeadLetter,
  hasCrossed,
  copies,
}: AmqpMessage): PackedMessage {
  const envelope = {
    exchange,
    routingKey,
    properties,
    timestamp: timestamp?.toString(),
    ...(isDeadLetter === true && { isDeadLetter }),
    ...(hasCrossed === true && { hasCrossed }),
    ...(copies && { copies: encodeTable(copies).toString("base64") }),
  };
  return { envelope, headers: headers && encodeTable(headers), body };
}

export function unpackMessage({
  envelope: { timestamp, copies, ...envelope },
  headers,
  body,
}: PackedMessage): AmqpMessage {
  const properties: MessageProperties = { ...envelope.properties };
  if (headers !== undefined) properties.headers = readTable(headers);
  if (timestamp !== undefined) properties.timestamp = BigInt(timestamp);
  return {
    ...envelope,
    properties,
    body,
    ...(copies !== undefined && { copies: readTable(Buffer.from(copies, "base64")) }),
  };
}

export function memoryOf({ envelope, headers, body }: PackedMessage): number {
  let bytes =
    OVERHEAD_BYTES +
    envelope.exchange.length +
    envelope.routingKey.length +
    (envelope.copies?.length ?? 0) +
    (headers?.length ?? 0) +
    body.length;
  for (const value of Object.values(envelope.properties)) if (typeof value === "string") bytes += value.length;
  return bytes;
}

/** Returns a message that keeps no larger buffer alive, such as that of a socket or Node's pool. */
export const detached = ({ envelope, headers, body }: PackedMessage): PackedMessage => ({
  envelope,
  headers: headers && owned(headers),
  body: owned(body),
});

const owned = (bytes: Buffer): Buffer => (bytes.length === bytes.buffer.byteLength ? bytes : ownCopy(bytes));
