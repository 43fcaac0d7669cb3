import { type CallContext, countdown } from "../../base/call-context.js";
import type { FetchRequest } from "../../core/broker/data-plane-port.js";
import { batchesForBroker, type FetchedRecords } from "./fetched-batch.js";
import type { Routing } from "./routing.js";

/** Reads batches of a partition through its leader. */
export function fetch(
  { clock, dataPlane, forwarder }: Routing,
  request: FetchRequest,
  context: CallContext,
): Promise<FetchedRecords> {
  const waitMs = countdown(clock, request.waitMsMax);
  // The last tenth of the remaining time is reserved for the answer. An empty answer before the deadline is better than
  // none.
  const withinDeadline = (): FetchRequest => ({
    ...request,
    waitMsMax: Math.floor(Math.min(Math.ceil(waitMs()), context.remainingMs() * 0.9)),
  });
  return forwarder.run<FetchedRecords>(context, {
    to: request,
    writes: false,
    waitMsMax: request.waitMsMax,
    local: async () => {
      const { frames, readableOffset, logStartOffset, nextOffset, leader } = await dataPlane.fetch(
        { ...withinDeadline(), lane: context.lane },
        context.signal,
      );
      return {
        batches: batchesForBroker(dataPlane, request.topic, frames),
        readableOffset,
        logStartOffset,
        nextOffset,
        leader,
      };
    },
    remote: (broker) => broker.fetch(withinDeadline()),
  });
}
