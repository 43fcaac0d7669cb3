import { fitText, widthOf } from "../../base/text/fit-text.ts";
import { printable } from "../../base/text/printable.ts";
import { type Line, type Span, textOf } from "../live/styled-line.ts";

export interface Column<Row> {
  readonly head: string;
  readonly align?: "right";
  /** If the terminal is too narrow, the least important columns are left out. */
  readonly importance: number;
  /** The width to which the column may be cut. Without it, the column is never cut. */
  readonly widthMin?: number;
  /** The width of the column if no cell is wider. It keeps the other columns in their places when the cells change. */
  readonly widthUsual?: number;
  cell(row: Row): Span;
}

const GAP = 2;

interface Fitted<Row> {
  readonly column: Column<Row>;
  readonly cells: readonly Span[];
  readonly widthMin: number;
  width: number;
}

/** The part of a table that is shown. */
export interface Part {
  readonly first: number;
  readonly end: number;
  readonly width: number;
}

/**
 * Formats a part of a table. The first line is the head. All rows decide on the widths of the columns, so these do not
 * change when the user scrolls.
 */
export function fitColumns<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  { first, end, width }: Part,
): Line[] {
  let fitted = columns.map((column): Fitted<Row> => {
    const cells = rows.map((row) => printableSpan(column.cell(row)));
    const natural = Math.max(column.head.length, column.widthUsual ?? 0, ...cells.map((cell) => widthOf(textOf(cell))));
    return { column, cells, width: natural, widthMin: Math.min(natural, column.widthMin ?? natural) };
  });
  const gaps = (): number => GAP * (fitted.length - 1);
  while (fitted.length > 1 && sum(fitted.map(({ widthMin }) => widthMin)) + gaps() > width) {
    const least = Math.min(...fitted.map(({ column }) => column.importance));
    const at = fitted.findLastIndex(({ column }) => column.importance === least);
    fitted = fitted.filter((_, index) => index !== at);
  }
  for (let excess = sum(fitted.map((each) => each.width)) + gaps() - width; excess > 0; excess -= 1) {
    const widest = fitted
      .filter((each) => each.width > each.widthMin)
      .reduce<Fitted<Row> | undefined>((a, b) => (a === undefined || b.width > a.width ? b : a), undefined);
    if (widest === undefined) break;
    widest.width -= 1;
  }
  const lineOf = (cellOf: (column: Fitted<Row>) => Span): Line =>
    fitted.flatMap((column, at) => [
      ...(at === 0 ? [] : [" ".repeat(GAP)]),
      ...padded(cellOf(column), column, at === fitted.length - 1),
    ]);
  const shown = rows.slice(first, end).map((_, at) => lineOf(({ cells }) => cells[first + at] ?? ""));
  return [lineOf(({ column }) => ({ text: column.head, style: "dim" })), ...shown];
}

function padded<Row>(cell: Span, { column, width }: Fitted<Row>, isLast: boolean): Span[] {
  const text = fitText(textOf(cell), width);
  const span = typeof cell === "string" ? text : { ...cell, text };
  const space = " ".repeat(Math.max(0, width - widthOf(text)));
  if (column.align === "right") return [space, span];
  return isLast ? [span] : [span, space];
}

const printableSpan = (span: Span): Span =>
  typeof span === "string" ? printable(span) : { ...span, text: printable(span.text) };
const sum = (numbers: readonly number[]): number => numbers.reduce((total, each) => total + each, 0);
