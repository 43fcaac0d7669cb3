/**
 * Converts between the bytes of a short string and text, without loss. Clients put any bytes into properties, such as a
 * binary correlation id. If the bytes are not UTF-8, each byte from 0x80 on becomes a lone surrogate, which no UTF-8
 * yields.
 */
import { isUtf8 } from "node:buffer";
import { recentText } from "../../../base/text/recent-text.ts";

const ESCAPE = 0xdc00;
const ESCAPED = /[\udc80-\udcff]/u;

export function textOf(bytes: Buffer, start = 0, end = bytes.length): string {
  const text = bytes.toString("utf8", start, end);
  if (!text.includes("\ufffd") || isUtf8(bytes.subarray(start, end))) return text;
  return Array.from(bytes.subarray(start, end), (byte) => String.fromCharCode(byte < 0x80 ? byte : ESCAPE + byte)).join(
    "",
  );
}

/** Like `textOf`, for a name that later messages probably have too. */
export const recurringTextOf = (bytes: Buffer, start = 0, end = bytes.length): string =>
  recentText(bytes, start, end) ?? textOf(bytes, start, end);

export const hasEscapedBytes = (text: string): boolean => ESCAPED.test(text);

/** Latin-1 keeps the low byte of each code unit. */
const encodingOf = (text: string): BufferEncoding => (ESCAPED.test(text) ? "latin1" : "utf8");

export const bytesOf = (text: string): Buffer => Buffer.from(text, encodingOf(text));

export const byteLengthOf = (text: string): number => Buffer.byteLength(text, encodingOf(text));

/** Writes the length and the bytes, and returns the position after them. The text must have at most 255 bytes. */
export function writeShortText(target: Buffer, at: number, text: string): number {
  let length = 0;
  // Most texts are ASCII, and a loop copies them faster than a call into Node.
  for (; length < text.length && text.charCodeAt(length) < 0x80; length++)
    target[at + 1 + length] = text.charCodeAt(length);
  if (length < text.length) length = target.write(text, at + 1, encodingOf(text));
  return target.writeUInt8(length, at) + length;
}
