import type { CallContext } from "../../../../base/call-context.ts";
import { runSliced } from "../../../../base/scheduler/sliced.ts";
import { definitionsJson, lastingObjects } from "../../model/definitions-json.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { describeQueues } from "./describe-queues.ts";
import { listObjects } from "./list-objects.ts";

/**
 * Returns the stored objects that the caller may describe, in RabbitMQ's format. Users are left out.
 *
 * @throws QuireError VHOST_NOT_FOUND, NOT_READY
 */
export async function exportDefinitions(
  routing: AmqpRouting,
  vhost: string | undefined,
  context: CallContext,
): Promise<Record<string, unknown>> {
  await routing.amqp.topology.catchUp(context);
  // The lists begin together, so that they show one version of the objects.
  const [vhosts, policy, exchange, binding, queue] = await Promise.all([
    listObjects(routing, "vhost", vhost, context),
    listObjects(routing, "policy", vhost, context),
    listObjects(routing, "exchange", vhost, context),
    listObjects(routing, "binding", vhost, context),
    describeQueues(routing, undefined, { vhost }, context),
  ]);
  const lane = routing.scheduler.of(context);
  const lasting = await runSliced(lane, lastingObjects({ vhost: vhosts, policy, exchange, binding, queue }));
  return await runSliced(lane, definitionsJson(lasting, vhost));
}
