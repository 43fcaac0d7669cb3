/** Answers the requests of related partitions about an ordered group. */
import { QuireError } from "../../../../base/errors.js";
import type { QueuePartition } from "../leader/queue-partition.js";
import type { FencedOrder } from "./fenced-order.js";
import type { HasPassedRequest, HeldKeysAnswer, HeldKeysRequest } from "./order-port.js";

export async function answerHeldKeys(led: QueuePartition, request: HeldKeysRequest): Promise<HeldKeysAnswer> {
  // A replaced leader does not know which keys its successor has taken.
  await led.replica.readIndex();
  return await orderOf(led, request.group).answer(request);
}

export async function answerHasPassed(led: QueuePartition, { group, ancestor }: HasPassedRequest): Promise<boolean> {
  await led.replica.readIndex();
  return orderOf(led, group).hasPassed(ancestor);
}

function orderOf({ dispatchers, isLed, topic, partition }: QueuePartition, group: number): FencedOrder {
  const order = isLed ? dispatchers.get(group)?.order : undefined;
  if (order !== undefined) return order;
  throw new QuireError(
    "NOT_READY",
    `the queue group is just beginning in ${topic}/${partition}; try again in a moment`,
    {
      details: { topic, partition },
      retryAfterMs: 20,
    },
  );
}
