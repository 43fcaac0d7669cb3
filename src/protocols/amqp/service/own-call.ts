/**
 * Calls that pass the checks of `routing/streams`, which concern topics and groups. AMQP's permissions concern
 * exchanges and queues, and are checked earlier.
 */
import { implied, type Permission } from "../../../base/access/access.js";
import { hasDenials } from "../../../base/access/check-permissions.js";
import type { SessionCall } from "../../../server/security/session-call.js";

/**
 * All queues with a topic of their own share the name of their group, so a rule for the group says nothing about one
 * queue.
 */
const lifted = (needed: readonly Permission[]): Permission[] =>
  needed.filter(({ resource }) => resource === "topic").map(implied);

/**
 * Returns the call with which a client uses the topic and the group of a queue. Quotas and denials of the topic still
 * apply, and all rules of an adopted one.
 */
export function topicCall(call: SessionCall, { ownsTopic }: { readonly ownsTopic: boolean }): SessionCall {
  if (!ownsTopic) return call;
  const { permissions, ...rest } = call;
  return {
    ...rest,
    may: async (operation, resource, name) =>
      permissions?.refusal(lifted([{ operation, resource, name }])) === undefined,
    require: (needed) => (hasDenials(permissions) ? rest.require(lifted(needed)) : undefined),
    whenWithdrawn: (needed, withdrawn) => rest.whenWithdrawn(lifted(needed), withdrawn),
  };
}
