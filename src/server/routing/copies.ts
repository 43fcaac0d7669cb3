/** Reads and writes copies of partitions through their leaders. */
import { type CallContext, countdown } from "../../base/call-context.ts";
import { toQuireError } from "../../base/errors.ts";
import type { CopyRead, CopyReadResult, CopyWrite, CopyWriteResult } from "../../core/broker/copies/copies-port.ts";
import { findQueue } from "./queues/queue-groups.ts";
import type { Routing } from "./routing.ts";

export function readCopy(
  { clock, dataPlane, forwarder }: Routing,
  request: CopyRead,
  context: CallContext,
): Promise<CopyReadResult> {
  const waitMs = countdown(clock, request.maxWaitMs);
  // The last tenth of the remaining time is reserved for the answer.
  const withinDeadline = (): CopyRead => ({
    ...request,
    maxWaitMs: Math.floor(Math.min(Math.ceil(waitMs()), context.remainingMs() * 0.9)),
  });
  return forwarder.run(context, {
    to: request,
    writes: false,
    waitMsMax: request.maxWaitMs,
    local: () => dataPlane.readCopy(withinDeadline(), context.signal),
    remote: (broker) => broker.readCopy(withinDeadline()),
  });
}

export function writeCopy(routing: Routing, request: CopyWrite, context: CallContext): Promise<CopyWriteResult> {
  const { dataPlane, forwarder, forwardedBytes } = routing;
  return forwarder.run(context, {
    to: request,
    writes: true,
    local: async () => {
      await learnGroups(routing, request, context);
      return await dataPlane.writeCopy(request, Math.max(1, context.remainingMs()));
    },
    remote: async (broker) => {
      const bytes = request.batches.reduce((sum, { records, jobs }) => sum + records.length + jobs.length, 0);
      forwardedBytes.take(bytes);
      try {
        return await broker.writeCopy(request);
      } finally {
        forwardedBytes.give(bytes);
      }
    },
  });
}

/**
 * The leader ignores the position of a queue group that it does not know, so it first asks the controller for such
 * groups.
 */
async function learnGroups(
  routing: Routing,
  { topic, queuePositions }: CopyWrite,
  context: CallContext,
): Promise<void> {
  for (const { group } of queuePositions) {
    await findQueue(routing, topic, group, { ...context, forwarded: false }).catch((thrown: unknown) => {
      if (toQuireError(thrown).reason !== "GROUP_NOT_FOUND") throw thrown;
    });
  }
}
