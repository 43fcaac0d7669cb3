import { QuireError } from "../../base/errors.ts";
import { zeroedBuffer } from "../../base/own-buffer.ts";
import { markedUnicode, unmarkedUnicode } from "../../server/config/unicode.ts";

/** After this many bytes, the encoding is detected even if the first line has not ended. */
const START_BYTES_MAX = 64 * 1024;
const NEWLINE = 10;
/** U+FFFD in UTF-8, which a decoder writes in place of invalid bytes. */
const REPLACEMENT = Buffer.from("\uFFFD");
const INVALID_UTF8 = zeroedBuffer(REPLACEMENT.length).fill(0xff);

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

/**
 * Converts a text to UTF-8. The encoding of the text is that of its byte-order mark, otherwise `stated`, otherwise
 * UTF-16 if the text looks like UTF-16, otherwise UTF-8. A text in UTF-8 is not changed.
 *
 * @throws QuireError INVALID_FIELD for a known kind of file that is not text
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
  const encoding = markedUnicode(start) ?? stated ?? unmarkedUnicode(start);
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
  // Loaded only for encodings other than UTF-8, because `iconv-lite` takes time to load.
  const { decoderOf } = await import("../../server/config/decoder.ts");
  const decoder = decoderOf(encoding);
  for await (const chunk of chunks) yield withInvalidUtf8(decoder.write(chunk));
  yield withInvalidUtf8(decoder.end());
}

function withInvalidUtf8(text: string): Buffer {
  const bytes = Buffer.from(text);
  for (let at = bytes.indexOf(REPLACEMENT); at !== -1; at = bytes.indexOf(REPLACEMENT, at))
    INVALID_UTF8.copy(bytes, at);
  return bytes;
}
