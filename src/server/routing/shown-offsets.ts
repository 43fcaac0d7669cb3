import type { CallContext } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { DataPlane } from "../../core/broker/data-plane-port.ts";
import type { CommittedOffset, ShownOffsetQuery } from "../../core/broker/group-offsets/group-offsets-port.ts";
import type { ClusterView } from "../../core/cluster/view.ts";
import { onTopic } from "./needs.ts";
import type { AskPartitions } from "./peers/peer-call.ts";
import type { Peers } from "./peers/peers.ts";
import type { GroupOffset } from "./request-types.ts";

export type ShownOffset = GroupOffset & Pick<CommittedOffset, "nextOffset">;
export type AskParkedOffsets = AskPartitions<ShownOffsetQuery, ShownOffset | null>;

/** The parts of a broker's routing that these lookups use. */
interface OffsetRouting {
  readonly view: ClusterView;
  readonly dataPlane: DataPlane;
  readonly peers: Peers;
  readonly parkedOffsets: AskParkedOffsets;
}

export const defineParkedOffsets = (routing: OffsetRouting): AskParkedOffsets =>
  routing.peers.defineForPartitions<ShownOffsetQuery, ShownOffset | null>({
    kind: "parked-offsets",
    writes: false,
    needs: ({ topic }) => [onTopic("describe", topic)],
    requestsPerCall: () => limits.offsetsPerRequest,
    answer(query) {
      const found = routing.dataPlane.parkedOffset(query);
      if (found === undefined) return null;
      const { term, ...committed } = found;
      return { ...committed, leader: { nodeId: routing.view.self, term } };
    },
  });

/**
 * Returns the offsets and lags that descriptions and metrics show, one outcome for each query. The rows of parked
 * partitions answer first, so that these stay closed. `askLeaders` answers the other queries.
 */
export async function shownOffsets<Query extends ShownOffsetQuery, Answer>(
  { view, parkedOffsets }: Pick<OffsetRouting, "view" | "parkedOffsets">,
  queries: readonly Query[],
  askLeaders: (queries: readonly Query[]) => Promise<(Answer | QuireError)[]>,
  call: CallContext,
): Promise<(Answer | ShownOffset | QuireError)[]> {
  if (view.hasParked !== true) return await askLeaders(queries);
  const standInOf = (query: Query) => {
    const id = view.partition(query)?.replicaSetId;
    return id === undefined ? undefined : view.standIn?.(id)?.nodeId;
  };
  const outcomes = new Map<Query, Answer | ShownOffset | QuireError>();
  const asked = [...Map.groupBy(queries, standInOf)].map(async ([nodeId, all]) => {
    while (nodeId !== undefined && all.length > 0) {
      const some = all.splice(0, limits.offsetsPerRequest);
      const answers = await parkedOffsets.at(nodeId, some, call).catch(() => []);
      for (const [at, answer] of answers.entries())
        if (answer !== null && !(answer instanceof QuireError)) outcomes.set(some[at] as Query, answer);
    }
  });
  await Promise.all(asked);
  const others = queries.filter((query) => !outcomes.has(query));
  for (const [at, outcome] of (await askLeaders(others)).entries()) outcomes.set(others[at] as Query, outcome);
  return queries.map((query) => outcomes.get(query) as Answer | ShownOffset | QuireError);
}
