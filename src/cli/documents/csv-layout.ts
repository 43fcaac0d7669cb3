/** Finds the delimiter and the header of a table from its first rows. */
import { QuireError } from "../../base/errors.ts";
import { type HeaderDoubt, headerDoubt, isUsualName, valueIn } from "./csv-header.ts";
import { csvRows, type Dialect, isFilled, type Row } from "./csv-rows.ts";
import { type HeldText, refusal } from "./held-text.ts";

const DELIMITERS = [",", ";", "\t", "|"];
const SAMPLE_ROWS = 200;
const TITLE_ROWS_MAX = 10;

export interface LayoutChoices {
  readonly delimiter?: string | undefined;
  readonly headerLine?: number | undefined;
  readonly hasHeader?: boolean;
}

export interface Layout extends Dialect {
  readonly header: Row;
  readonly hasTitle: boolean;
  readonly doubt: HeaderDoubt | undefined;
}

interface Reading {
  readonly delimiter: string;
  readonly rows: readonly Row[];
  readonly headerAt: number;
  /** The rows that have as many cells as the header. 0 unless these are several. */
  readonly fitting: number;
}

const widthOf = ({ cells }: Row): number => cells.findLastIndex(isFilled) + 1;
const isWide = ({ cells }: Row): boolean => cells.filter(isFilled).length > 1;

/**
 * Returns the layout of a CSV text. `knownNames` are the columns that the user has named. Returns undefined for a text
 * without rows.
 *
 * @throws QuireError INVALID_FIELD
 */
export async function findLayout(
  text: HeldText,
  choices: LayoutChoices,
  knownNames: readonly string[],
): Promise<Layout | undefined> {
  const readings: Reading[] = [];
  for (const delimiter of choices.delimiter ?? DELIMITERS)
    readings.push(readingOf(delimiter, await sampleOf(text, delimiter, choices.headerLine ?? 1), choices));
  const { delimiter, rows, headerAt } = bestOf(readings);
  const [header, next, further] = rows.slice(headerAt);
  if (choices.headerLine !== undefined && header?.line !== choices.headerLine)
    throw refusal(`no row begins in line ${choices.headerLine}; correct --header-line`);
  if (header === undefined) return undefined;
  const isSpaced =
    delimiter !== "\t" && header.cells.length > 1 && header.cells.slice(1).every((cell) => cell.startsWith(" "));
  const layout = { delimiter, isSpaced, header, hasTitle: headerAt > 0, doubt: undefined };
  if (choices.headerLine !== undefined) return layout;
  const hasThree = next !== undefined && further !== undefined;
  if (hasThree && (followsBlankRow(next, further) || fillsGaps(next, { above: header, below: further }))) {
    throw refusal(
      `the header may be in line ${header.line} or in line ${next.line}; ` +
        `choose one, such as --header-line ${next.line}`,
    );
  }
  const others = rows.slice(headerAt + 1).filter((row) => !repeats(row, header));
  const isExpected =
    (choices.hasHeader === true && headerAt === 0) || header.cells.some((cell) => knownNames.includes(cell.trim()));
  const doubt =
    headerDoubt(header, others, isExpected) ?? (isExpected ? undefined : titleDoubt(rows[headerAt - 1], header));
  return { ...layout, doubt };
}

/**
 * Checks whether the rows above the header may be records. A title is not sent, so it needs evidence too: `Ann,,` right
 * above `Bob,absent,absent` may be a record with empty cells.
 */
function titleDoubt(above: Row | undefined, header: Row): HeaderDoubt | undefined {
  if (
    above === undefined ||
    header.followsBlank ||
    above.cells.length < header.cells.length ||
    above.cells[0] === "sep="
  )
    return undefined;
  const isShown = header.cells.some((cell) => isUsualName(cell.trim())) && !isUsualName(above.cells[0]?.trim() ?? "");
  return isShown ? undefined : { problem: "may be a header below a title, or a record", isRecord: false };
}

/** A row of words may be the real header if a blank row precedes it. */
const followsBlankRow = (row: Row, below: Row): boolean =>
  valueIn(row) === undefined && row.followsBlank && !below.followsBlank && row.cells.every(isFilled);

/** A row of words may be the real header if it fills the gaps of a row that names groups of columns. */
const fillsGaps = (row: Row, { above, below }: Readonly<Record<"above" | "below", Row>>): boolean =>
  valueIn(row) === undefined &&
  valueIn(below) !== undefined &&
  above.cells.some((cell, at) => at > 0 && !isFilled(cell) && isFilled(row.cells[at] ?? ""));

export const repeats = (row: Row, header: Row): boolean =>
  header.cells.every((cell, at) => cell.trim() === row.cells[at]?.trim());

async function sampleOf(text: HeldText, delimiter: string, fromLine: number): Promise<Row[]> {
  const rows: Row[] = [];
  try {
    for await (const group of csvRows(text.chunks(), { delimiter, isSpaced: false })) {
      rows.push(...group.filter(({ line }) => line >= fromLine).slice(0, SAMPLE_ROWS - rows.length));
      if (rows.length === SAMPLE_ROWS) break;
    }
  } catch (thrown) {
    // A wrong delimiter can leave a quote open. A true mistake comes again when all rows are read.
    if (!(thrown instanceof QuireError) || (rows.length === 0 && fromLine === 1)) throw thrown;
  }
  return rows;
}

function readingOf(delimiter: string, rows: readonly Row[], { headerLine }: LayoutChoices): Reading {
  const headerAt = headerLine === undefined ? headerIn(rows) : 0;
  const width = rows[headerAt]?.cells.length ?? 0;
  return {
    delimiter,
    rows,
    headerAt,
    fitting: width > 1 ? rows.slice(headerAt).filter(({ cells }) => cells.length >= width).length : 0,
  };
}

/** pandas and R give the first column no name, so their header of two columns has one cell, like a title. */
const followsHeader = (row: Row, above: Row | undefined): boolean =>
  above !== undefined && !row.followsBlank && widthOf(above) === 2 && row.cells.length === 2;

/**
 * Finds the header below any title. A row of a title has one cell, or it is narrower than the header and a blank row
 * separates them.
 */
function headerIn(rows: readonly Row[]): number {
  const first = rows.findIndex(isWide);
  const isHeader = (row: Row, at: number): boolean =>
    (at === first
      ? !followsHeader(row, rows[at - 1])
      : at > first && row.followsBlank && rows.slice(0, at).every((above) => widthOf(above) < widthOf(row))) &&
    valueIn(row) === undefined &&
    2 * rows.slice(at + 1).filter(({ cells }) => cells.length >= widthOf(row)).length >=
      Math.max(1, rows.length - at - 1);
  return first < 0 ? 0 : Math.max(0, rows.slice(0, TITLE_ROWS_MAX + 1).findLastIndex(isHeader));
}

function bestOf(readings: readonly Reading[]): Reading {
  const [best, second] = readings.toSorted((a, b) => b.fitting - a.fitting) as [Reading, Reading?];
  // A single column, whose cells may contain decimal commas.
  if (best.fitting === 0) return readings.find(({ rows }) => rows.every(({ cells }) => cells.length === 1)) ?? best;
  if (second?.fitting !== best.fitting) return best;
  const [one, other] = [best, second].map(({ delimiter }) => (delimiter === "\t" ? "tab" : `'${delimiter}'`));
  throw refusal(`both ${one} and ${other} may separate the columns; choose one, such as --delimiter ${other}`);
}
