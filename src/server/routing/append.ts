import { partitionOfKey } from "../../base/algorithms/murmur2.ts";
import type { CallContext } from "../../base/call-context.ts";
import { metadataNotRead, topicNotFound } from "../../base/refusals.ts";
import type { GrownTopic } from "../../base/topics/growth.ts";
import { openPartitionsOf, routedByFor, routingKeyOf } from "../../base/topics/key-routing.ts";
import { shownLeader } from "../../core/cluster/shown-leader.ts";
import { mapSome } from "./map-some.ts";
import {
  jobsOf,
  type PartitionAppend,
  type PartitionRecords,
  type PlainRecord,
  type WrittenRecords,
} from "./plain-record.ts";
import type { RemoteBroker } from "./remote-broker.ts";
import type { Routing } from "./routing.ts";

/**
 * Distributes records over the partitions of a topic by their keys or, without one, by their job ids. All other records
 * go to one partition, which is random unless `spread` chooses it.
 *
 * @throws QuireError NOT_READY for a key or a job id until the view is ready, because the view may lack partitions that
 *   were added long ago
 */
export async function partitionRecords(
  routing: Routing,
  topic: string,
  records: readonly PlainRecord[],
  context: CallContext,
  spread?: number,
): Promise<readonly PartitionRecords[]> {
  const { view, topicLookup } = routing;
  // If the cluster view lacks a new topic, its number of partitions is unknown. Without this lookup, all records would
  // go to partition 0.
  if (view.topic(topic) === undefined) await topicLookup.catchUp([topic], context);
  const info = view.topic(topic);
  // The leader could know the topic, and store the records in another partition than their retry.
  if (info === undefined && spread !== undefined) throw topicNotFound(topic);
  const keyless = info && spread !== undefined ? spread % openPartitionsOf(info, info.partitions) : undefined;
  return distributeRecords(routing, topic, records, { keyless });
}

interface CollectedPart extends PartitionRecords {
  readonly positions: number[];
  readonly records: PlainRecord[];
  routedBy: number | undefined;
}

export interface DistributeOptions {
  /** The partition of the records without a key. Default: a random one. */
  readonly keyless?: number | undefined;
  /** See `routedByFor`. */
  readonly queuedBy?: ((partition: number) => number | undefined) | undefined;
}

/** Like `partitionRecords`, by the cluster view as it is. */
export function distributeRecords(
  routing: Routing,
  topic: string,
  records: readonly PlainRecord[],
  { keyless, queuedBy }: DistributeOptions = {},
): readonly PartitionRecords[] {
  const { view } = routing;
  // If the topic does not exist, any partition will do: the data plane refuses the append.
  const info: GrownTopic = view.topic(topic) ?? { partitions: 1 };
  const parts = new Map<number, CollectedPart>();
  let anywhere = keyless;
  records.forEach((record, position) => {
    const key = routingKeyOf(record);
    if (key === undefined) anywhere ??= randomPartition(routing, topic, info);
    else if (!view.ready) throw metadataNotRead(view.self);
    const among = key === undefined ? (anywhere ?? 0) : partitionOfKey(key, info.partitions);
    const routedBy = key === undefined ? undefined : routedByFor(info, among, queuedBy);
    const partition = routedBy === undefined ? among : among % routedBy;
    const part = parts.get(partition) ?? { partition, positions: [], records: [], routedBy };
    part.routedBy ??= routedBy;
    part.positions.push(position);
    part.records.push(record);
    parts.set(partition, part);
  });
  return [...parts.values()];
}

/** Returns a random open partition that has a leader, or any open one if none has a leader. */
export function randomPartition({ view, random }: Routing, topic: string, info: GrownTopic): number {
  const partitions = openPartitionsOf(info, info.partitions);
  const start = random.below(partitions);
  for (let i = 0; i < partitions; i++) {
    const partition = (start + i) % partitions;
    const info = view.partition({ topic, partition });
    if (info !== undefined && shownLeader(view, info.replicaSetId) !== undefined) return partition;
  }
  return start;
}

/** The appends of one request that are in progress together. A forwarded one has an RPC of its own. */
const APPENDS_AT_A_TIME = 256;

/** Calls `write` for the batches of one request, in their order and as fast as the caller's lane allows. */
export const appendEach = <Outcome>(
  appends: readonly PartitionAppend[],
  { lane }: CallContext,
  write: (append: PartitionAppend) => Promise<Outcome>,
): Promise<Outcome[]> => {
  const pace = (): Promise<void> | undefined => lane?.appendBacklog() ?? lane?.pace();
  return mapSome(appends, APPENDS_AT_A_TIME, write, { pace });
};

/** Writes a batch through the leader of its partition. */
export async function append(
  routing: Routing,
  request: PartitionAppend,
  context: CallContext,
): Promise<WrittenRecords> {
  const { view, dataPlane, forwarder, forwardedBytes } = routing;
  const { topic, topicId, partition, routedBy, acks, batch, records, isTransactional } = request;
  const jobs = records.some(({ job }) => job != null) ? jobsOf(records) : undefined;
  return await forwarder.run<WrittenRecords>(context, {
    to: request,
    writes: true,
    local: () =>
      new Promise((resolve, reject) => {
        dataPlane.produce(
          {
            topic,
            topicId,
            partition,
            routedBy,
            acks,
            timeoutMs: Math.max(1, context.remainingMs()),
            batch,
            jobs,
            isTransactional,
            lane: context.lane,
          },
          (outcome) => (outcome instanceof Error ? reject(outcome) : resolve(outcome)),
        );
      }),
    remote: async (broker: RemoteBroker) => {
      forwardedBytes.take(batch.body.length);
      try {
        return await broker.append({ ...request, topicId: topicId ?? view.topic(topic)?.topicId });
      } finally {
        forwardedBytes.give(batch.body.length);
      }
    },
  });
}
