/** What the rows of both protocols share. */
import type { Difference } from "../../support/finder/difference.ts";
import type { Mismatch } from "../../support/finder/mismatch.ts";
import type { Facts, Step } from "./step.ts";

export type Row = Difference<Step>;
export type Found = Mismatch<Step>;

/** Returns the part of an answer at a path such as `fields.offset`. */
export const at = (value: unknown, path: string): unknown =>
  path.split(".").reduce((part, name) => Reflect.get(Object(part), name), value);

export const are = (found: Found, original: unknown, quire: unknown): boolean =>
  found.original === original && found.quire === quire;

/** Whether the mismatch is in this field, of the answer itself or of one of its parts. */
export const endsWith = ({ field }: Found, end: string): boolean => field === end || field.endsWith(`.${end}`);

export const factsOf = ({ answers }: Found): Partial<Facts> =>
  at(answers.original, "facts") ?? at(answers.original, "committed.facts") ?? {};

/** Returns the name of the property of a `messages` or `received` list that the mismatch is in. */
export const propertyOf = ({ field }: Found, list = "(?:messages|received)"): string | undefined =>
  new RegExp(`(?:^|\\.)${list}\\.properties\\.(.+)$`).exec(field)?.[1];

/** Returns the message that the mismatch is in. */
export function messageOf({ path, answers }: Found, side: "original" | "quire"): unknown {
  return at(answers[side], /^(?:.*\.)?(?:messages|received)\.\d+/.exec(path)?.[0] ?? "none");
}

export const lacks = (found: Found, ...names: readonly string[]): boolean =>
  found.quire === undefined && names.includes(propertyOf(found) ?? "");

export const adds = (found: Found, ...names: readonly string[]): boolean =>
  found.original === undefined && names.includes(propertyOf(found) ?? "");
