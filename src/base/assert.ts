/**
 * The error for a broken invariant, which is a bug in Quire and never a mistake of the user. A broker stops after this
 * error, because its state may be wrong.
 */
export class InvariantError extends Error {
  override name = "InvariantError";
}

/**
 * Throws an `InvariantError` with `message` if `condition` is false. If `message` is a function, it is called only on
 * failure.
 */
export function assert(condition: boolean, message: string | (() => string)): asserts condition {
  if (!condition) throw new InvariantError(typeof message === "string" ? message : message());
}

/**
 * Throws an `InvariantError`. Call it after the last case of a `switch` over a union type: the code then compiles only
 * if every variant has a case.
 */
export function unreachable(value: never): never {
  throw new InvariantError(`unhandled variant: ${JSON.stringify(value)}`);
}

/** Asserts that `value` is a safe integer, and returns it. Other 64-bit integers may lose digits as a `number`. */
export function assertSafeInteger(value: number, what: string): number {
  if (!Number.isSafeInteger(value)) throw new InvariantError(`${what} is ${value}, which a number cannot hold exactly`);
  return value;
}
