import { unreachable } from "../assert.ts";
import { compareAt, equalsAt } from "./bytes.ts";
import { DEFAULT_SEPARATOR, type Filter, refuseText } from "./filter.ts";
import { KeyPattern } from "./key-pattern.ts";
import { LikePattern } from "./like-pattern.ts";
import { type Condition, type Operator, parseCondition, type Value } from "./parse-condition.ts";
import { ABSENT, type HeaderValue, RecordFields } from "./record-fields.ts";

/** A compiled filter. It keeps nothing of a record, so readers can share it. */
export interface RecordMatcher {
  readonly filter: Filter;
  /**
   * An upper bound of the work of all calls so far, in steps of a few nanoseconds. A caller that matches many records
   * pauses after every `filterLimits.stepsPerTurn`.
   */
  readonly steps: number;
  /**
   * Whether the encoded `Record` from `start` to `end` matches, without its tag and length. A malformed record matches,
   * so that its reader reports it instead of losing it.
   */
  matches(bytes: Buffer, start: number, end: number): boolean;
  /**
   * Like `matches`, for a `Records` message with one record, such as the bytes between two ends of a `RecordLayout`.
   */
  matchesItem(bytes: Buffer, start: number, end: number): boolean;
}

/** Checks and compiles a filter in normal form. `field` is its name in errors. @throws QuireError INVALID_FIELD */
export const compileFilter = (filter: Filter, field = "filter"): RecordMatcher => new Matcher(filter, field);

/** The three truth values of SQL. In this order, AND is the minimum and OR the maximum. */
const FALSE = 0;
const UNKNOWN = 1;
const TRUE = 2;
type Test = (bytes: Buffer) => number;

/** The results of each operator if the header is below, equal to and above the value. */
const RESULTS: Readonly<Record<Operator, readonly [number, number, number]>> = {
  "=": [FALSE, TRUE, FALSE],
  "<>": [TRUE, FALSE, TRUE],
  "<": [TRUE, FALSE, FALSE],
  "<=": [TRUE, TRUE, FALSE],
  ">": [FALSE, FALSE, TRUE],
  ">=": [FALSE, TRUE, TRUE],
};
const TRUE_TEXT = Buffer.from("true");
const FALSE_TEXT = Buffer.from("false");
const STEPS_PER_TEST = 4;

class Matcher implements RecordMatcher {
  readonly filter: Filter;
  steps = 0;
  readonly #fields = new RecordFields();
  readonly #key: KeyPattern | undefined;
  readonly #where: Test | undefined;
  #stepsPerRecord = STEPS_PER_TEST;
  #stepsPerByte = 1;

  constructor(filter: Filter, field: string) {
    this.filter = filter;
    const { key, where } = filter;
    const separator = { field: `${field}.separator`, text: filter.separator ?? DEFAULT_SEPARATOR };
    if (key === undefined && filter.separator !== undefined)
      refuseText(separator, undefined, "has no effect without a pattern of keys", "add the pattern");
    this.#key = key === undefined ? undefined : new KeyPattern({ field: `${field}.key`, text: key }, separator);
    this.#where =
      where === undefined ? undefined : this.#compile(parseCondition({ field: `${field}.where`, text: where }));
    this.#stepsPerByte = Math.max(this.#stepsPerByte + this.#fields.headerCount, this.#key?.stepsPerByte ?? 0);
  }

  matches(bytes: Buffer, start: number, end: number): boolean {
    const fields = this.#fields;
    const isWellFormed = fields.read(bytes, start, end);
    this.steps += this.#stepsPerRecord + this.#stepsPerByte * (end - start - fields.valueBytes);
    if (!isWellFormed) return true;
    if (
      this.#key !== undefined &&
      (fields.keyStart === ABSENT || !this.#key.matches(bytes, fields.keyStart, fields.keyEnd))
    )
      return false;
    return this.#where === undefined || this.#where(bytes) === TRUE;
  }

  matchesItem(bytes: Buffer, start: number, end: number): boolean {
    const recordStart = this.#fields.recordIn(bytes, start, end);
    return recordStart === ABSENT || this.matches(bytes, recordStart, this.#fields.recordEnd);
  }

  #compile(condition: Condition): Test {
    this.#stepsPerRecord += STEPS_PER_TEST;
    switch (condition.kind) {
      case "and":
      case "or":
        return joined(
          condition.parts.map((part) => this.#compile(part)),
          condition.kind === "and" ? FALSE : TRUE,
        );
      case "not": {
        const part = this.#compile(condition.part);
        return (bytes) => TRUE - part(bytes);
      }
      case "null": {
        const header = this.#fields.header(condition.name);
        return () => (header.start === ABSENT ? TRUE : FALSE);
      }
      case "like": {
        const header = this.#fields.header(condition.name);
        const pattern = new LikePattern(condition.parts);
        this.#stepsPerByte += pattern.words;
        return (bytes) =>
          header.start === ABSENT ? UNKNOWN : pattern.matches(bytes, header.start, header.end) ? TRUE : FALSE;
      }
      case "compare": {
        const { name, operator, value } = condition;
        if (typeof value === "object") this.#stepsPerRecord += value.length;
        return comparison(this.#fields.header(name), RESULTS[operator], value);
      }
      default:
        return unreachable(condition);
    }
  }
}

/** One part with the result `decisive` decides the whole. */
function joined(parts: readonly Test[], decisive: number): Test {
  return (bytes) => {
    let result = TRUE - decisive;
    for (const part of parts) {
      const truth = part(bytes);
      if (truth === decisive) return decisive;
      if (truth === UNKNOWN) result = UNKNOWN;
    }
    return result;
  };
}

function comparison(header: HeaderValue, [below, equal, above]: readonly [number, number, number], value: Value): Test {
  return (bytes) => {
    if (header.start === ABSENT) return UNKNOWN;
    const order = orderOf(header, bytes, value);
    return order < 0 ? below : order > 0 ? above : order === 0 ? equal : UNKNOWN;
  };
}

/** The type of the value determines how the header is read. Returns NaN if the header does not have that type. */
function orderOf(header: HeaderValue, bytes: Buffer, value: Value): number {
  const { start, end } = header;
  if (typeof value === "object") return compareAt(bytes, start, end, value);
  if (typeof value === "number") return header.numberIn(bytes) - value;
  const truth = equalsAt(bytes, start, end, TRUE_TEXT) ? 1 : equalsAt(bytes, start, end, FALSE_TEXT) ? 0 : Number.NaN;
  return truth - Number(value);
}
