/**
 * Calls that pass the checks of `routing/streams`, which concern topics and groups. AMQP's permissions concern
 * exchanges and queues, and are checked earlier.
 */
import { implied, type Permission } from "../../../base/access/access.ts";
import { hasDenials } from "../../../base/access/check-permissions.ts";
import type { CallQuota, SessionCall } from "../../../server/security/session-call.ts";

/**
 * All queues with a topic of their own share the name of their group, so a rule for the group says nothing about one
 * queue.
 */
const lifted = (needed: readonly Permission[]): Permission[] =>
  needed.filter(({ resource }) => resource === "topic").map(implied);

/**
 * Returns the call with which a client uses the topic and the group of a queue. Quotas and denials of the topic still
 * apply, and all rules of an adopted one.
 *
 * @param quota replaces that of the call
 */
export function topicCall(
  call: SessionCall,
  { ownsTopic }: { readonly ownsTopic: boolean },
  quota: CallQuota = call,
): SessionCall {
  if (!ownsTopic) return quota === call ? call : { ...call, ...quota };
  const { permissions } = call;
  // Each batch of messages needs such a call, and spreads would take far longer than this list.
  return {
    caller: call.caller,
    subscriptions: call.subscriptions,
    lane: call.lane,
    forwarded: call.forwarded,
    signal: call.signal,
    remainingMs: call.remainingMs,
    auditChange: call.auditChange,
    isLimited: quota.isLimited,
    perSecond: quota.perSecond,
    turn: quota.turn,
    charge: quota.charge,
    outflow: quota.outflow,
    may: async (operation, resource, name) =>
      permissions?.refusal(lifted([{ operation, resource, name }])) === undefined,
    require: (needed) => (hasDenials(permissions) ? call.require(lifted(needed)) : undefined),
    whenWithdrawn: (needed, withdrawn) => call.whenWithdrawn(lifted(needed), withdrawn),
  };
}
