/** Turns errors into answers. Each code is chosen for what clients do after it. */
import { type GrpcStatusName, QuireError, type Reason, toQuireError } from "../../../../base/errors.ts";
import { ResponseCode } from "./command.ts";

/** A refusal with a code of the protocol's own. The metrics of all protocols count it as INVALID_FIELD. */
export class RemotingRefusal extends QuireError {
  readonly code: ResponseCode;

  constructor(code: ResponseCode, message: string) {
    super("INVALID_FIELD", message);
    this.code = code;
  }
}

/** A refusal that no repetition of the request changes. It is answered even if other failures are not. */
export class FinalRefusal extends RemotingRefusal {}

const BY_REASON: Partial<Record<Reason, ResponseCode>> = {
  TOPIC_NOT_FOUND: ResponseCode.TOPIC_NOT_EXIST,
  GROUP_NOT_FOUND: ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST,
  RECORD_TOO_LARGE: ResponseCode.MESSAGE_ILLEGAL,
  BATCH_TOO_LARGE: ResponseCode.MESSAGE_ILLEGAL,
  FEATURE_LEVEL_UNSUPPORTED: ResponseCode.VERSION_NOT_SUPPORTED,
};

const BY_STATUS: Partial<Record<GrpcStatusName, ResponseCode>> = {
  UNAUTHENTICATED: ResponseCode.NO_PERMISSION,
  PERMISSION_DENIED: ResponseCode.NO_PERMISSION,
  // RocketMQ's own answer to overload, after which applications pause. Consumers repeat a pull after FLOW_CONTROL
  // within 20 ms.
  RESOURCE_EXHAUSTED: ResponseCode.SYSTEM_BUSY,
  CANCELLED: ResponseCode.SERVICE_NOT_AVAILABLE,
  INTERNAL: ResponseCode.SYSTEM_ERROR,
  DATA_LOSS: ResponseCode.SYSTEM_ERROR,
};

/**
 * Producers of all releases repeat a synchronous send after SERVICE_NOT_AVAILABLE, and give up after
 * INVALID_PARAMETER. An unknown outcome never gets FLUSH_DISK_TIMEOUT or FLUSH_SLAVE_TIMEOUT: `send` returns normally
 * after these, and few programs read its status.
 */
export function refusalOf(thrown: unknown): { readonly code: ResponseCode; readonly remark: string } {
  if (thrown instanceof RemotingRefusal) return { code: thrown.code, remark: thrown.message };
  const { reason, status, retry, message } = toQuireError(thrown);
  const byRetry = retry === "never" ? ResponseCode.INVALID_PARAMETER : ResponseCode.SERVICE_NOT_AVAILABLE;
  return { code: BY_REASON[reason] ?? BY_STATUS[status] ?? byRetry, remark: message };
}
