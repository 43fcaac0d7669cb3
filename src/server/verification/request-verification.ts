/** The request by which any broker asks the others for a verification cycle. */

import type { CallContext } from "../../base/call-context.ts";
import type { RequestedVerification } from "../../base/cluster/verification-status.ts";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { onCluster } from "../routing/needs.ts";
import type { Routing } from "../routing/routing.ts";
import { checkReady } from "../routing/topics.ts";

/**
 * Asks the given brokers, or all if the list is empty. A broker that does not answer is part of the result.
 *
 * @throws QuireError BROKER_NOT_FOUND, NOT_READY
 */
export type RequestVerification = (
  nodeIds: readonly number[],
  call: CallContext,
) => Promise<readonly RequestedVerification[]>;

/** A broker only has to save the request. One that hangs must not use up the caller's time. */
const ANSWER_MS_MAX = 5_000;

export function defineVerificationRequest(
  { peers, view }: Pick<Routing, "peers" | "view">,
  request: () => Promise<number>,
): RequestVerification {
  const ask = peers.defineForBrokers<object, number>({
    kind: "start-verification",
    // A repetition at worst causes one more cycle.
    writes: false,
    needs: () => [onCluster("alter")],
    answer: request,
  });
  return async (nodeIds, call) => {
    checkReady(view);
    const all = view.brokers().map(({ nodeId }) => nodeId);
    const unknown = nodeIds.find((nodeId) => !all.some((known) => known === nodeId));
    if (unknown !== undefined)
      throw new QuireError("BROKER_NOT_FOUND", `there is no broker ${unknown}; the brokers are ${all.join(", ")}`);
    const soon = { ...call, remainingMs: () => Math.min(ANSWER_MS_MAX, call.remainingMs() * 0.75) };
    const asked = all.filter((nodeId) => nodeIds.length === 0 || nodeIds.includes(nodeId));
    return Promise.all(
      asked.map(async (nodeId) => {
        const outcome = await ask(nodeId, {}, soon).catch(toQuireError);
        if (typeof outcome === "number") return { nodeId, cycle: outcome, error: "" };
        return { nodeId, cycle: 0, error: outcome.message };
      }),
    );
  };
}
