import { refusal } from "./held-text.ts";

const MARKS = ["point", "comma"] as const;
export type DecimalMark = (typeof MARKS)[number];

/** Longer whole numbers are ids, which readers of JSON would round. */
const DIGITS_MAX = 15;
/**
 * A leading zero or plus sign marks a postcode or a telephone number. An exponent needs a fraction or a sign, because
 * 12e3 may be a code.
 */
const numberPattern = (mark: string, groups: string): RegExp =>
  new RegExp(
    `^(?<sign>[-−])?(?!\\d+e\\d)(?<whole>0|[1-9]\\d*|[1-9]\\d{0,2}(?:[${groups}\\s'’]\\d{3})+|(?=[${mark}]))(?<rest>(?:[${mark}]\\d+)?(?:e[-+]?\\d\\d?)?)$`,
    "i",
  );
const NUMBERS: Readonly<Record<DecimalMark, RegExp>> = {
  point: numberPattern(".", ","),
  comma: numberPattern(",", "."),
};

/** Returns the number as JSON, with all its digits. */
function numberIn(text: string, mark: DecimalMark): string | undefined {
  const { sign, whole, rest = "" } = NUMBERS[mark].exec(text)?.groups ?? {};
  const digits = whole?.replace(/\D/g, "");
  return digits === undefined || digits.length > DIGITS_MAX
    ? undefined
    : `${sign ? "-" : ""}${digits || "0"}${rest.replace(",", ".")}`;
}

/** `point` and `comma` are numbers that only this mark explains. `either` depends on the mark, like 1.234. */
type Kind = "text" | "id" | "boolean" | "whole" | DecimalMark | "either";

function kindOf(text: string): Kind {
  if (/^(true|false)$/i.test(text)) return "boolean";
  if (/^(\d{1,3}\.){3}\d{1,3}$/.test(text)) return "text";
  const point = numberIn(text, "point");
  const comma = numberIn(text, "comma");
  if (point === undefined && comma === undefined) return /^\+?\d+$/.test(text) ? "id" : "text";
  if (point === comma) return "whole";
  if (point === undefined) return "comma";
  return comma === undefined ? "point" : "either";
}

/** Numbers that may also be lists of ids, or telephone numbers. */
const LOOKALIKES = {
  /** 101,102,103 or 612 345 678 */
  groups: /^[1-9]\d{0,2}([,. ]\d{3})+$/,
  /** 1,2 */
  pair: /^[1-9]\d*,[1-9]\d*$/,
};
/** The ids of a list have no leading zeros and no sign. */
const NO_LIST = /,0\d|^[-−].*,/;

export interface KnownMarks {
  /** From the user. */
  readonly stated?: DecimalMark | undefined;
  /** From the fractions in the file. */
  readonly proven?: DecimalMark | undefined;
  /** The proven mark, or else the one that goes with the delimiter. */
  readonly usual?: DecimalMark | undefined;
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
  /** The first number that loses or changes a separator with this mark. */
  readonly #changed: Partial<Record<DecimalMark, string>> = {};
  /** A cell such as 1.5 or 1.234,5 is a fraction in any reading. */
  #hasFraction = false;
  #hasPair = false;
  #isNoList = false;

  constructor(name: string) {
    this.name = name;
  }

  get isEmpty(): boolean {
    return Object.keys(this.#first).length === 0;
  }

  get provenMark(): DecimalMark | undefined {
    return this.#noNumber === undefined && this.#hasFraction ? this.#onlyMark : undefined;
  }

  get #onlyMark(): DecimalMark | undefined {
    return MARKS.find((mark) => this.#first[mark] !== undefined);
  }

  /** The cells that make the column text. */
  get #noNumber(): string | undefined {
    const { text, id, boolean, point, comma } = this.#first;
    return text ?? id ?? boolean ?? (point && comma && `${point} and ${comma}`);
  }

  see(cell: string, line: number): void {
    const text = cell.trim();
    if (text === "") return;
    // As a number, version 1.10 would equal 1.1.
    const kind = /^\d+\.\d+0$/.test(text) && /version|release/i.test(this.name) ? "id" : kindOf(text);
    const shown = (): string => `${JSON.stringify(text.slice(0, 40))} in line ${line}`;
    this.#first[kind] ??= shown();
    if (/[, ]/.test(text)) this.#changed.point ??= shown();
    if (/[,. ]/.test(text)) this.#changed.comma ??= shown();
    this.#isNoList ||= NO_LIST.test(text);
    if (kind !== "point" && kind !== "comma") return;
    if (LOOKALIKES.pair.test(text)) this.#hasPair = true;
    else this.#hasFraction ||= !LOOKALIKES.groups.test(text);
  }

  /** @throws QuireError INVALID_FIELD */
  type({ stated, ...ofFile }: KnownMarks): ColumnType {
    const { point, comma, either, whole, text, id, boolean } = this.#first;
    if ((point ?? comma ?? either ?? whole) === undefined) {
      return (text ?? id) === undefined && boolean !== undefined
        ? { description: "boolean", jsonOf: (cell) => cell.trim().toLowerCase() || "null" }
        : TEXT;
    }
    if (this.#noNumber !== undefined) return { ...TEXT, description: `text, because of ${this.#noNumber}` };
    const mark = stated ?? this.provenMark ?? this.#evidentMark(ofFile);
    const wrong = mark === "point" ? comma : point;
    if (wrong !== undefined) throw this.#refusal(`${wrong} is no number with --decimal ${mark}; correct the column`);
    return {
      description: mark === "comma" ? "number with decimal comma" : "number",
      jsonOf: (cell) => numberIn(cell.trim(), mark) ?? "null",
    };
  }

  /**
   * Other columns tell how the file writes numbers, but not that this column has numbers.
   *
   * @throws QuireError INVALID_FIELD
   */
  #evidentMark({ proven, usual }: KnownMarks): DecimalMark {
    const { either } = this.#first;
    if (this.#onlyMark === undefined && either !== undefined) {
      if (usual === "point" && this.#changed.point === undefined) return usual;
      if (proven !== undefined && this.#isNoList) return proven;
      throw this.#refusal(`${either} may have decimals or thousands; use --decimal point or --decimal comma`);
    }
    const mark = this.#onlyMark ?? "point";
    const changed = this.#changed[mark];
    if (changed === undefined || this.#isNoList || (this.#hasPair && usual === "comma")) return mark;
    throw this.#refusal(
      `${changed} may be a number, an id or a list; ` +
        `read it as a number with --decimal ${this.#onlyMark ?? usual ?? mark}`,
    );
  }

  #refusal(problem: string): Error {
    const name = JSON.stringify(this.name);
    return refusal(`in column ${name}, ${problem}, or keep it as text with --text ${name}`);
  }
}
