/**
 * Judges whether a row names the columns. A header is not sent, so it needs evidence: `Ann,Oslo` above `Bob,Rome` may
 * be a header or a record.
 */
import { isFilled, type Row } from "./csv-rows.ts";

/** Numbers, dates, times, mail addresses, URLs, JSON, UUIDs and hashes are no names of columns. */
const VALUE = /^[-+]?\d[\d\s.,:/TZ+-]*$|^[^\s@]+@[^\s@]+$|^\w+:\/\/|^\{|^(?=.*\d)[\da-fA-F-]{12,}$/;
/** Further values that show a header above them: amounts, numbers with exponents, and booleans. */
const MEASURE = /^[-−+(]?\p{Sc}?\s?[.,]?\d[\d\s.,'’]*(e[-+]?\d+)?[%)\p{Sc}]?$|^(true|false)$/iu;
/** Years and dates may name columns of other values. */
const PERIOD = /^(19|20)\d\d(-\d\d)*$/;
/** An id with letters, such as 16a or A123, may be the first of a list of numeric ids. */
const CODE = /^\d+[a-z]$|^[a-z]{1,2}-?\d{3,}$|^(?=.*\d)[\da-f]{5,}$/i;
const MISSING = /^(#?n\/?a|nan|null|nil|none|unknown|\\N|[-–.?*]*)$/i;
const USUAL_NAME =
  /^(.*[_ ])?(id|name|code|type|date)$|^((user|first|last|sur)name|key|value|title|text|message|description|comment|note|label|category|status|city|state|country|region|address|e-?mail|phone|url|sku|product|item|customer|user|question|word)s?$/i;
/** Fewer cells share their case, or repeat each other, by chance. */
const CELLS_MIN = 10;

export interface HeaderDoubt {
  /** Completes a sentence that begins with the line. */
  readonly problem: string;
  /** The row has values in the same columns as the next ones. */
  readonly isRecord: boolean;
}

interface Sample {
  readonly head: string;
  /** The cells below the head, except for missing values. */
  readonly cells: readonly string[];
}

export const valueIn = ({ cells }: Row): string | undefined => cells.find((cell) => VALUE.test(cell.trim()));
const isValue = (cell: string): boolean => VALUE.test(cell) || MEASURE.test(cell);
export const isUsualName = (cell: string): boolean => USUAL_NAME.test(cell.replace(/(?<=[a-z])(?=[A-Z])/g, " "));
const patternOf = (cell: string): string => cell.replace(/\d+/g, "0");
const caseOf = (cell: string): string => `${/\p{Lu}/u.test(cell)} ${/\p{Ll}/u.test(cell)}`;
const most = (cells: readonly string[], fits: (cell: string) => boolean): boolean =>
  cells.length > 0 && 2 * cells.filter(fits).length >= cells.length;

/** `isExpected`: the user has said that there is a header. Returns undefined for a header. */
export function headerDoubt(row: Row, below: readonly Row[], isExpected: boolean): HeaderDoubt | undefined {
  const columns = row.cells.map((head, at) => ({
    head: head.trim(),
    cells: below.map(({ cells }) => cells[at]?.trim() ?? "").filter((cell) => !MISSING.test(cell)),
  }));
  const named = columns.filter(({ head }) => !MISSING.test(head));
  const hasValues = named.some(namesValues);
  const isShown = hasValues || named.some(({ head, cells }) => isUsualName(head) && !most(cells, isUsualName));
  const odd =
    named.find(
      ({ head, cells }) =>
        VALUE.test(head) && !(isShown && PERIOD.test(head) && !most(cells, (cell) => PERIOD.test(cell))),
    ) ?? (hasValues ? undefined : named.find(resemblesCells));
  if (odd !== undefined) {
    const shapeOf = ({ cells }: Row): string =>
      String(cells.map((cell) => [VALUE, PERIOD].map((kind) => kind.test(cell.trim()))));
    const isRecord = below.slice(0, 2).every((next) => shapeOf(next) === shapeOf(row));
    return { problem: `does not look like a header, because of ${JSON.stringify(odd.head.slice(0, 40))}`, isRecord };
  }
  if (isExpected || isShown || hasRowNumbers(row, below) || named.filter(standsOut).length > 1) return undefined;
  return { problem: "may be a header or a record", isRecord: false };
}

/** A word above values, or above codes such as. */
function namesValues({ head, cells }: Sample): boolean {
  if (isValue(head)) return false;
  if (!CODE.test(head) && most(cells, isValue)) return true;
  const pattern = patternOf(cells[0] ?? "");
  return (
    cells.length > 1 && !/\d/.test(head) && pattern.includes("0") && cells.every((cell) => patternOf(cell) === pattern)
  );
}

const resemblesCells = ({ head, cells }: Sample): boolean =>
  !PERIOD.test(head) && cells.some((cell) => patternOf(cell) === patternOf(head));

/** The head is the only cell without a digit, with its case, or outside a few categories. */
const standsOut = ({ head, cells }: Sample): boolean =>
  cells.length >= CELLS_MIN &&
  (cells.every((cell) => /\d/.test(cell) !== /\d/.test(head) || caseOf(cell) !== caseOf(head)) ||
    new Set(cells).size * CELLS_MIN <= cells.length);

/** pandas and R number the rows in a first column without a name. */
const hasRowNumbers = (row: Row, below: readonly Row[]): boolean =>
  !isFilled(row.cells[0] ?? "") && /^[01]$/.test(below[0]?.cells[0] ?? "");
