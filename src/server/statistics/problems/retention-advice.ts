/**
 * Remedies that relieve a disk. Their commands limit the size of a topic, because a fixed age does not help if all
 * records are younger.
 */

import { MIB } from "../../../base/limits.ts";
import { servedQueueCommand } from "../../../base/queues/served-queue-guards.ts";
import { hasRetention } from "../../../base/topics/cleanup.ts";
import type { Snapshot } from "../snapshot.ts";

/** Says how a topic keeps about its present size. A partition exceeds its retention size by up to one segment. */
export function stopGrowth(topic: string, now: Snapshot, words = topic): string {
  if (hasTiers(topic, now)) return relyOnStore(topic, now, words);
  const ofQueue = shortenQueue(topic, now);
  if (ofQueue !== undefined) return ofQueue;
  if (isOnlyCompacted(topic, now))
    return "Enlarge the disk, or delete unneeded keys with tombstones; retention does not apply to a compacted topic";
  const { partitionBytes, segmentBytes } = sizesOf(topic, now);
  const half = Math.max(MIB, partitionBytes / 2);
  const flags =
    segmentBytes <= half
      ? `--retention-size ${sizeFlag(partitionBytes - segmentBytes)}`
      : `--retention-size ${sizeFlag(half)} --segment-size ${sizeFlag(half)}`;
  return (
    `Enlarge the disk, or keep the topic at its present size with \`quire topic update ${words} ${flags}\`, ` +
    "which deletes its oldest records even if they are unprocessed"
  );
}

/**
 * Says how a topic frees space. Retention cannot do that for small partitions, because it deletes only whole segments.
 */
export function freeSpace(topic: string, now: Snapshot, words = topic): string {
  if (hasTiers(topic, now)) return relyOnStore(topic, now, words);
  const ofQueue = shortenQueue(topic, now);
  if (ofQueue !== undefined) return ofQueue;
  const { partitionBytes, segmentBytes } = sizesOf(topic, now);
  return segmentBytes <= partitionBytes / 2 && !isOnlyCompacted(topic, now)
    ? "Enlarge the disk. If nobody needs the older half of its records, " +
        `delete it with \`quire topic update ${words} --retention-size ${sizeFlag(partitionBytes / 2)}\``
    : "Enlarge the disk. If nobody needs its records, " +
        `delete them all with \`quire topic trim ${words} --before latest\``;
}

/** Retention does not delete the backlog of an AMQP queue. */
function shortenQueue(topic: string, { queues }: Snapshot): string | undefined {
  const queue = queues.find(({ info, waiting }) => info.topic === topic && info.amqp?.ownsTopic === true && waiting > 0)
    ?.info.amqp;
  return (
    queue &&
    `Consume its AMQP queue or enlarge the disk. Otherwise limit the queue with \`quire amqp policy set\`, ` +
      `or delete its messages with \`${servedQueueCommand("purge", queue)}\``
  );
}

const hasTiers = (name: string, { topics }: Snapshot): boolean => topics.get(name)?.topic.settings.tiered !== undefined;

/** A retention size that fits the disk would delete the whole history in the store. */
function relyOnStore(topic: string, now: Snapshot, words: string): string {
  const { tier, ledBytes = 0 } = now.topics.get(topic) ?? {};
  if ((tier?.lagBytes ?? 0) > ledBytes / 2)
    return (
      "Most of its local records wait for their upload, so check the object store with `quire doctor`, " +
      "or enlarge the disk"
    );
  const size = sizeFlag(Math.max(MIB, sizesOf(topic, now).partitionBytes / 2));
  return (
    "Keep its older records only in the object store with " +
    `\`quire topic update ${words} --local-retention-size ${size}\`, or enlarge the disk`
  );
}

const isOnlyCompacted = (name: string, { topics }: Snapshot): boolean =>
  !hasRetention(topics.get(name)?.topic.settings ?? {});

/** Returns the average size of a topic's replicas, and the size of its segments. */
function sizesOf(
  name: string,
  { topics }: Snapshot,
): { readonly partitionBytes: number; readonly segmentBytes: number } {
  const state = topics.get(name);
  if (state === undefined) return { partitionBytes: 0, segmentBytes: MIB };
  const { topic, ledBytes, reportedBytes } = state;
  return {
    partitionBytes: (ledBytes ?? reportedBytes / topic.replicas) / topic.partitions,
    segmentBytes: topic.settings.segmentBytes,
  };
}

/** Rounds down to two digits, so that the command does not change with every snapshot. */
function sizeFlag(bytes: number): string {
  const [unit, count] = bytes >= 10_240 * MIB ? ["GiB", bytes / (1_024 * MIB)] : ["MiB", bytes / MIB];
  const step = 10 ** Math.max(0, Math.floor(Math.log10(count)) - 1);
  return `${Math.floor(count / step) * step}${unit}`;
}
