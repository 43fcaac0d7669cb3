/** Chooses the state that a restore brings back: that of one backup, or that at a time between two. */

import type { Range } from "../../base/records/copied-batch.ts";
import { fencesWithin } from "../../base/topics/growth-steps.ts";
import type { StoredBatch } from "../../client/backup/chunk-codec.ts";
import type { Destination } from "./destination.ts";
import {
  type AccessBackup,
  type Chunk,
  chainName,
  chunkKey,
  type GroupOffset,
  type Manifest,
  type PartitionBackup,
  type TopicBackup,
  timeOf,
} from "./manifest.ts";

export interface PointChunk extends Chunk {
  /** If set, the batches from this offset on come from later chunks. */
  readonly usedTo?: number;
}

export interface PartitionPoint
  extends Pick<
    PartitionBackup,
    "startOffset" | "endOffset" | "carried" | "groups" | "kafkaGroups" | "details" | "halfMessages"
  > {
  /** They may overlap, and reach beyond `endOffset`. */
  readonly chunks: readonly PointChunk[];
  readonly omitted: readonly Range[];
}

export interface TopicPoint extends Omit<TopicBackup, "partitions"> {
  readonly partitions: readonly PartitionPoint[];
}

export interface RestorePoint extends Pick<Manifest, "shareGroups" | "leftOut"> {
  /** The backup from which settings and the progress of groups come. Undefined for a time before the first backup. */
  readonly backup: string | undefined;
  /** The backup from which further records up to `timeMs` come. */
  readonly laterBackup: string | undefined;
  readonly timeMs: number;
  readonly clusterId: string;
  readonly topics: readonly TopicPoint[];
  readonly access: AccessBackup | undefined;
  /** The manifests of `backup` and `laterBackup`, in which the parts of protocols find their state. */
  readonly manifests: { readonly earlier: Manifest | undefined; readonly later: Manifest | undefined };
  /**
   * For each producer id, the first epoch whose transaction has a batch after `timeMs`. A producer has one transaction
   * at a time.
   */
  readonly lateEpochs: ReadonlyMap<number, number>;
}

const isIn = (ranges: readonly Range[], offset: number): boolean =>
  ranges.some(({ from, to }) => from <= offset && offset < to);

/** Whether a batch of a chunk is restored. */
export const belongsTo = (
  point: RestorePoint,
  { endOffset, omitted }: PartitionPoint,
  { batch, producerId, epoch }: StoredBatch,
): boolean =>
  batch.baseOffset < endOffset &&
  !isIn(omitted, batch.baseOffset) &&
  epoch < (point.lateEpochs.get(producerId) ?? Number.POSITIVE_INFINITY);

export function pointOf(manifest: Manifest): RestorePoint {
  const { id, timeMs, clusterId, topics, access, shareGroups = [], leftOut = [] } = manifest;
  const points = topics.map((topic) => ({ ...topic, partitions: topic.partitions.map(wholePartition) }));
  return {
    backup: id,
    laterBackup: undefined,
    timeMs,
    clusterId,
    topics: points,
    access,
    shareGroups,
    leftOut,
    manifests: { earlier: manifest, later: undefined },
    lateEpochs: new Map(),
  };
}

const wholePartition = ({ chain, tail, open, ...rest }: PartitionBackup): PartitionPoint => ({
  ...rest,
  chunks: [...chain.chunks, ...tail],
  omitted: open,
});

/** Returns the last backup until a time, with the records that the next backup has from then up to that time. */
export async function pointAt(destination: Destination, timeMs: number): Promise<RestorePoint> {
  const ids = await destination.someIds();
  const earlierId = ids.findLast((id) => timeOf(id) <= timeMs);
  const laterId = ids.find((id) => timeOf(id) > timeMs);
  const earlier = earlierId === undefined ? undefined : await destination.manifest(earlierId);
  if (earlier !== undefined && (laterId === undefined || timeOf(earlier.id) === timeMs)) return pointOf(earlier);
  const later = await destination.manifest(laterId as string);
  const topics = new Map((earlier === undefined ? [] : pointOf(earlier).topics).map((topic) => [topic.name, topic]));
  const scan = new LateScan(destination, timeMs);
  for (const topic of later.topics) {
    const before = earlier?.topics.find(({ topicId }) => topicId === topic.topicId);
    const partitions: PartitionPoint[] = [];
    // A topic that was created later is scanned too, because a transaction that began in time may have written to it.
    for (const [at, partition] of topic.partitions.entries()) {
      const chain = chainName(topic.topicId, at);
      const saved = before?.partitions[at];
      const endOffset = await scan.endOf(chain, partition, saved?.endOffset ?? 0);
      const point = joined(
        saved && { ...saved, open: await withoutCarried(destination, chain, saved.open, partition) },
        partition,
        endOffset,
      );
      // The half messages of the earlier backup may be among the added records.
      partitions.push({ ...point, halfMessages: partition.halfMessages });
    }
    if (before !== undefined || topic.createdMs <= timeMs) topics.set(topic.name, topicAt(before, topic, partitions));
  }
  return {
    backup: earlierId,
    laterBackup: laterId,
    timeMs,
    clusterId: later.clusterId,
    topics: [...topics.values()],
    access: (earlier ?? later).access,
    shareGroups: (earlier ?? later).shareGroups ?? [],
    leftOut: (earlier ?? later).leftOut ?? [],
    manifests: { earlier, later },
    lateEpochs: scan.lateEpochs,
  };
}

/**
 * Leaves out the ranges of open transactions from which the later backup has a carried record. Only a committed record
 * becomes a job.
 */
async function withoutCarried(
  destination: Destination,
  chain: string,
  open: readonly Range[],
  later: PartitionBackup,
): Promise<readonly Range[]> {
  let rest = open;
  for (const chunk of later.carried) {
    if (!rest.some(({ from, to }) => from < chunk.to && chunk.from < to)) continue;
    const stored = await destination.batches(chunkKey(chain, chunk), chunk);
    rest = rest.filter((range) => !stored.some(({ batch }) => isIn([range], batch.baseOffset)));
  }
  return rest;
}

/**
 * The progress in the later backup may be ahead of the time, so groups without an earlier backup begin at the start.
 */
function topicAt(
  before: TopicBackup | undefined,
  later: TopicBackup,
  partitions: readonly PartitionPoint[],
): TopicPoint {
  const grown = fencesWithin(later, partitions);
  if (before === undefined)
    return { ...later, ...grown, partitions, queues: later.queues.map((queue) => ({ ...queue, jobs: [] })) };
  const hasGrown = partitions.slice(before.partitions.length).some(({ endOffset }) => endOffset > 0);
  if (hasGrown) return { ...before, ...grown, partitions };
  return { ...before, partitions: partitions.slice(0, before.partitions.length) };
}

/**
 * The chunks of the earlier backup come first, because retention and compaction have had less time to remove records
 * from them.
 */
function joined(earlier: PartitionBackup | undefined, later: PartitionBackup, endOffset: number): PartitionPoint {
  const { chunks, omitted, carried } = wholePartition(later);
  const groups = joinedGroups(earlier?.groups, later.groups);
  const kafkaGroups = joinedGroups(earlier?.kafkaGroups, later.kafkaGroups);
  if (earlier === undefined) {
    const startOffset = Math.min(later.startOffset, endOffset);
    return { startOffset, endOffset, carried, chunks, omitted, groups, kafkaGroups };
  }
  // Only the later backup knows which open transactions have committed, so the earlier tail supplies only the records
  // that were deleted since.
  const known = Math.min(Math.max(later.startOffset, earlier.chain.to), earlier.endOffset);
  const tail = earlier.tail.filter(({ from }) => from < known).map((chunk) => ({ ...chunk, usedTo: known }));
  const open = earlier.open
    .filter(({ from }) => from < known)
    .map(({ from, to }) => ({ from, to: Math.min(to, known) }));
  const rest = [...carried, ...chunks].filter(({ to }) => to > known);
  return {
    ...wholePartition(earlier),
    endOffset,
    groups,
    kafkaGroups,
    chunks: [...earlier.chain.chunks, ...tail, ...rest],
    omitted: [...open, ...omitted],
  };
}

/**
 * A group that only the later backup has begins at the first record. Without an offset, its consumers could begin at
 * the end and skip the added records.
 */
function joinedGroups(earlier: readonly GroupOffset[] = [], later: readonly GroupOffset[] = []): GroupOffset[] {
  const known = new Set(earlier.map(({ group }) => group));
  return [...earlier, ...later.filter(({ group }) => !known.has(group)).map(({ group }) => ({ group, offset: 0 }))];
}

/** Finds the first batch after a time in each partition, and the transactions that have a batch from there on. */
class LateScan {
  readonly lateEpochs = new Map<number, number>();
  readonly #destination: Destination;
  readonly #timeMs: number;

  constructor(destination: Destination, timeMs: number) {
    this.#destination = destination;
    this.#timeMs = timeMs;
  }

  /** @param known the end in the earlier backup, which is the lowest result */
  async endOf(chain: string, partition: PartitionBackup, known: number): Promise<number> {
    let end: number | undefined;
    for (const chunk of [...partition.carried, ...partition.chain.chunks, ...partition.tail]) {
      const matters = end === undefined ? chunk.acceptedMsMax > this.#timeMs : chunk.hasTransactions;
      if (!matters || chunk.to <= known) continue;
      for (const stored of await this.#destination.batches(chunkKey(chain, chunk), chunk)) {
        const { baseOffset } = stored.batch;
        if (baseOffset >= known && stored.acceptedMs > this.#timeMs) end ??= baseOffset;
        if (end !== undefined && !isIn(partition.open, baseOffset)) this.#noteLate(stored);
      }
    }
    return Math.max(known, end ?? partition.endOffset);
  }

  #noteLate({ producerId, epoch }: StoredBatch): void {
    if (producerId !== 0) this.lateEpochs.set(producerId, Math.min(epoch, this.lateEpochs.get(producerId) ?? epoch));
  }
}
