import { ownCall } from "../../../base/call-context.ts";
import { NO_QUOTA } from "../../security/quotas/call-quota.ts";
import type { CallAccess, SessionCall } from "../../security/session-call.ts";

const ALL_ALLOWED: CallAccess = {
  may: () => Promise.resolve(true),
  require: () => undefined,
  whenWithdrawn: () => () => {},
};

/** A call of the broker itself, without a deadline. Writes with the same signal keep their order. */
export const ownSessionCall = (signal?: AbortSignal): SessionCall => ({
  ...ownCall(() => Number.POSITIVE_INFINITY, signal),
  ...ALL_ALLOWED,
  ...NO_QUOTA,
  auditChange() {},
});
