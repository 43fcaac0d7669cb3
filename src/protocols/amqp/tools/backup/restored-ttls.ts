/**
 * Lets restored AMQP messages keep their TTLs. A restore gives every record a new time of arrival, so offsets must tell
 * the periods of a queue apart.
 */
import type { RestoreTarget } from "../../../../tools/backup/backup-part.ts";
import type { Destination } from "../../../../tools/backup/destination.ts";
import { chainName, chunkKey } from "../../../../tools/backup/manifest.ts";
import type { PartitionPoint, TopicPoint } from "../../../../tools/backup/restore-point.ts";
import { unpack } from "../../model/packed.ts";
import { queueRulesOf } from "../../model/queue-rules.ts";
import { ttlPeriod, ttlPeriodsOf } from "../../model/queue-ttl.ts";
import type { FormerTtl } from "../../model/topology.ts";
import type { AmqpBackup, AmqpQueueBackup } from "./saved-amqp.ts";

/** Reads at most one chunk for each partition and change of the TTL. */
export async function restoredTtls(
  { destination, point }: RestoreTarget,
  { policies }: AmqpBackup,
  topic: TopicPoint,
  queue: AmqpQueueBackup,
): Promise<FormerTtl[]> {
  if (queue.group === undefined) return [];
  const policy = policies.find(({ vhost, name }) => vhost === queue.vhost && name === queue.policy);
  // Below feature level 10, all messages have the present TTL.
  const periods = queue.ttls ?? ttlPeriodsOf(queueRulesOf(unpack(queue).arguments, policy), point.timeMs);
  const restored: FormerTtl[] = [];
  for (const period of periods) {
    const ends: number[] = [];
    const lastMs = period === periods.at(-1) ? Number.POSITIVE_INFINITY : period.untilMs;
    for (const [at, partition] of topic.partitions.entries()) {
      const end =
        period.endOffsets === undefined
          ? await firstAfter(destination, chainName(topic.topicId, at), partition, lastMs)
          : period.endOffsets[at];
      ends.push(Math.min(end ?? 0, partition.endOffset));
    }
    restored.push(ttlPeriod(period.untilMs, period.ttlMs, ends));
  }
  return restored;
}

/** Returns the offset of the first record that was accepted after a time, or the end of the partition. */
async function firstAfter(
  destination: Destination,
  chain: string,
  { carried, chunks, endOffset }: PartitionPoint,
  timeMs: number,
): Promise<number> {
  const chunk = [...carried, ...chunks].find(({ acceptedMsMax }) => acceptedMsMax > timeMs);
  const batches = chunk === undefined ? [] : await destination.batches(chunkKey(chain, chunk), chunk);
  return batches.find(({ acceptedMs }) => acceptedMs > timeMs)?.batch.baseOffset ?? endOffset;
}
