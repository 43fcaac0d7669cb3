/** Calls that pass the checks of `routing/streams`, which concern topics and groups. AMQP's permissions concern exchanges and queues, and are checked earlier. */
import { ownCall } from "../../base/call-context.js";
import { NO_QUOTA } from "../../security/quotas/call-quota.js";
import type { CallAccess, SessionCall } from "../../security/session-call.js";

const ALL_ALLOWED: CallAccess = { may: () => Promise.resolve(true), require: () => undefined, whenWithdrawn: () => () => {} };

/** A call of the broker itself, without a deadline. Writes with the same signal keep their order. */
export const ownSessionCall = (signal?: AbortSignal): SessionCall => ({
  ...ownCall(() => Number.POSITIVE_INFINITY, signal),
  ...ALL_ALLOWED,
  ...NO_QUOTA,
  auditChange() {},
});

/** Returns the call with which a client uses the topic and the group of a queue. Quotas still apply, and so do the rules of an adopted topic. */
export function topicCall(call: SessionCall, { ownsTopic }: { readonly ownsTopic: boolean }): SessionCall {
  if (!ownsTopic) return call;
  const { permissions: _checkedEarlier, ...rest } = call;
  return { ...rest, ...ALL_ALLOWED };
}
