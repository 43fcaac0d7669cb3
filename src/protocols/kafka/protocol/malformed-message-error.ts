import { QuireError } from "../../../base/errors.ts";

/**
 * The bytes are not a message of Kafka's protocol, or the message exceeds a limit of the reader. No later message on
 * the connection can be trusted.
 */
export class MalformedMessageError extends QuireError {
  override name = "MalformedMessageError";

  constructor(problem: string) {
    super("INVALID_FIELD", `malformed Kafka message: ${problem}`);
  }
}
