/** The words in which the rows of differences.ts say which mismatches they explain. */
import { ErrorCode } from "../../../src/protocols/kafka/protocol/error-codes.ts";
import type { Mismatch } from "../../support/finder/mismatch.ts";
import type { Step } from "./step.ts";

export type Covers = (mismatch: Mismatch<Step>) => boolean;

/** A value itself, or a test of it. */
type Expected = unknown;
type Code = keyof typeof ErrorCode;

const ANY = (): boolean => true;
const fits = (value: unknown, expected: Expected): boolean =>
  typeof expected === "function" ? expected(value) : value === expected;

/** @param apis a regular expression for the whole name @param end a regular expression for the end of the field */
export const field =
  (apis: string, end: string, original: Expected = ANY, quire: Expected = ANY): Covers =>
  (mismatch) =>
    new RegExp(`^(${apis})$`).test(mismatch.step.api) &&
    new RegExp(`(^|\\.)(${end})$`).test(mismatch.field) &&
    fits(mismatch.original, original) &&
    fits(mismatch.quire, quire);

const isOneOf =
  (names: readonly Code[]) =>
  (value: unknown): boolean =>
    names.some((name) => ErrorCode[name] === value);

/** Kafka answers with one of the first codes, and Quire with one of the second. */
export const codes = (apis: string, original: readonly Code[], quire: readonly Code[]): Covers =>
  field(apis, "\\w*[eE]rrorCode", isOneOf(original), isOneOf(quire));

export const anyOf =
  (...all: readonly Covers[]): Covers =>
  (mismatch) =>
    all.some((covers) => covers(mismatch));

/** Narrows `covers` to the steps whose JSON matches. */
export const inStep =
  (pattern: RegExp, covers: Covers): Covers =>
  (mismatch) =>
    covers(mismatch) && pattern.test(JSON.stringify(mismatch.step));

/** Narrows `covers` to the mismatches in which an answer has this error, anywhere. */
export const besideError =
  (side: "original" | "quire", name: Code, covers: Covers): Covers =>
  (mismatch) =>
    covers(mismatch) && JSON.stringify(mismatch.answers[side]).includes(`rrorCode":${ErrorCode[name]},`);

export const isPositive = (value: unknown): boolean => typeof value === "number" && value > 0;
export const isEmpty = (value: unknown): boolean => Array.isArray(value) && value.length === 0;
