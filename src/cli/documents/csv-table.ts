import type { NumberedLine } from "../lines/split-lines.ts";
import { Column, type DecimalMark, type KnownMarks, TEXT } from "./csv-column.ts";
import { type Layout, repeats } from "./csv-layout.ts";
import { csvRows, isFilled, type Row } from "./csv-rows.ts";
import { type HeldText, refusal } from "./held-text.ts";

/** Spreadsheets write semicolons where the comma is the decimal mark. */
const MARK_OF_DELIMITER: Readonly<Record<string, DecimalMark>> = { ",": "point", ";": "comma" };

export interface TableChoices {
  readonly decimal?: DecimalMark | undefined;
  readonly textColumns?: readonly string[] | undefined;
}

export interface Table {
  readonly description: string;
  /** Yields each row as a JSON object. */
  readonly records: () => AsyncGenerator<NumberedLine[]>;
}

/** Reads all rows to find the types of the columns. @throws QuireError INVALID_FIELD */
export async function readTable(
  text: HeldText,
  layout: Layout,
  { decimal, textColumns = [] }: TableChoices,
  knownNames: readonly string[],
): Promise<Table> {
  const { header, delimiter, hasTitle } = layout;
  const names = namesOf(layout, knownNames);
  const columns = names.map((name) => new Column(name));
  const rows = async function* (): AsyncGenerator<Row[]> {
    for await (const group of csvRows(text.chunks(), layout)) yield group.filter(({ line }) => line > header.line);
  };
  for await (const group of rows()) {
    for (const row of group) {
      checkRow(row, header);
      for (const [at, column] of columns.entries()) column.see(row.cells[at] ?? "", row.line);
    }
  }
  const typed = columns.filter(({ name }) => !textColumns.includes(name));
  const known = { stated: decimal, ...marksOf(typed, names.length > 1 ? delimiter : "") };
  const fields = columns.flatMap((column, at) => {
    if (column.isEmpty && !isFilled(header.cells[at] ?? "")) return [];
    return {
      at,
      name: JSON.stringify(column.name),
      ...(textColumns.includes(column.name) ? TEXT : column.type(known)),
    };
  });
  const jsonOf = ({ cells }: Row): string =>
    `{${fields.map((field) => `${field.name}:${field.jsonOf(cells[field.at] ?? "")}`).join()}}`;
  return {
    description:
      `Columns in line ${header.line}${hasTitle ? ", below a title" : ""}: ` +
      `${fields.map(({ name, description }) => `${name} (${description})`).join(", ")}`,
    async *records() {
      for await (const group of rows())
        yield group.map((row) => ({ number: row.line, text: Buffer.from(jsonOf(row)) }));
    },
  };
}

function marksOf(columns: readonly Column[], delimiter: string): KnownMarks {
  const [proven, other] = new Set(columns.flatMap((column) => column.provenMark ?? []));
  return other === undefined ? { proven, usual: proven ?? MARK_OF_DELIMITER[delimiter] } : {};
}

function namesOf({ header, isSpaced }: Layout, wanted: readonly string[]): string[] {
  // The header was read before the spaces were known, so its quotes are still there.
  const names = header.cells.map(
    (cell, at) => (isSpaced ? cell.trim().replace(/^"(.*)"$/, "$1") : cell.trim()) || `column${at + 1}`,
  );
  const seen = new Set<string>();
  for (const [at, name] of names.entries()) {
    // A repeated name gets the number of its column, so that both cells are kept.
    let unique = name;
    while (seen.has(unique) || (unique !== name && names.includes(unique))) unique += `_${at + 1}`;
    if (unique !== name && wanted.includes(name))
      throw refusal(`line ${header.line} has two columns named ${JSON.stringify(name)}; rename one`);
    seen.add(unique);
  }
  const unknown = wanted.find((name) => !seen.has(name));
  if (unknown !== undefined)
    throw refusal(
      `no column is named ${JSON.stringify(unknown)}; line ${header.line} has ${JSON.stringify(names).slice(1, -1)}`,
    );
  return [...seen];
}

function checkRow(row: Row, header: Row): void {
  const { line, cells } = row;
  if (row.hasOpenQuote)
    throw refusal(
      `the row in line ${line} has a quote that is not closed; close it, and double the quotes within a cell`,
    );
  if (header.cells.length > 1 && repeats(row, header)) throw refusal(`line ${line} repeats the header; remove it`);
  if (cells.length > header.cells.findLastIndex(isFilled) && cells.findLastIndex(isFilled) < header.cells.length)
    return;
  const remedy = "correct the row, quote cells that contain the delimiter, or name the header with --header-line";
  throw refusal(
    `the header in line ${header.line} has ${header.cells.length} cells, but line ${line} has ${cells.length}; ` +
      `${remedy}`,
  );
}
