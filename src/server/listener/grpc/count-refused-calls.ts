import type { EdgeMetrics } from "../../routing/edge-metrics.ts";
import type { CallStep } from "./active-call.ts";

/**
 * Counts the calls that end with an error. Calls that the client has cancelled do not count, because nobody gets the
 * error.
 */
export const countRefusedCalls =
  (metrics: EdgeMetrics): CallStep =>
  (call) =>
    call.onEnd((error) => {
      if (error !== undefined && error.reason !== "CANCELLED" && !call.context.forwarded) metrics.refused(error);
    });
