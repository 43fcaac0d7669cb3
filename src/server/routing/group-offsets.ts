import type { CallContext } from "../../base/call-context.ts";
import type { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { CommittedOffsetQuery, OffsetCommit } from "../../core/broker/group-offsets/group-offsets-port.ts";
import type { CommitResult, GroupOffset } from "./request-types.ts";
import type { Routing } from "./routing.ts";

/**
 * Commits or resets offsets of one consumer group and member through the leaders of the partitions. Returns one outcome
 * for each commit, in the same order.
 */
export function commitOffsets(
  { view, dataPlane, forwarder }: Routing,
  commits: readonly OffsetCommit[],
  context: CallContext,
): Promise<(CommitResult | QuireError)[]> {
  return forwarder.runEach<OffsetCommit, CommitResult>(context, {
    items: commits,
    itemsPerCall: limits.offsetsPerRequest,
    writes: true,
    local: async (commit) => {
      const { offset, term } = await dataPlane.commitOffset(commit);
      return { offset, leader: { nodeId: view.self, term } };
    },
    remote: (broker, some) => broker.commitOffsets(some),
  });
}

/**
 * Reads the committed offsets of one consumer group from the leaders of the partitions. Returns one outcome for each
 * query, in the same order. All queries have the same owner, or none.
 */
export function committedOffsets(
  { view, dataPlane, forwarder }: Routing,
  queries: readonly CommittedOffsetQuery[],
  context: CallContext,
): Promise<(GroupOffset | QuireError)[]> {
  return forwarder.runEach<CommittedOffsetQuery, GroupOffset>(context, {
    items: queries,
    itemsPerCall: limits.offsetsPerRequest,
    // A query from the owner of a partition also stores the owner's generation at the leader. The query can be repeated
    // without harm.
    writes: false,
    local: async (query) => {
      const { term, nextOffset: _, ...committed } = await dataPlane.committedOffset(query);
      return { ...committed, leader: { nodeId: view.self, term } };
    },
    remote: (broker, some) => broker.committedOffsets(some),
  });
}
