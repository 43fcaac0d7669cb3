/** Answers the requests of related partitions about an ordered group or a served queue. */
import { QuireError } from "../../../../base/errors.ts";
import type { Dispatcher } from "../dispatch/dispatcher.ts";
import type { QueuePartition } from "../leader/queue-partition.ts";
import type { FencedOrder } from "./fenced-order.ts";
import type { DueJobs, DueJobsRequest, HasPassedRequest, HeldKeysAnswer, HeldKeysRequest } from "./order-port.ts";

export async function answerHeldKeys(led: QueuePartition, request: HeldKeysRequest): Promise<HeldKeysAnswer> {
  // A replaced leader does not know which keys its successor has taken.
  await led.replica.readIndex();
  return await orderOf(led, request.group).answer(request);
}

export async function answerHasPassed(led: QueuePartition, { group, ancestor }: HasPassedRequest): Promise<boolean> {
  await led.replica.readIndex();
  return orderOf(led, group).hasPassed(ancestor);
}

export async function answerDueJobs(led: QueuePartition, { group, fence }: DueJobsRequest): Promise<DueJobs> {
  // A replaced leader does not know which jobs have returned.
  await led.replica.readIndex();
  const { state, leases, counter, consumers } = dispatcherOf(led, group) ?? refuseEarly(led);
  const undue = await counter.countUndue(fence);
  const running = state.leased.count(0, fence) + leases.granting.count(0, fence);
  const waiting = Math.max(0, state.countUnfinished(0, fence) - running - undue);
  return { waiting, running, isSerial: consumers?.isSerial === true };
}

const dispatcherOf = ({ dispatchers, isLed }: QueuePartition, group: number): Dispatcher | undefined =>
  isLed ? dispatchers.get(group) : undefined;

const orderOf = (led: QueuePartition, group: number): FencedOrder =>
  dispatcherOf(led, group)?.order ?? refuseEarly(led);

function refuseEarly({ topic, partition }: QueuePartition): never {
  throw new QuireError(
    "NOT_READY",
    `the queue group is just beginning in ${topic}/${partition}; try again in a moment`,
    {
      details: { topic, partition },
      retryAfterMs: 20,
    },
  );
}
