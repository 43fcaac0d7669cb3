import { QuireError } from "../../base/errors.ts";

/**
 * What `JSON.stringify` reports in V8, and the problem with its remedy. The depth that it manages depends on the stack,
 * so Quire has no number of its own.
 */
const PROBLEMS: readonly (readonly [message: RegExp, problem: string])[] = [
  [/^Maximum call stack size/, "is nested too deeply for JSON, whose limit is a few thousand levels; flatten it"],
  [/^Converting circular structure/, "contains itself, which JSON cannot express; remove the circular reference"],
  [/^Invalid string length/, "is too large for JSON, whose limit is about 500 MB; split it"],
];

/**
 * Like `JSON.stringify`. An error of the value's own `toJSON` or getter is thrown unchanged.
 *
 * @param field names the value in errors
 * @throws QuireError INVALID_FIELD
 * @internal
 */
export function jsonText(field: string, value: unknown): string | undefined {
  try {
    return JSON.stringify(value);
  } catch (thrown) {
    // Not `instanceof Error`, which fails in the sandbox of Jest.
    const description = PROBLEMS.find(([message]) => message.test(String((thrown as Error | undefined)?.message)))?.[1];
    if (description === undefined) throw thrown;
    throw new QuireError("INVALID_FIELD", `the ${field} ${description}`, {
      fields: [{ field, description }],
      cause: thrown,
    });
  }
}
