import { QuireError } from "../../base/errors.ts";

/**
 * Rethrows the error of a change that each partition makes separately, and says that the change may be made in part.
 */
export function mayBePartial(thrown: unknown): never {
  if (
    !(thrown instanceof QuireError) ||
    !["UNAVAILABLE", "DEADLINE_EXCEEDED", "RESOURCE_EXHAUSTED"].includes(thrown.status)
  )
    throw thrown;
  const { reason, message, details } = thrown;
  throw new QuireError(
    reason,
    `${message}\nsome of the jobs may be changed already; quire queue describe shows what is left`,
    { details, cause: thrown },
  );
}
