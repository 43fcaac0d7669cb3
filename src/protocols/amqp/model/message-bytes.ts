import type { AmqpMessage, MessageProperties } from "./message.ts";
import { byteLengthOf } from "./short-text.ts";
import { tableBytes } from "./table-codec.ts";

/** The size of a message's body and encoded headers. */
export const messageBytes = ({ body, properties: { headers = [] } }: AmqpMessage): number =>
  body.length + tableBytes(headers);

/** A content header without properties: 8 bytes of the frame, and 14 for class, weight, body size and flags. */
const EMPTY_HEADER_FRAME_BYTES = 22;

/** Returns the size of the content header's frame. With `shortstrBytesMax`, it returns an upper bound. */
export function headerFrameBytes(properties: Readonly<MessageProperties>, bytesOfText = shortstrBytes): number {
  let bytes = EMPTY_HEADER_FRAME_BYTES;
  for (const name in properties) {
    const value = properties[name as keyof MessageProperties];
    if (typeof value === "string") bytes += bytesOfText(value);
    else if (typeof value === "object") bytes += 4 + tableBytes(value);
    else if (value !== undefined) bytes += typeof value === "bigint" ? 8 : 1;
  }
  return bytes;
}

const shortstrBytes = (text: string): number => 1 + byteLengthOf(text);
