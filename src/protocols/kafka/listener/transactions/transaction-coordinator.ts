import { partitionOfKey } from "../../../../base/algorithms/murmur2.ts";
import type { CallContext } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import { transactionLimits } from "../../../../base/limits.ts";
import { COORDINATOR_PARTITIONS, COORDINATOR_TOPIC } from "../../../../base/topics/coordinator-topic.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import { ensureCoordinators } from "../../../../server/routing/transactions/coordinators.ts";

/**
 * Returns the partition whose leader coordinates a transactional id. Creates the coordinators at their first use.
 *
 * @throws QuireError INVALID_NAME, and as `ensureCoordinators`
 */
export async function transactionCoordinatorOf(
  routing: Routing,
  transactionalId: string,
  context: CallContext,
): Promise<TopicPartition> {
  const key = Buffer.from(transactionalId);
  const limit = transactionLimits.transactionalIdBytes;
  if (key.length === 0 || key.length > limit)
    throw new QuireError("INVALID_NAME", `the transactional id has ${key.length} bytes; it must have 1 to ${limit}`);
  await ensureCoordinators(routing, context);
  return { topic: COORDINATOR_TOPIC, partition: partitionOfKey(key, COORDINATOR_PARTITIONS) };
}
