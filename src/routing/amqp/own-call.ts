/** Calls that pass the checks of `routing/streams`, which concern topics and groups. AMQP's permissions concern exchanges and queues, and are checked earlier. */
import type { SessionCall } from "../../security/session-call.js";
import { ALL_ALLOWED } from "../streams/own-session-call.js";

/** Returns the call with which a client uses the topic and the group of a queue. Quotas still apply, and so do the rules of an adopted topic. */
export function topicCall(call: SessionCall, { ownsTopic }: { readonly ownsTopic: boolean }): SessionCall {
  if (!ownsTopic) return call;
  const { permissions: _checkedEarlier, ...rest } = call;
  return { ...rest, ...ALL_ALLOWED };
}
