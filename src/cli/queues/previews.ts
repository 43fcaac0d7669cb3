/** The beginnings of keys, values and errors in the cells of a table. */
import { isUtf8 } from "node:buffer";
import { fitText } from "../../base/text/fit-text.ts";
import { printable } from "../../base/text/printable.ts";
import { wholeCharacters } from "../../base/text/whole-characters.ts";

/** Returns a text as one line of at most `width` columns. */
export const textCell = (text: string | undefined, width: number): string =>
  text === undefined ? "-" : fitText(printable(text.replace(/\s+/g, " ")), width);

/** Like `textCell`. Bytes that are not UTF-8 are shown as hexadecimal digits. */
export function bytesCell(beginning: Uint8Array | undefined, width: number): string {
  const bytes = beginning && wholeCharacters(beginning);
  return textCell(bytes && (isUtf8(bytes) ? bytes.toString() : `0x${bytes.toString("hex", 0, width)}`), width);
}
