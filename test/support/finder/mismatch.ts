/** Compares two answers field by field. */
import { isDeepStrictEqual } from "node:util";

export interface Pair<T> {
  readonly original: T;
  readonly quire: T;
}

/** One field in which the brokers' answers to a step differ. */
export interface Mismatch<Step> extends Pair<unknown> {
  readonly step: Step;
  /** The way to the field, such as `topics.0.errorCode`. */
  readonly path: string;
  /** The path without the positions in lists, such as `topics.errorCode`. */
  readonly field: string;
  /** The objects or lists that contain the field. */
  readonly parents: Pair<unknown>;
  readonly answers: Pair<unknown>;
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;

/** Lists of different lengths are one mismatch, because their items cannot be paired. */
function keysOf({ original, quire }: Pair<unknown>): string[] | undefined {
  if (isRecord(original) && isRecord(quire)) return Object.keys({ ...original, ...quire });
  const arePaired = Array.isArray(original) && Array.isArray(quire) && original.length === quire.length;
  return arePaired ? Object.keys(original) : undefined;
}

export function mismatchesOf<Step>(step: Step, answers: Pair<unknown>): Mismatch<Step>[] {
  const below = (values: Pair<unknown>, parents: Pair<unknown>, way: string[], names: string[]): Mismatch<Step>[] => {
    if (isDeepStrictEqual(values.original, values.quire)) return [];
    const keys = keysOf(values);
    if (keys === undefined) return [{ ...values, step, path: way.join("."), field: names.join("."), parents, answers }];
    return keys.flatMap((key) => {
      const parts = {
        original: Reflect.get(Object(values.original), key),
        quire: Reflect.get(Object(values.quire), key),
      };
      return below(parts, values, [...way, key], Array.isArray(values.original) ? names : [...names, key]);
    });
  };
  return below(answers, answers, [], []);
}
