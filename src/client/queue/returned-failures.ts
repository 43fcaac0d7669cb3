/** Finds the failures that a handler returns instead of throwing them. */
import { types } from "node:util";
import { QuireError } from "../../base/errors.ts";
import type { Logger } from "../../base/ports.ts";
import { warnVisibly } from "../shared/warn-visibly.ts";
import { errorText } from "./error-text.ts";

interface Failure {
  readonly reason: unknown;
}

/** In Jest, the errors of Node's own modules are no instances of `Error`. */
const isError = (value: unknown): value is Error => value instanceof Error || Error.isError(value);

/** Whether a value has exactly the shape of an element of `Promise.allSettled`. */
export function isSettlement(value: unknown): value is PromiseSettledResult<unknown> {
  if (typeof value !== "object" || value === null || !("status" in value)) return false;
  return (
    ((value.status === "fulfilled" && "value" in value) || (value.status === "rejected" && "reason" in value)) &&
    Object.keys(value).length === 2
  );
}

/**
 * Returns the failure in an element of a returned array. Unless the whole array `isSettled`, a rejection without an
 * error is the program's own data.
 */
export function failureIn(element: unknown, isSettled: boolean): Failure | undefined {
  if (isError(element)) return { reason: element };
  // A nested array is the program's own data, unless `Promise.allSettled` has made it.
  if (Array.isArray(element)) return element.every(isSettlement) ? firstFailureIn(element) : undefined;
  if (!isSettlement(element)) return undefined;
  if (element.status === "fulfilled") return failureIn(element.value, false);
  return isSettled || isError(element.reason) ? element : undefined;
}

export function firstFailureIn(elements: readonly unknown[]): Failure | undefined {
  const isSettled = elements.every(isSettlement);
  for (const element of elements) {
    const failure = failureIn(element, isSettled);
    if (failure !== undefined) return failure;
  }
  return undefined;
}

/** Is called with a returned value that counts as a success. */
export type CheckReturned = (returned: unknown) => void;

/**
 * Warns once if a value suggests failed or unfinished work. Programs may rely on such a job being done, and a retry
 * would repeat its effects.
 */
export function warnOnceOfReturned(logger: Logger, group: string): CheckReturned {
  let hasWarned = false;
  return (returned) => {
    const doubt = hasWarned || typeof returned !== "object" ? undefined : doubtAbout(returned);
    if (doubt === undefined) return;
    hasWarned = true;
    warnVisibly(
      logger,
      { group, error: new QuireError("JOB_FAILED", doubt) },
      "a job counts as done because its handler has returned",
    );
  };
}

function doubtAbout(returned: unknown): string | undefined {
  // Most results are plain objects, and each of the following tests is a call into Node.
  if (returned === null || Object.getPrototypeOf(returned) === Object.prototype) return undefined;
  if (types.isGeneratorObject(returned))
    return "the result is a generator, which nothing runs; iterate it in the handler";
  const elements: readonly unknown[] = Array.isArray(returned) ? returned : [returned];
  if (elements.some(types.isPromise))
    return "the result is an array of promises, which nothing awaits; wrap it in Promise.all";
  const failure = Array.isArray(returned) || isError(returned) ? firstFailureIn(elements) : undefined;
  return failure && `the result has a failure (${errorText(failure.reason)}); throw it to retry the job`;
}
