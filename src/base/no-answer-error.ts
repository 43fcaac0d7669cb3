import { QuireError } from "./errors.ts";

/**
 * The error of a request that another broker did not answer. `cause` is the original failure, whose reason and message
 * this error repeats.
 */
export class NoAnswerError extends QuireError {
  /**
   * False only if the request certainly did not reach the broker. If true, the broker may have carried out the request.
   */
  readonly wasSent: boolean;

  constructor(failure: QuireError, wasSent: boolean) {
    const { reason, message, details, fields, retryAfterMs } = failure;
    super(reason, message, { details, fields, cause: failure, ...(retryAfterMs !== undefined && { retryAfterMs }) });
    this.wasSent = wasSent;
  }
}
