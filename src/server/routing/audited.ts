import { toQuireError } from "../../base/errors.ts";
import type { SessionCall } from "../security/session-call.ts";

/** Runs a change, and records it with its outcome. @param object undefined for a request that only validates */
export async function audited<T>(
  call: Pick<SessionCall, "auditChange">,
  object: object | undefined,
  change: () => Promise<T>,
): Promise<T> {
  let outcome = "OK";
  try {
    return await change();
  } catch (thrown) {
    outcome = toQuireError(thrown).reason;
    throw thrown;
  } finally {
    if (object !== undefined) call.auditChange(object, outcome);
  }
}
