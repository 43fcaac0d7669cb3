import type { CallContext } from "../../../base/call-context.ts";
import { QuireError } from "../../../base/errors.ts";
import type { PartitionAnswer, PartitionRequest, PartitionRequests } from "../../../core/broker/queues/queues-port.ts";
import type { Routing } from "../routing.ts";

/** Sends each request to the leader of its partition. Returns one outcome for each, in the same order. */
export function askPartitions<Kind extends keyof PartitionRequests>(
  { queueCalls }: Routing,
  requests: readonly (PartitionRequest<Kind> & { readonly kind: Kind })[],
  context: CallContext,
): Promise<(PartitionAnswer<Kind> | QuireError)[]> {
  return queueCalls.partitions.each(requests as readonly PartitionRequest[], context) as Promise<
    (PartitionAnswer<Kind> | QuireError)[]
  >;
}

/** Throws the first error among outcomes. */
export function allAnswered<Answer>(outcomes: readonly (Answer | QuireError)[]): Answer[] {
  return outcomes.map((outcome) => {
    if (outcome instanceof QuireError) throw outcome;
    return outcome;
  });
}
