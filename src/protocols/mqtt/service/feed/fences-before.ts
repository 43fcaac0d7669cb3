import type { ReplicaSetId } from "../../../../base/ids.ts";
import { ancestorsOf } from "../../../../base/topics/growth.ts";
import type { ClusterView, TopicPartition } from "../../../../core/cluster/view.ts";
import type { Cut } from "../../state/sessions/steps.ts";

const NONE: Cut = [];

/**
 * Returns the fences in the ancestors of a partition that a growth has added, oldest ancestor first. The messages
 * before them precede all of its own. A fence that is not recorded yet is infinite.
 */
export function fencesBefore(view: Pick<ClusterView, "topic">, { topic, partition }: TopicPartition): Cut {
  const info = view.topic(topic);
  if (info?.growths === undefined) return NONE;
  return ancestorsOf(info, partition)
    .toReversed()
    .map((ancestor) => [
      info.assignments[ancestor.partition]?.replicaSetId as ReplicaSetId,
      ancestor.fence ?? Number.POSITIVE_INFINITY,
    ]);
}
