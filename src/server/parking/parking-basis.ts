/** Which partitions may be parked, as far as the cluster metadata decides that. Pure. */
import { crc32 } from "node:zlib";
import type { ReplicaSetId } from "../../base/ids.ts";
import { sortedJson } from "../../base/sorted-json.ts";
import { compactionOf } from "../../base/topics/cleanup.ts";
import { isCompanion } from "../../base/topics/companion-topic.ts";
import { isInternalTopic } from "../../base/topics/coordinator-topic.ts";
import type { QueueGroupInfo, QueuesView } from "../../core/cluster/queue-info.ts";
import type { ClusterView, TopicInfo } from "../../core/cluster/view.ts";

export interface BasisSource {
  readonly view: Pick<ClusterView, "partitionOf" | "clusterId">;
  readonly queues: () => QueuesView;
}

const checksums = new WeakMap<QueueGroupInfo, number>();

/**
 * Returns a checksum of all metadata on which the row of a parked partition depends. The partition is opened when it
 * changes. Undefined if the partition must stay open.
 */
export function basisOf({ view, queues }: BasisSource, id: ReplicaSetId): number | undefined {
  const found = view.partitionOf(id);
  if (found === undefined || !mayPark(found.topic) || found.partition.move !== undefined) return undefined;
  const { name, version } = found.topic;
  if (queues().schedulesOf(name).length > 0) return undefined;
  const groups = queues().groupsOf(name).map(checksumOf).sort();
  const members = found.partition.replicas.map(({ replicaId }) => replicaId);
  // The checksum is stored. A row whose due time ignores the limit of the segment age has `false` as its last word.
  return crc32(`${view.clusterId} ${version} ${members} ${groups} true`);
}

/** These kinds of topics have work that depends on other partitions, or on an object store. */
function mayPark({ name, settings, growths, isReadOnly }: TopicInfo): boolean {
  if (isInternalTopic(name) || isCompanion(name) || growths !== undefined || isReadOnly) return false;
  return settings.tiered === undefined && compactionOf(settings) === undefined;
}

function checksumOf(group: QueueGroupInfo): number {
  return checksums.getOrInsertComputed(group, () => crc32(sortedJson(group)));
}
