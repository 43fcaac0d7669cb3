import { QuireError } from "../../../base/errors.ts";
import type { LocalQueue } from "../../../core/broker/queues/local-queue.ts";
import type { Taker } from "../../../core/broker/queues/queues-port.ts";

/** Connects a worker to the partitions that this broker leads, and ends its earlier connection with MEMBER_FENCED. */
export function attachWorker(queue: LocalQueue, taker: Taker): void {
  const { workerId } = taker;
  queue.takerOf(workerId)?.end(
    new QuireError("MEMBER_FENCED", `worker ${workerId} has opened another stream to this broker`, {
      details: { memberId: workerId },
    }),
  );
  queue.attach(taker);
}
