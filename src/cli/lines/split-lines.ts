import { isUtf8 } from "node:buffer";
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { formatBytes } from "../../base/text/exact-units.ts";
import type { DecodedText } from "./decode-text.ts";

const NEWLINE = 10;
const RETURN = 13;
const BYTE_ORDER_MARK = Buffer.from("\uFEFF");
/**
 * Reading ends with an error if a line has not ended after this many bytes. This is more than the limit for records, so
 * that the client refuses a record that is slightly too large. The client's error names the limit that applies.
 */
const lineBytesMaxFor = (recordBytesMax = 0): number =>
  Math.max(limits.requestBytes, recordBytesMax + limits.recordBytes);
/** The client may not know the topic's limit yet. */
export const INPUT_BYTES_MAX = lineBytesMaxFor(limits.largeRecordBytes);
/** The maximum length of the text that an error message shows before an invalid byte. */
const CONTEXT_CHARACTERS_MAX = 20;

/** The text of a record, and the line of the input in which it begins. */
export interface NumberedLine {
  readonly number: number;
  readonly text: Buffer;
}

export async function* numbered(groups: AsyncIterable<Buffer[]>): AsyncGenerator<NumberedLine[]> {
  let number = 0;
  for await (const group of groups) yield group.map((text) => ({ number: ++number, text }));
}

/**
 * Yields the lines of a text in groups as they arrive. Lines end with `\n` or `\r\n`, or with `\r`
 * if the text contains no `\n`. The last line may lack a line end. Removes a byte-order mark at the start of a line. In
 * joined files, lines after the first can also have this mark.
 *
 * @throws QuireError RECORD_TOO_LARGE for a line that is too long, INVALID_FIELD for a line that is not text. All lines
 * before it are yielded first.
 */
export async function* decodedLines(
  { encoding, chunks }: DecodedText,
  bytesMax = lineBytesMaxFor(),
): AsyncGenerator<Buffer[]> {
  let count = 0;
  for await (const group of binaryLines(chunks, splitAtReturns, bytesMax)) {
    const invalid = group.findIndex((line) => !isUtf8(line));
    const valid = invalid === -1 ? group : group.slice(0, invalid);
    if (valid.length > 0) yield valid.map(trimmed);
    if (invalid !== -1) throw notText(group[invalid] ?? BYTE_ORDER_MARK, count + invalid + 1, encoding);
    count += group.length;
  }
}

/**
 * Yields the lines of a stream as unchanged bytes. A line ends with `\n`.
 *
 * @param splitSingle splits a stream that contains no `\n`. By default, such a stream is one line.
 * @throws QuireError RECORD_TOO_LARGE for a line that is too long
 */
export async function* binaryLines(
  input: AsyncIterable<Buffer | string>,
  splitSingle: (stream: Buffer) => Buffer[] = (stream) => [stream],
  bytesMax = lineBytesMaxFor(),
): AsyncGenerator<Buffer[]> {
  let rest: Buffer[] = [];
  let restBytes = 0;
  let count = 0;
  for await (const chunk of input) {
    const bytes = typeof chunk === "string" ? Buffer.from(chunk) : chunk;
    const group: Buffer[] = [];
    let start = 0;
    for (let end = bytes.indexOf(NEWLINE); end !== -1; end = bytes.indexOf(NEWLINE, start)) {
      group.push(rest.length === 0 ? bytes.subarray(start, end) : Buffer.concat([...rest, bytes.subarray(start, end)]));
      rest = [];
      restBytes = 0;
      start = end + 1;
    }
    if (start < bytes.length) {
      rest.push(bytes.subarray(start));
      restBytes += bytes.length - start;
    }
    if (group.length > 0) yield group;
    count += group.length;
    if (restBytes > bytesMax) throw tooLong(count + 1, bytesMax);
  }
  if (restBytes > 0) yield count === 0 ? splitSingle(Buffer.concat(rest)) : [Buffer.concat(rest)];
}

/** Splits a text at each `\r`, with which some spreadsheets end lines. */
function splitAtReturns(text: Buffer): Buffer[] {
  const found: Buffer[] = [];
  let start = 0;
  for (let end = text.indexOf(RETURN); end !== -1; end = text.indexOf(RETURN, start)) {
    found.push(text.subarray(start, end));
    start = end + 1;
  }
  return start < text.length ? [...found, text.subarray(start)] : found;
}

function trimmed(line: Buffer): Buffer {
  const start =
    line[0] === BYTE_ORDER_MARK[0] && line.subarray(0, BYTE_ORDER_MARK.length).equals(BYTE_ORDER_MARK)
      ? BYTE_ORDER_MARK.length
      : 0;
  const end = line.at(-1) === RETURN ? line.length - 1 : line.length;
  return end - start === line.length ? line : line.subarray(start, end);
}

const tooLong = (number: number, bytesMax: number): QuireError =>
  new QuireError(
    "RECORD_TOO_LARGE",
    `line ${number} is longer than ${formatBytes(bytesMax)}; ${processedBefore(number)}. ` +
      "Is the input text, with one record in a line?",
  );

function notText(line: Buffer, number: number, encoding: string): QuireError {
  const before = line.toString().split("\uFFFD", 1)[0] ?? "";
  const where = before === "" ? "" : ` after ${JSON.stringify(before.slice(-CONTEXT_CHARACTERS_MAX))}`;
  return new QuireError(
    "INVALID_FIELD",
    `line ${number} is not ${encoding} text${where}; ${processedBefore(number)}. ` +
      "Name the encoding, such as --encoding windows-1252, or send bytes unchanged with --encoding binary",
  );
}

function processedBefore(number: number): string {
  if (number <= 2) return number === 1 ? "no line was processed" : "only line 1 was processed";
  return `only lines 1 to ${(number - 1).toLocaleString("en")} were processed`;
}
