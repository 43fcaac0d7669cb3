/**
 * Converts texts to UTF-8, as the methods of `Buffer` do. A call into Node costs more than a loop over a short
 * ASCII text, such as the name of a tenant.
 */

const SHORT_LENGTH_MAX = 24;

export function shortTextBytes(text: string): number {
  if (text.length > SHORT_LENGTH_MAX) return Buffer.byteLength(text);
  for (let at = 0; at < text.length; at++) if (text.charCodeAt(at) > 0x7f) return Buffer.byteLength(text);
  return text.length;
}

/** Returns the position after the text. The buffer must have room for it. */
export function writeShortText(buffer: Buffer, start: number, text: string): number {
  if (text.length > SHORT_LENGTH_MAX) return start + buffer.write(text, start);
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code > 0x7f) return start + buffer.write(text, start);
    buffer[start + at] = code;
  }
  return start + text.length;
}
