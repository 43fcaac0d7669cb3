import type { LedQueuePartition } from "../../../../core/broker/queues/leader/led-partition.js";
import type { GroupState } from "../../../../core/broker/queues/state/group-state.js";
import { readPage } from "../../../../core/broker/queues/state/marks.js";
import { SERVER_NAME_PREFIX } from "../../model/queue-rules.js";
import type { ServedQueue } from "../../model/topology.js";

/**
 * Returns the remaining delay of some message before `end` that must outlive its queue, or 0 if there is none.
 *
 * RabbitMQ's plugin keeps a delayed message in its exchange, so a queue that is declared again in time gets it. No
 * client can declare a server-named queue again, and an adopted topic keeps its records.
 */
export function delayLeftMs(
  partition: LedQueuePartition,
  state: GroupState,
  queue: ServedQueue | undefined,
  end: number,
): number {
  if (queue?.ownsTopic !== true || queue.name.startsWith(SERVER_NAME_PREFIX)) return 0;
  const nowMs = partition.services.nowMs();
  let leftMs = 0;
  // The newest messages are the most likely to wait.
  for (const page of partition.state.marks.pages.toReversed()) {
    readPage(page, page.from, end, ({ offset, isDelayed, timeMs }) => {
      if (isDelayed && timeMs - nowMs > leftMs && state.isUntouched(offset)) leftMs = timeMs - nowMs;
    });
    if (leftMs > 0) break;
  }
  return leftMs;
}
