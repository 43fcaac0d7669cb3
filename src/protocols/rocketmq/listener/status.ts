/** RocketMQ reports an error as a `Status` in the response, not as a gRPC status. */
import { type GrpcStatusName, QuireError, type Reason, toQuireError } from "../../../base/errors.ts";
import { Code, type Status } from "./messages.ts";

export { Code };

export const OK: Status = { code: Code.OK, message: "OK" };

/** A refusal with a code of the protocol's own. The metrics of all protocols count it as INVALID_FIELD. */
export class Refusal extends QuireError {
  readonly code: Code;

  constructor(code: Code, message: string) {
    super("INVALID_FIELD", message);
    this.code = code;
  }
}

const BY_REASON: Partial<Record<Reason, Code>> = {
  TOPIC_NOT_FOUND: Code.TOPIC_NOT_FOUND,
  GROUP_NOT_FOUND: Code.CONSUMER_GROUP_NOT_FOUND,
  GROUP_KIND_MISMATCH: Code.ILLEGAL_CONSUMER_GROUP,
  // After any other code, a push consumer repeats its acknowledgement without end.
  LEASE_LOST: Code.INVALID_RECEIPT_HANDLE,
  JOB_CANCELLED: Code.INVALID_RECEIPT_HANDLE,
  RECORD_TOO_LARGE: Code.MESSAGE_BODY_TOO_LARGE,
  BATCH_TOO_LARGE: Code.PAYLOAD_TOO_LARGE,
  WRITE_OUTCOME_UNKNOWN: Code.MASTER_PERSISTENCE_TIMEOUT,
  FEATURE_LEVEL_UNSUPPORTED: Code.UNSUPPORTED,
};

const BY_STATUS: Partial<Record<GrpcStatusName, Code>> = {
  UNAUTHENTICATED: Code.UNAUTHORIZED,
  PERMISSION_DENIED: Code.FORBIDDEN,
  NOT_FOUND: Code.NOT_FOUND,
  // Producers back off after this code. After any other, they retry at once.
  RESOURCE_EXHAUSTED: Code.TOO_MANY_REQUESTS,
  DEADLINE_EXCEEDED: Code.PROXY_TIMEOUT,
  CANCELLED: Code.HA_NOT_AVAILABLE,
  UNIMPLEMENTED: Code.UNSUPPORTED,
  INTERNAL: Code.INTERNAL_SERVER_ERROR,
  DATA_LOSS: Code.INTERNAL_SERVER_ERROR,
};

/** Avoids PRECONDITION_FAILED and REQUEST_TIMEOUT, which the official clients report as unsupported. */
export function statusOf(thrown: unknown): Status {
  if (thrown instanceof Refusal) return { code: thrown.code, message: thrown.message };
  const { reason, status, retry, message } = toQuireError(thrown);
  return {
    code: BY_REASON[reason] ?? BY_STATUS[status] ?? (retry === "never" ? Code.BAD_REQUEST : Code.HA_NOT_AVAILABLE),
    message,
  };
}
