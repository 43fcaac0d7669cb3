import { parse } from "csv-parse";
import { formatBytes } from "../../base/text/exact-units.ts";
import { INPUT_BYTES_MAX } from "../lines/split-lines.ts";
import { lineBreaksIn, refusal } from "./held-text.ts";

export interface Row {
  /** Its first line. */
  readonly line: number;
  readonly cells: readonly string[];
  readonly followsBlank: boolean;
  /** A quote is not closed, so a cell has taken in the lines up to the next quote. */
  readonly hasOpenQuote: boolean;
}

export interface Dialect {
  readonly delimiter: string;
  /** Spaces follow the delimiters, as in a typed file. */
  readonly isSpaced: boolean;
}

export const isFilled = (cell: string): boolean => cell.trim() !== "";

/**
 * The parser keeps the opening quote of a cell that goes on after its closing one. That is harmless within a line, as
 * in `"Bob" Smith`.
 */
const isRunaway = (cell: string, rawRow: string): boolean =>
  cell.startsWith('"') && /[\r\n]/.test(cell) && !rawRow.includes(`"${cell.replaceAll('"', '""')}"`);

/** Yields the rows that have content. @throws QuireError INVALID_FIELD, after the rows before the mistake */
export async function* csvRows(chunks: AsyncIterable<Buffer>, { delimiter, isSpaced }: Dialect): AsyncGenerator<Row[]> {
  const rows: Row[] = [];
  let line = 1;
  let followsBlank = false;
  const take = (parsed: unknown): null => {
    const { record: cells, raw } = parsed as { record: string[]; raw: string };
    const hasContent = cells.some(isFilled);
    if (hasContent) rows.push({ line, cells, followsBlank, hasOpenQuote: cells.some((cell) => isRunaway(cell, raw)) });
    followsBlank = !hasContent;
    line += 1 + lineBreaksIn(cells.join());
    return null;
  };
  const lenient = { bom: true, record_delimiter: ["\r\n", "\n", "\r"], relax_column_count: true, relax_quotes: true };
  // The callbacks below get the errors too.
  const parser = parse({
    ...lenient,
    delimiter,
    raw: true,
    ltrim: isSpaced,
    max_record_size: INPUT_BYTES_MAX,
    on_record: take,
  }).on("error", () => {});
  let failure: unknown;
  for await (const chunk of chunks) {
    failure = await new Promise((resolve) => parser.write(chunk, resolve));
    yield rows.splice(0);
    if (failure) break;
  }
  failure ||= await new Promise((resolve) => parser.end((error?: Error) => resolve(error)));
  yield rows;
  if (failure)
    throw refusal(
      `the row in line ${line} does not end within the file or within ${formatBytes(INPUT_BYTES_MAX)}; ` +
        "check that its quotes are closed",
    );
}
