import { KIB } from "../../../base/limits.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import type { SessionCall } from "../../../server/security/session-call.ts";
import { amqpLimits } from "../model/amqp-limits.ts";
import type { Published, Refusals } from "./amqp-queue.ts";
import type { Target } from "./crossing/subscribers-target.ts";

interface Publishing {
  readonly call: SessionCall;
  readonly lane: Pick<Lane, "turn">;
}

/** A batch costs as much CPU time as this many further small messages in it. */
const BATCH_WORK = 16;

/** Estimates the CPU time that a batch takes on its way into a queue, in small messages. */
function workOf(copies: readonly Published[]): number {
  let work = BATCH_WORK;
  for (const { message } of copies) work += 1 + message.body.length / KIB;
  return work;
}

/**
 * Calls `publish` for each batch, in steps of the lane, and pauses while the caller's writes have a backlog. A few
 * small batches are published within the call, which then returns undefined. Batches may be added to a map meanwhile.
 */
export function publishInTurns<Queue extends Target, Copies extends readonly Published[]>(
  batches: Iterable<readonly [Queue, Copies]>,
  { call, lane }: Publishing,
  publish: (queue: Queue, copies: Copies) => void,
): Promise<void> | undefined {
  const iterator = batches[Symbol.iterator]();
  let next = iterator.next();
  /** Returns the wait that ends the step, or undefined after the last batch. */
  const step = (): Promise<void> | undefined => {
    for (let work = 0; next.done !== true;) {
      if (work >= amqpLimits.publishWorkPerStep) return lane.turn();
      const [queue, copies] = next.value;
      publish(queue, copies);
      work += workOf(copies);
      next = iterator.next();
      const backlog = next.done === true ? undefined : queue.backlog(call);
      if (backlog !== undefined) return backlog;
    }
    return undefined;
  };
  const goOn = async (first: Promise<void>): Promise<void> => {
    for (let wait: Promise<void> | undefined = first; wait !== undefined; wait = step()) await wait;
  };
  const wait = step();
  return wait && goOn(wait);
}

/** Publishes in turns, and returns the refusals of each batch. */
export async function publishAll(
  batches: Iterable<readonly [Target, readonly Published[]]>,
  by: Publishing,
): Promise<Refusals[]> {
  const answers: Promise<Refusals>[] = [];
  const sent = publishInTurns(batches, by, (queue, copies) => answers.push(queue.publish(copies, by.call)));
  if (sent !== undefined) await sent;
  return await Promise.all(answers);
}
