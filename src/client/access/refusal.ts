/** Tells the security errors that end an operation from those that the client overcomes by itself. */
import { QuireError, type Retry } from "../../base/errors.ts";

/**
 * A security error after which a retry can succeed: with a new secret, or at another broker. It keeps its reason, for
 * the case that the time runs out.
 */
export class PassingError extends QuireError {
  constructor({ reason, message, details, cause }: QuireError) {
    super(reason, message, { details, cause });
  }

  override get retry(): Retry {
    return "refresh";
  }
}

/** Whether the cluster does not let this client do something, and no retry helps. */
export const isRefusal = (error: QuireError): boolean =>
  error.retry === "never" && (error.status === "UNAUTHENTICATED" || error.status === "PERMISSION_DENIED");

export const isTlsFailure = (thrown: unknown): boolean =>
  thrown instanceof QuireError && thrown.reason === "TLS_FAILED";

/** Whether no connection to a broker was made, or it was lost. Another broker can be tried without a pause. */
export const isUnreachable = ({ reason }: QuireError): boolean =>
  reason === "BROKER_UNREACHABLE" || reason === "TLS_FAILED";
