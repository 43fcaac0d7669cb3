import { type Field, longField } from "../../../model/field-table.ts";
import type { AmqpMessage } from "../../../model/message.ts";
import { headerFrameBytes } from "../../../model/message-bytes.ts";
import { tableBytes } from "../../../model/table-codec.ts";

const OMITTED = "quire-omitted-headers";
const OMITTED_BYTES = tableBytes([[OMITTED, longField(0)]]);

/**
 * Returns the message itself if its properties fit into a frame. Otherwise a copy lacks the largest headers, and states
 * their number. Closing the channel instead would bring the message back, and rejecting it would lose its body in a
 * queue without a dead-letter exchange.
 */
export function fitHeaders(message: AmqpMessage, frameMax: number): AmqpMessage {
  const { properties } = message;
  // Without a table, the properties fit into the smallest frame.
  if (properties.headers === undefined || headerFrameBytes(properties) <= frameMax) return message;
  const given = properties.headers.filter(([name]) => name !== OMITTED);
  let room = frameMax - headerFrameBytes({ ...properties, headers: [] }) - OMITTED_BYTES;
  const kept = new Set<number>();
  for (const { at, bytes } of given
    .map((field, at) => ({ at, bytes: tableBytes([field]) }))
    .sort((a, b) => a.bytes - b.bytes)) {
    room -= bytes;
    if (room < 0) break;
    kept.add(at);
  }
  const headers: Field[] = [...given.filter((_, at) => kept.has(at)), [OMITTED, longField(given.length - kept.size)]];
  return { ...message, properties: { ...properties, headers } };
}
