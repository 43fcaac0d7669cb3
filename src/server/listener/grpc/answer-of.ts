import { InvariantError } from "../../../base/assert.ts";
import { type QuireError, toQuireError } from "../../../base/errors.ts";
import type { Clock, Logger } from "../../../base/ports.ts";

export interface CallEdge {
  readonly clock: Clock;
  readonly logger: Logger;
  /** For a protocol that reports errors in its responses. Returns the last response of a call that fails. */
  readonly refusalOf?: (error: QuireError) => object;
}

/**
 * Converts any thrown value to the error that the client receives. A broken invariant is also thrown outside of the
 * call, which stops the process.
 */
export function answerOf(thrown: unknown, { clock, logger }: CallEdge): QuireError {
  const error = toQuireError(thrown);
  const broken = thrown instanceof InvariantError ? thrown : error.cause;
  if (broken instanceof InvariantError) {
    clock.soon(() => {
      throw broken;
    });
  }
  if (error.reason === "INTERNAL") logger.error({ error: error.cause ?? error }, "unexpected failure of a request");
  return error;
}
