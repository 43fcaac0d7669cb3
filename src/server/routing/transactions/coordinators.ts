import type { CallContext } from "../../../base/call-context.ts";
import { COORDINATOR_TOPIC } from "../../../base/topics/coordinator-topic.ts";
import type { Routing } from "../routing.ts";

/**
 * Creates the topic of the coordinators when a cluster has its first transaction.
 *
 * @throws QuireError NOT_READY, and the errors of creating a topic
 */
export async function ensureCoordinators(routing: Routing, context: CallContext): Promise<void> {
  if (routing.view.topic(COORDINATOR_TOPIC) !== undefined) return;
  await routing.transactionCalls.ensureCoordinators(context);
}
