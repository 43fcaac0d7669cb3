/** Reads and writes copies of partitions through their leaders. */
import type { CallContext } from "../base/call-context.js";
import type { CopyRead, CopyReadResult, CopyWrite, CopyWriteResult } from "../broker/copies/copies-port.js";
import type { Routing } from "./routing.js";

export function readCopy({ dataPlane, forwarder }: Routing, request: CopyRead, context: CallContext): Promise<CopyReadResult> {
  // The last tenth of the remaining time is reserved for the answer.
  const withinDeadline = (): CopyRead => ({ ...request, maxWaitMs: Math.floor(Math.min(request.maxWaitMs, context.remainingMs() * 0.9)) });
  return forwarder.run(context, {
    to: request,
    writes: false,
    local: () => dataPlane.readCopy(withinDeadline(), context.signal),
    remote: (broker) => broker.readCopy(withinDeadline()),
  });
}

export function writeCopy({ dataPlane, forwarder, forwardedBytes }: Routing, request: CopyWrite, context: CallContext): Promise<CopyWriteResult> {
  return forwarder.run(context, {
    to: request,
    writes: true,
    local: () => dataPlane.writeCopy(request, Math.max(1, context.remainingMs())),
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
