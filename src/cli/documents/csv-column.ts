import { refusal } from "./held-text.js";

export type DecimalMark = "point" | "comma";

/** Longer whole numbers are ids, which readers of JSON would round. */
const DIGITS_MAX = 15;
/** A leading zero or plus sign marks a postcode or a telephone number. An exponent needs a fraction or a sign, because 12e3 may be a code. */
const numberPattern = (mark: string, groups: string): RegExp =>
  new RegExp(
    `^(?<sign>[-−])?(?!\\d+e\\d)(?<whole>0|[1-9]\\d*|[1-9]\\d{0,2}(?:[${groups}\\s'’]\\d{3})+|(?=[${mark}]))(?<rest>(?:[${mark}]\\d+)?(?:e[-+]?\\d\\d?)?)$`,
    "i",
  );
const NUMBERS: Readonly<Record<DecimalMark, RegExp>> = { point: numberPattern(".", ","), comma: numberPattern(",", ".") };

/** Returns the number as JSON, with all its digits. */
function numberIn(text: string, mark: DecimalMark): string | undefined {
  const { sign, whole, rest = "" } = NUMBERS[mark].exec(text)?.groups ?? {};
  const digits = whole?.replace(/\D/g, "");
  return digits === undefined || digits.length > DIGITS_MAX ? undefined : `${sign ? "-" : ""}${digits || "0"}${rest.replace(",", ".")}`;
}

/** `point` and `comma` are numbers that only this mark explains. `either` depends on the mark, like 1.234. */
type Kind = "text" | "id" | "boolean" | "whole" | DecimalMark | "either";

function kindOf(text: string): Kind {
  if (/^(true|false)$/i.test(text)) return "boolean";
  if (/^(\d{1,3}\.){3}\d{1,3}$/.test(text)) return "text";
  const [point, comma] = [numberIn(text, "point"), numberIn(text, "comma")];
  if (point === undefined && comma === undefined) return /^\+?\d+$/.test(text) ? "id" : "text";
  if (point === comma) return "whole";
  if (point === undefined) return "comma";
  return comma === undefined ? "point" : "either";
}

export interface ColumnType {
  readonly description: string;
  readonly jsonOf: (cell: string) => string;
}

export const TEXT: ColumnType = { description: "text", jsonOf: (cell) => JSON.stringify(cell) };

/** Sees all cells of a column, and then gives them one type. */
export class Column {
  readonly name: string;
  /** The first cell of each kind, for messages. */
  readonly #first: Partial<Record<Kind, string>> = {};
  /** The cells with numbers, less those with words. */
  #surplus = 0;

  constructor(name: string) {
    this.name = name;
  }

  get isEmpty(): boolean {
    return Object.keys(this.#first).length === 0;
  }

  /** The decimal marks that its numbers prove. */
  get marks(): DecimalMark[] {
    return (["point", "comma"] as const).filter((mark) => this.#first[mark] !== undefined && this.#noNumber === undefined);
  }

  get #noNumber(): string | undefined {
    return this.#first.text ?? this.#first.id ?? this.#first.boolean;
  }

  see(cell: string, line: number): void {
    const text = cell.trim();
    if (text === "") return;
    const kind = kindOf(text);
    this.#first[kind] ??= `${JSON.stringify(text.slice(0, 40))} in line ${line}`;
    this.#surplus += kind === "text" || kind === "boolean" ? -1 : 1;
  }

  /** `stated` comes from the user, and `usual` from the rest of the file. @throws QuireError INVALID_FIELD */
  type({ stated, usual }: Readonly<Record<"stated" | "usual", DecimalMark | undefined>>): ColumnType {
    const { point, comma, either, whole, text, id, boolean } = this.#first;
    if ((point ?? comma ?? either ?? whole) === undefined) {
      return (text ?? id) === undefined && boolean !== undefined ? { description: "boolean", jsonOf: (cell) => cell.trim().toLowerCase() || "null" } : TEXT;
    }
    const refuse = (problem: string) =>
      refusal(`in column ${JSON.stringify(this.name)}, ${problem}, or keep it as text with --text ${JSON.stringify(this.name)}`);
    const stray = text ?? boolean;
    if (stray !== undefined && this.#surplus > 0) throw refuse(`most cells are numbers, but not ${stray}; remove rows of units or totals, correct the column`);
    if (this.#noNumber !== undefined) return { ...TEXT, description: `text, because of ${this.#noNumber}` };
    if (point !== undefined && comma !== undefined) throw refuse(`${point} needs a decimal point, but ${comma} a decimal comma; correct the column`);
    const mark = stated ?? this.marks[0] ?? (either === undefined ? "point" : usual);
    if (mark === undefined) throw refuse(`${either} may have decimals or thousands; use --decimal point or --decimal comma`);
    const wrong = mark === "point" ? comma : point;
    if (wrong !== undefined) throw refuse(`${wrong} is no number with --decimal ${mark}; correct the column`);
    return { description: mark === "comma" ? "number with decimal comma" : "number", jsonOf: (cell) => numberIn(cell.trim(), mark) ?? "null" };
  }
}
