// Node's own `TextDecoder` departs from the standard for thousands of characters in Big5, EUC-KR and Shift JIS.
import { getBOMEncoding, TextDecoder } from "@exodus/bytes/encoding.js";
import { QuireError } from "../../base/errors.ts";

/** After this many bytes, decoding begins even if the first line has not ended. */
const START_BYTES_MAX = 64 * 1024;
const NEWLINE = 10;
const INVALID_UTF8 = 0xff;

/** Common formats of files that are not text: the first bytes of such a file, and the remedy. */
const NOT_TEXT: readonly (readonly [start: Buffer, remedy: string])[] = [
  [Buffer.from([0x1f, 0x8b]), "gzip: unpack it first, as in gzip -dc FILE | quire produce TOPIC"],
  [Buffer.from([0x28, 0xb5, 0x2f, 0xfd]), "zstd: unpack it first, as in zstd -dc FILE | quire produce TOPIC"],
  [
    Buffer.from("PK\x03\x04"),
    "a zip archive or a workbook of a spreadsheet: first unpack it, or save it as CSV in UTF-8",
  ],
  [Buffer.from([0xd0, 0xcf, 0x11, 0xe0]), "an Office document: first save it as text or CSV in UTF-8"],
];

export interface DecodedText {
  readonly encoding: string;
  /**
   * The text in UTF-8. Parts that are invalid in the input are also invalid here, so that an error message can name
   * their line.
   */
  readonly chunks: AsyncIterable<Buffer>;
}

/** Returns the encoding that has this label in the WHATWG Encoding Standard. @throws QuireError INVALID_FIELD */
export function encodingNamed(label: string): string {
  try {
    return new TextDecoder(label).encoding;
  } catch {
    throw new QuireError(
      "INVALID_FIELD",
      `--encoding ${label} is unknown; use binary, or a text encoding such as utf-8, utf-16le, windows-1252 ` +
        "(Western Europe), windows-1251 (Cyrillic), shift_jis or gb18030. Convert others first, such as with iconv",
    );
  }
}

/**
 * Converts a text to UTF-8. The encoding of the text is that of its byte-order mark, otherwise `stated`, otherwise
 * UTF-8. A text in UTF-8 is not changed.
 *
 * @throws QuireError INVALID_FIELD if the input does not begin like a text
 */
export async function decodeText(
  input: AsyncIterable<Buffer | string>,
  stated: string | undefined,
): Promise<DecodedText> {
  const chunks = inBytes(input);
  const start = await readStart(chunks);
  const known = NOT_TEXT.find(([begins]) => start.subarray(0, begins.length).equals(begins));
  if (known !== undefined)
    throw new QuireError(
      "INVALID_FIELD",
      `the input is not text but ${known[1]}; --encoding binary sends its bytes unchanged`,
    );
  const encoding = getBOMEncoding(start) ?? stated ?? "utf-8";
  // UTF-16 without a mark can be valid UTF-8. Its first line end has a zero byte.
  if (/^[^\n]*\n?\0/.test(new TextDecoder(encoding).decode(start)))
    throw new QuireError(
      "INVALID_FIELD",
      `the input is not ${encoding} text, because it has zero bytes; no line was sent. Save it as UTF-8, ` +
        "name the encoding, such as --encoding utf-16le, or send bytes unchanged with --encoding binary",
    );
  const all = joined(start, chunks);
  return { encoding, chunks: encoding === "utf-8" ? all : decoded(all, encoding) };
}

async function* inBytes(input: AsyncIterable<Buffer | string>): AsyncGenerator<Buffer> {
  for await (const chunk of input) yield typeof chunk === "string" ? Buffer.from(chunk) : chunk;
}

/**
 * Reads the input until the first line has ended or `START_BYTES_MAX` bytes are read. Does not wait for more, because a
 * user who types may wait for the result of one line before typing the next.
 */
async function readStart(chunks: AsyncIterator<Buffer>): Promise<Buffer> {
  let start = Buffer.alloc(0);
  while (start.length < START_BYTES_MAX) {
    const isWhole = start.includes(NEWLINE) && (start.length % 2 === 0 || !start.includes(0));
    const next = isWhole ? ({ done: true } as const) : await chunks.next();
    if (next.done === true) break;
    start = Buffer.concat([start, next.value]);
  }
  return start;
}

async function* joined(start: Buffer, rest: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  if (start.length > 0) yield start;
  yield* rest;
}

async function* decoded(chunks: AsyncIterable<Buffer>, encoding: string): AsyncGenerator<Buffer> {
  const decoder = new TextDecoder(encoding);
  // The standard maps the unassigned bytes of code pages to control codes. They mean that the encoding is another one.
  const invalid = encoding.startsWith("utf-16") ? /\uFFFD/ : /[\uFFFD\x80-\x9f]/;
  for await (const chunk of chunks) yield toUtf8(decoder.decode(chunk, { stream: true }), invalid);
  yield toUtf8(decoder.decode(), invalid);
}

/** Makes the first invalid character invalid UTF-8 too. Every reader stops there. */
function toUtf8(text: string, invalid: RegExp): Buffer {
  const bytes = Buffer.from(text);
  const at = text.search(invalid);
  if (at !== -1) bytes[Buffer.byteLength(text.slice(0, at))] = INVALID_UTF8;
  return bytes;
}
