import type { CallContext } from "../../base/call-context.js";
import type { QuireError } from "../../base/errors.js";
import type { Offset } from "../../base/ids.js";
import { limits } from "../../base/limits.js";
import type { Position, ReadTarget } from "../../core/broker/data-plane-port.js";
import type { PartitionLeader, TopicPartition } from "../../core/cluster/view.js";
import type { Routing } from "./routing.js";

export interface OffsetQuery extends TopicPartition, Pick<ReadTarget, "uncommitted"> {
  readonly position: Position;
}

export interface ListedOffset {
  readonly offset: Offset;
  /** The largest timestamp of the batch that a search by timestamp has found. Undefined for other positions, and if no batch was found. */
  readonly timestampMs: number | undefined;
  /** The leader that answered. */
  readonly leader: PartitionLeader;
}

/** Looks up the offsets of positions, through the leaders of the partitions. Returns one outcome for each query, in the same order. */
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
