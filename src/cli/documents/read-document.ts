import type { DecodedText } from "../lines/decode-text.ts";
import { type LineFormat, parseLine } from "../lines/parse-line.ts";
import { decodedLines, INPUT_BYTES_MAX, type NumberedLine, numbered } from "../lines/split-lines.ts";
import { findLayout, type LayoutChoices } from "./csv-layout.ts";
import { readTable, type TableChoices } from "./csv-table.ts";
import { HeldText, refusal } from "./held-text.ts";
import { jsonValues } from "./json-values.ts";

export interface DocumentOptions extends LayoutChoices, TableChoices {
  readonly format: LineFormat;
  readonly interrupted: AbortSignal;
  readonly say: (message: string) => void;
  /** Gets the size of all records, with one further byte for each. */
  readonly onChecked: (bytes: number) => void;
}

/** `csv-or-lines` is a table only if it has a header. */
export type DocumentKind = "json" | "csv" | "csv-or-lines";

type Records = () => AsyncIterable<NumberedLine[]> | [];

/** Yields the first record only when all are known to be valid. @throws QuireError INVALID_FIELD */
export async function* readDocument(
  decoded: DecodedText,
  kind: DocumentKind,
  options: DocumentOptions,
): AsyncGenerator<NumberedLine[]> {
  const text = new HeldText(options.interrupted);
  try {
    await text.fill(decoded);
    const records: Records = kind === "json" ? () => jsonValues(text.chunks()) : await rowsOf(text, kind, options);
    let bytes = 0;
    for await (const group of records()) for (const line of group) bytes += checked(line, options.format).length + 1;
    options.onChecked(bytes);
    yield* records();
  } finally {
    await text.close();
  }
}

async function rowsOf(text: HeldText, kind: DocumentKind, options: DocumentOptions): Promise<Records> {
  const { format, say, textColumns = [] } = options;
  const knownNames = format.kind === "field" ? [...textColumns, format.field] : textColumns;
  const layout = await findLayout(text, options, knownNames);
  if (layout === undefined) return () => [];
  const { doubt } = layout;
  const { line } = layout.header;
  const problem = `line ${line} ${doubt?.problem}`;
  if (doubt?.isRecord === true && kind !== "csv") {
    say(`Each line is sent unchanged: ${problem}. --header-line names a header.`);
    return () => numbered(decodedLines({ encoding: "utf-8", chunks: text.chunks() }, INPUT_BYTES_MAX));
  }
  if (doubt !== undefined)
    throw refusal(
      `${problem}; name the header, such as --header-line ${line}, or send each line unchanged with --format lines`,
    );
  const table = await readTable(text, layout, options, knownNames);
  say(table.description);
  return table.records;
}

function checked({ number, text }: NumberedLine, format: LineFormat): Buffer {
  try {
    parseLine(text, format);
    return text;
  } catch (thrown) {
    throw refusal(`line ${number}: ${(thrown as Error).message}`);
  }
}
