/** Finds the children of a growth that a reader may not get yet, because it has not passed the fences before them. */

import { type CallContext, ownCall } from "../../base/call-context.ts";
import { QuireError, toRefusal } from "../../base/errors.ts";
import { ancestorsOf } from "../../base/topics/growth.ts";
import type { PartitionWait } from "../../base/topics/partition-wait.ts";
import type { FenceDistance, FenceQuery } from "../../core/broker/data-plane-port.ts";
import type { GroupInfo } from "../../core/cluster/group-info.ts";
import type { TopicPartition } from "../../core/cluster/view.ts";
import { brokersOnly } from "./needs.ts";
import type { AskPartitions } from "./peers/peer-call.ts";
import type { Routing } from "./routing.ts";

const QUERIES_PER_CALL = 1_000;

export type AskFenceDistances = AskPartitions<FenceQuery, FenceDistance>;

export const defineFenceDistances = (routing: Routing): AskFenceDistances =>
  routing.peers.defineForPartitions<FenceQuery, FenceDistance>({
    kind: "fence-distances",
    writes: false,
    needs: brokersOnly,
    requestsPerCall: () => QUERIES_PER_CALL,
    answer: (query, call) => routing.dataPlane.fenceDistance(query, call.signal),
  });

/**
 * The positions of a reader: the committed offsets of a consumer group, or given ones. `offsetOf` returns undefined for
 * the log start offset, and infinity for an ancestor that does not count.
 */
export type ReadProgress =
  | { readonly group: Pick<GroupInfo, "name" | "begunAfter"> }
  | { offsetOf(ancestor: TopicPartition): number | undefined };

/** A wait, and whether the reader is known to have an offset in the ancestor. */
export type FoundWait = PartitionWait & { readonly hasOffset?: true };

/**
 * Returns the wait of each partition, or undefined if it may be read. Of several unfinished ancestors, a wait names the
 * oldest, because the others wait for it too. Never rejects: an ancestor whose leader does not answer is unfinished.
 */
export async function findWaits(
  routing: Routing,
  partitions: readonly TopicPartition[],
  progress: ReadProgress,
  context: CallContext,
): Promise<(FoundWait | undefined)[]> {
  const queries = new Map<string, FenceQuery>();
  const unpassed = partitions.map(({ topic, partition: child }) => {
    const info = routing.view.topic(topic);
    if (info?.growths === undefined) return [];
    return ancestorsOf(info, child).flatMap(({ partition, fence }) => {
      const offset = "group" in progress ? undefined : progress.offsetOf({ topic, partition });
      if ((offset ?? 0) >= (fence ?? Number.POSITIVE_INFINITY)) return [];
      const key = `${topic}/${partition}/${fence}`;
      if (fence !== null) queries.set(key, { topic, partition, fence, ...positionOf(progress, offset) });
      return [{ key, partition, fence }];
    });
  });
  const distances = await ask(routing, queries, context);
  return unpassed.map((ancestors): FoundWait | undefined => {
    const oldest = ancestors.findLast(({ key }) => distances.get(key)?.remaining !== 0);
    if (oldest === undefined) return undefined;
    const { key, partition, fence } = oldest;
    const distance = distances.get(key);
    return {
      partition,
      ...(fence !== null && { offset: fence }),
      ...(distance !== undefined && { remaining: distance.remaining }),
      ...(distance?.hasOffset === true && { hasOffset: true }),
    };
  });
}

function positionOf(progress: ReadProgress, offset: number | undefined): Pick<FenceQuery, "group" | "offset"> {
  if ("group" in progress) return { group: { name: progress.group.name, begunAfter: progress.group.begunAfter } };
  return offset === undefined ? {} : { offset };
}

/** Returns the answers by the keys of their queries. A refused query has none. */
async function ask(
  { fenceDistances }: Routing,
  queries: ReadonlyMap<string, FenceQuery>,
  context: CallContext,
): Promise<Map<string, FenceDistance>> {
  const distances = new Map<string, FenceDistance>();
  if (queries.size === 0) return distances;
  const call = ownCall(() => context.remainingMs(), context.signal);
  const outcomes = await fenceDistances.each([...queries.values()], call).catch(toRefusal);
  if (outcomes instanceof QuireError) return distances;
  for (const [i, key] of [...queries.keys()].entries()) {
    const outcome = outcomes[i];
    if (outcome !== undefined && !(outcome instanceof QuireError)) distances.set(key, outcome);
  }
  return distances;
}
