/** The errors of administrative requests, and their form in a response. */
import type { Resource } from "../../../../base/access/access.ts";
import { QuireError, type Reason } from "../../../../base/errors.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import { toErrorCode } from "../server/to-error-code.ts";

type CodeName = keyof typeof ErrorCode;

/** An error for which Kafka has a more exact code than its reason gives. */
class Refusal extends QuireError {
  readonly errorCode: number;

  constructor(code: CodeName, message: string, reason: Reason) {
    super(reason, message);
    this.errorCode = ErrorCode[code];
  }
}

/** @param reason what the audit log shows as the outcome */
export function refuse(code: CodeName, message: string, reason: Reason = "INVALID_FIELD"): never {
  throw new Refusal(code, message, reason);
}

/** The fields with which a response reports on one item. */
export interface Outcome {
  readonly errorCode: number;
  readonly errorMessage: string | null;
}

export const SUCCESS: Outcome = { errorCode: ErrorCode.NONE, errorMessage: null };

/**
 * @param answerer `cluster` if the controller decides, `topic` if the leader of a partition does
 * @throws as `toErrorCode`
 */
export function outcomeOf(thrown: unknown, answerer: Resource = "cluster"): Outcome {
  const errorCode = thrown instanceof Refusal ? thrown.errorCode : toErrorCode(thrown, answerer);
  return { errorCode, errorMessage: (thrown as QuireError).message };
}

/** Quotes a text of a request for a message or the audit log. The text may have 32 KiB. */
export const shown = (text: string): string => JSON.stringify(shortened(text));

export const shortened = (text: string): string => text.slice(0, 300);
