import { inspect } from "node:util";
import { queueLimits } from "../../base/limits.ts";
import { resultLimits } from "../../base/queues/job-results.ts";

/** Causes can form a cycle. */
const CAUSES_MAX = 3;

/** Describes what a handler has thrown, for operators. Never throws, because no thrown value may end the worker. */
export function errorText(thrown: unknown): string {
  try {
    return withCauses(thrown, CAUSES_MAX);
  } catch {
    return "the handler threw a value that is not an error";
  }
}

/**
 * Node's network errors need their causes: `fetch` says only "fetch failed", and a refused connection can be an
 * `AggregateError` without a message.
 */
function withCauses(thrown: unknown, causesLeft: number): string {
  if (typeof thrown !== "object" || thrown === null) return String(thrown);
  const {
    name,
    message,
    cause = thrown instanceof AggregateError ? thrown.errors[0] : undefined,
  } = thrown as Partial<Error>;
  if (typeof message !== "string") return inspect(thrown, { breakLength: Number.POSITIVE_INFINITY });
  const text = message || (name ?? "Error");
  const causeText = cause === undefined || causesLeft === 0 ? "" : withCauses(cause, causesLeft - 1);
  return text.includes(causeText) ? text : `${text}: ${causeText}`;
}

/** Returns the stack traces of an error and its causes, or "". Never throws. */
export function stackText(thrown: unknown): string {
  const stacks: string[] = [];
  try {
    for (
      let error = thrown as Error | undefined;
      typeof error?.stack === "string" && stacks.length <= CAUSES_MAX;
      error = error.cause as Error | undefined
    ) {
      // A long message would leave no room for the frames.
      const frames = Math.max(0, error.stack.indexOf("\n    at "));
      stacks.push(error.stack.slice(0, Math.min(frames, queueLimits.errorLength)) + error.stack.slice(frames));
    }
  } catch {
    // A getter has thrown. The traces before it are still useful.
  }
  return stacks.join("\nCaused by: ").slice(0, resultLimits.stackLength);
}
