import { type CallContext, countdown } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import type { FetchRequest } from "../../core/broker/data-plane-port.ts";
import { batchesForBroker, type FetchedRecords } from "./fetched-batch.ts";
import type { ForwardableRequest } from "./forwarder.ts";
import { nearBroker } from "./near-broker.ts";
import type { Routing } from "./routing.ts";

/** Reads batches of a partition through its leader, or through a follower in the client's rack. */
export function fetch(
  { view, clock, dataPlane, forwarder }: Routing,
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
  const read: ForwardableRequest<FetchedRecords> = {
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
  };
  const near = context.forwarded ? undefined : nearBroker(view, request);
  // The forwarder begins with this broker's own replica.
  if (near === undefined || near === view.self) return forwarder.run(context, read);
  return forwarder.runAt(near, context, read).catch((thrown: unknown) => {
    if (!(thrown instanceof QuireError)) throw thrown;
    return forwarder.run(context, read);
  });
}
