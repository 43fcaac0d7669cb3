/** Decides whether the input of `quire produce` is a stream of lines, or a document that is checked as a whole. */
import { decodeText } from "../lines/decode-text.ts";
import { binaryLines, decodedLines, INPUT_BYTES_MAX, type NumberedLine, numbered } from "../lines/split-lines.ts";
import type { DocumentKind, DocumentOptions } from "./read-document.ts";

export interface InputOptions extends DocumentOptions {
  readonly fileName: string;
  readonly kind?: "lines" | "csv" | "json" | undefined;
  /** The encoding of a text without a byte-order mark; `binary` leaves bytes unchanged. */
  readonly encoding?: string | undefined;
}

/** Yields the text of each record. @throws QuireError INVALID_FIELD, RECORD_TOO_LARGE */
export async function* readInput(
  input: AsyncIterable<Buffer | string>,
  options: InputOptions,
): AsyncGenerator<NumberedLine[]> {
  if (options.encoding === "binary") return yield* numbered(binaryLines(input, undefined, INPUT_BYTES_MAX));
  const { encoding, chunks } = await decodeText(input, options.encoding);
  const rest = chunks[Symbol.asyncIterator]();
  const start: Buffer = (await rest.next()).value ?? Buffer.alloc(0);
  const all = async function* (): AsyncGenerator<Buffer> {
    yield start;
    yield* { [Symbol.asyncIterator]: () => rest };
  };
  const decoded = { encoding, chunks: all() };
  const kind = options.kind ?? kindOf(start.toString().trim(), options);
  const likely =
    kind === "lines" &&
    options.kind === undefined &&
    options.format.kind === "value" &&
    likelyKind(start.toString().trimStart());
  if (likely)
    options.say(`Each line is sent unchanged. If the input is ${likely.toUpperCase()}, use --format ${likely}.`);
  if (kind === "lines") yield* numbered(decodedLines(decoded, INPUT_BYTES_MAX));
  else yield* (await import("./read-document.ts")).readDocument(decoded, kind, options);
}

/** Recognises a line of names, and the beginning of an array of objects or of an object with several lines. */
function likelyKind(start: string): DocumentKind | undefined {
  if (/^(\{\s*\n|\[\s*\{)/.test(start)) return "json";
  return /^"?\p{L}[\p{L}\w "]*([,;\t]"?\p{L}[\p{L}\w "]*)+[\r\n]/u.test(start) ? "csv" : undefined;
}

/**
 * A pipe may never end, and its lines may look like anything. So it is a document only if its first line cannot be the
 * record that was meant.
 */
function kindOf(start: string, { fileName, format }: InputOptions): DocumentKind | "lines" {
  if (format.kind === "separator") return "lines";
  const [first = "", second] = start.split(/[\r\n]+/, 2).map((line) => line.trim());
  const needsObjects = format.kind === "record" || (format.kind === "field" && !/^\d+$/.test(format.field));
  const isJsonFile = /\.json$/i.test(fileName);
  if (first === "[" || (needsObjects && /^\[\s*[{\]]/.test(first)) || (first === "{" && (needsObjects || isJsonFile)))
    return "json";
  // Without a second line, the first one may only be cut off by the end of the chunk.
  if (second !== undefined && /^\[\s*\{(.*,)?$/.test(first)) return "json";
  if (isJsonFile && /^[[/`]/.test(first)) return first.endsWith("]") && second?.startsWith("[") ? "lines" : "json";
  if (format.kind === "record" || first.startsWith("{")) return "lines";
  if (/\.[ct]sv$/i.test(fileName)) return format.kind === "value" ? "csv-or-lines" : "csv";
  return needsObjects && format.kind === "field" && first.split(/[,;\t|"]/).some((cell) => cell.trim() === format.field)
    ? "csv"
    : "lines";
}
