import type { CallContext } from "../../base/call-context.ts";
import type { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { ListedOffset, OffsetQuery } from "./request-types.ts";
import type { Routing } from "./routing.ts";

/**
 * Looks up the offsets of positions, through the leaders of the partitions. Returns one outcome for each query, in the
 * same order.
 */
export function listOffsets(
  { view, dataPlane, forwarder }: Routing,
  queries: readonly OffsetQuery[],
  context: CallContext,
): Promise<(ListedOffset | QuireError)[]> {
  return forwarder.runEach<OffsetQuery, ListedOffset>(context, {
    items: queries,
    itemsPerCall: limits.offsetsPerRequest,
    writes: false,
    local: async (query) => {
      const { offset, timestampMs, term } = await dataPlane.listOffset(query, query.position, context.signal);
      return { offset, timestampMs, leader: { nodeId: view.self, term } };
    },
    remote: (broker, some) => broker.listOffsets(some),
  });
}
