import type { CallContext } from "../base/call-context.ts";
import { limits } from "../base/limits.ts";
import type { ProducerInfo } from "../core/cluster/view.ts";
import type { ProducerIds } from "../server/routing/producer-ids.ts";
import type { ProducerIdRate } from "../server/security/quotas/producer-id-rate.ts";
import type { InitProducerRequest } from "../wire/generated/messages.ts";
import { integerOr, producerName, refuseField } from "./validate.ts";

/**
 * A named producer counts as this many ids, because each instance needs an entry in the log of the cluster metadata.
 */
const NAMED_COST = 20;

/**
 * Returns an id and epochs for an idempotent producer. The id comes from this broker's block of ids, and belongs to the
 * caller. The controller provides it instead if the producer has a name, or if another broker asks for its next block.
 */
export async function initProducer(
  ids: ProducerIds,
  rate: ProducerIdRate,
  request: InitProducerRequest,
  context: CallContext,
): Promise<ProducerInfo> {
  const count = integerOr(request.count, "count", 1, limits.producerIdsAtOnce, 1);
  if (request.name === "") {
    await rate.take(context, count);
    return await (context.forwarded ? ids.reserve(count, context) : ids.take(context.caller.principal, count));
  }
  if (count > 1)
    refuseField(
      "count",
      `is ${count} for a producer with a name`,
      "a named producer has only one id; do not set count",
    );
  const name = producerName(request.name, "name");
  await rate.take(context, NAMED_COST);
  return await ids.initNamed(name, context);
}
