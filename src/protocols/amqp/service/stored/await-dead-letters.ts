import { type CallContext, countdown } from "../../../../base/call-context.js";
import { QuireError, toRefusal } from "../../../../base/errors.js";
import { features, supports } from "../../../../base/feature-level.js";
import { delay } from "../../../../base/waiting.js";
import { amqpLimits } from "../../model/amqp-limits.js";
import { describeObject } from "../../model/amqp-refusals.js";
import { isGone, type QueueLeaders } from "./queue-leaders.js";

const LOOK_MS = 25;

/** Implements `AmqpQueue.awaitDeadLetters`. It does not wait for the letters of later messages. */
export async function awaitDeadLetters(queue: QueueLeaders, context: CallContext): Promise<boolean> {
  if (queue.info.rules.deadLetterExchange === undefined || !supports(queue.routing.view, features.amqpDurability))
    return true;
  return (await Promise.all(queue.partitions.map((partition) => awaitPartition(queue, partition, context)))).every(
    (haveLeft) => haveLeft,
  );
}

async function awaitPartition(
  queue: QueueLeaders,
  partition: number,
  { signal, remainingMs }: CallContext,
): Promise<boolean> {
  const { clock } = queue.routing;
  let last: { readonly end: number; readonly count: number } | undefined;
  for (let patienceMs = countdown(clock, amqpLimits.stalledLettersMs); patienceMs() > 0; await delay(clock, LOOK_MS)) {
    const owed = await queue
      .ask(partition, { kind: "owed-letters", end: last?.end }, signal, patienceMs())
      .catch(toRefusal);
    signal.throwIfAborted();
    if (owed instanceof QuireError) return isGone(owed);
    if (owed.count === 0) return true;
    if (remainingMs() <= LOOK_MS)
      throw new QuireError(
        "NOT_READY",
        `${describeObject("queue", queue.info)} is still sending ${owed.count} dead letters; try again`,
      );
    if (owed.count < (last?.count ?? 0)) patienceMs = countdown(clock, amqpLimits.stalledLettersMs);
    last = owed;
  }
  return false;
}
