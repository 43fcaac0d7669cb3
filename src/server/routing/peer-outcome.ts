/** An answer or a refusal, as JSON between brokers. */
import { QuireError, type QuireErrorOptions, type Reason, toRefusal } from "../../base/errors.ts";

export type Outcome =
  | { readonly answer: unknown }
  | {
      readonly error: { readonly reason: Reason; readonly message: string } & Pick<
        QuireErrorOptions,
        "details" | "retryAfterMs"
      >;
    };

export function toOutcome(thrown: unknown): Outcome {
  const { reason, message, details, retryAfterMs } = toRefusal(thrown);
  return { error: { reason, message, details, ...(retryAfterMs !== undefined && { retryAfterMs }) } };
}

export const fromOutcome = (outcome: Outcome): unknown =>
  "error" in outcome ? new QuireError(outcome.error.reason, outcome.error.message, outcome.error) : outcome.answer;
