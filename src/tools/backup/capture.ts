/**
 * Captures a consistent state of a cluster: everything of a backup but the records. README.md explains the order of the
 * steps. Commits pause meanwhile, because offsets and jobs have no history from which an earlier cut could be computed.
 */

import { authorshipIn } from "../../base/access/authors.ts";
import { QuireError } from "../../base/errors.ts";
import { backupLimits } from "../../base/limits.ts";
import type { Clock } from "../../base/ports.ts";
import { flowLimits } from "../../base/queues/flow-link.ts";
import { systemClock } from "../../base/system-ports.ts";
import { growthInProgress } from "../../base/topics/growth.ts";
import { pause } from "../../base/waiting.ts";
import type {
  BackupCalls,
  BackupPartition,
  CapturedPartition,
  FinishedJobs,
  RawQueue,
} from "../../client/backup/backup-calls.ts";
import type { TopicDescription } from "../../client/index.ts";
import type { DetailsCapture } from "./capture-details.ts";
import { forEachLimited } from "./for-each-limited.ts";
import { captureKafkaOffsets, type KafkaOffsets } from "./kafka-offsets.ts";
import { chainName, type DetailsFile, type GroupOffset, type QueueBackup } from "./manifest.ts";

export interface CapturedTopic {
  readonly description: TopicDescription;
  readonly partitions: readonly (CapturedPartition & {
    readonly kafkaGroups: readonly GroupOffset[];
    readonly details: readonly DetailsFile[];
  })[];
  readonly queues: readonly QueueBackup[];
}

export interface Capture {
  readonly topics: readonly CapturedTopic[];
  /** The cluster time at the end, and the time of this machine at the beginning. */
  readonly timeMs: number;
  readonly beganMs: number;
  /** The time for which commits have waited. */
  readonly pausedMs: number;
  readonly warnings: readonly string[];
}

/** The longest pause of each attempt. The first is short, because commits wait this long if the backup dies. */
const PAUSES_MS = [2_000, 5_000, backupLimits.pauseMsMax, backupLimits.pauseMsMax];
const CALLS_AT_ONCE = 32;
const GROWTH_CHECK_MS = 100;
const GROWTH_CHECKS_MAX = 300;
const SLOW_FLOWS =
  `the capture took more than ${flowLimits.keptMsMin / 1_000} s, or brokers forgot finished flows sooner, ` +
  "so flows that advanced meanwhile may fail after a restore; back up again, or choose fewer topics";
const EARLY_OFFSETS =
  "the offsets of Kafka's groups were read before the pause of commits, " +
  "so transactional consumers may repeat records after a restore";

export const placesOf = ({
  name,
  topicId,
  partitions,
}: Pick<TopicDescription, "name" | "topicId" | "partitions">): BackupPartition[] =>
  Array.from({ length: partitions }, (_, partition) => ({ topic: name, topicId, partition }));

/**
 * @throws QuireError NOT_READY if commits have disturbed every attempt; TOPIC_NOT_FOUND and GROUP_NOT_FOUND after a
 *   deletion during the capture
 */
export async function capture(
  calls: BackupCalls,
  isWanted: (topic: string) => boolean,
  details?: DetailsCapture,
  clock: Clock = systemClock,
): Promise<Capture> {
  const list = async (): Promise<TopicDescription[]> => await settledTopics(calls, isWanted, clock);
  // The rehearsal finds the leaders and wakes idle partitions. No commit must wait for that, or for a partition that is
  // unavailable.
  const rehearsed = await list();
  const places = rehearsed.flatMap(placesOf);
  const { partitions: seen } = await calls.capture(places);
  let needsPause = hasTransactions(seen);
  await details?.pass(places, seen);
  const early = needsPause ? await captureKafkaOffsets(calls, rehearsed) : undefined;
  for (const [attempt, pauseMs] of PAUSES_MS.entries()) {
    const isLast = attempt === PAUSES_MS.length - 1;
    // Each of Kafka's groups takes a call, so many of them fit into no pause. Older offsets are better than no backup.
    const kafka = isLast ? early : undefined;
    // The first pass may have taken long, and no commit must wait for the changes since.
    await details?.pass(places, seen);
    const beganMs = clock.wallMs();
    const token = needsPause ? await calls.pauseCommits(pauseMs) : undefined;
    const [outcome] = await Promise.allSettled([captureOnce(calls, list, clock, kafka, details)]);
    const isUndisturbed = token !== undefined && (await calls.resumeCommits(token));
    if (outcome.status === "rejected") throw outcome.reason;
    needsPause ||= hasTransactions(outcome.value.topics.flatMap(({ partitions }) => partitions));
    const tookMs = clock.wallMs() - beganMs;
    const mayLackEnds = details?.hasFlows === true && (tookMs >= flowLimits.keptMsMin || details.mayLackEnds);
    if ((needsPause && !isUndisturbed) || (mayLackEnds && !isLast)) continue;
    return {
      ...outcome.value,
      beganMs,
      pausedMs: needsPause ? tookMs : 0,
      warnings: outcome.value.warnings.concat(mayLackEnds ? SLOW_FLOWS : []),
    };
  }
  const causes = `an election, another backup, or more than ${backupLimits.pauseMsMax / 1_000} s for all partitions`;
  throw new QuireError(
    "NOT_READY",
    `transactions were committed during ${PAUSES_MS.length} captures, because of ${causes}; ` +
      "try again, or choose fewer topics",
  );
}

/** Waits until no growth lacks a fence. A child could otherwise have records whose predecessors the backup lacks. */
async function settledTopics(
  calls: BackupCalls,
  isWanted: (topic: string) => boolean,
  clock: Clock,
): Promise<TopicDescription[]> {
  for (let checks = 1; ; checks++) {
    const topics = (await calls.topics()).filter(({ name }) => isWanted(name));
    const growing = topics.find((topic) => growthInProgress(topic) !== undefined);
    if (growing === undefined) return topics;
    if (checks === GROWTH_CHECKS_MAX)
      throw new QuireError(
        "NOT_READY",
        `topic ${growing.name} is still getting new partitions; try again when all its partitions have leaders`,
      );
    await pause(clock, GROWTH_CHECK_MS, new AbortController().signal);
  }
}

const hasTransactions = (partitions: readonly CapturedPartition[]): boolean =>
  partitions.some((partition) => partition.hasTransactions);

async function captureOnce(
  calls: BackupCalls,
  list: () => Promise<TopicDescription[]>,
  clock: Clock,
  early?: KafkaOffsets,
  details?: DetailsCapture,
): Promise<Omit<Capture, "beganMs" | "pausedMs">> {
  const known = await list();
  const knownPlaces = known.flatMap(placesOf);
  const [progress, queues, kafka] = await Promise.all([
    calls.capture(knownPlaces),
    captureQueues(calls, known),
    early ?? captureKafkaOffsets(calls, known),
  ]);
  const groups = new Map(
    knownPlaces.map(({ topicId, partition }, at) => [chainName(topicId, partition), progress.partitions[at]?.groups]),
  );
  await details?.pass(knownPlaces, progress.partitions);
  // A handler may have written to a topic or partition that is newer than the first list, such as the topic for the
  // first dead letter.
  const topics = await list();
  const places = topics.flatMap(placesOf);
  const ends = await calls.capture(places, { withHalfMessages: true });
  const partitions = [...ends.partitions];
  return {
    topics: topics.map((description) => ({
      description,
      partitions: partitions.splice(0, description.partitions).map((partition, at) => {
        const chain = chainName(description.topicId, at);
        // Kafka's clients may commit an offset beyond the end.
        const kafkaGroups = (kafka.offsets.get(chain) ?? []).map((saved) => ({
          ...saved,
          offset: Math.min(saved.offset, partition.endOffset),
        }));
        return { ...partition, groups: groups.get(chain) ?? [], kafkaGroups, details: details?.filesOf(chain) ?? [] };
      }),
      queues: queues.get(description.topicId) ?? [],
    })),
    timeMs: ends.timeMs || clock.wallMs(),
    warnings: early !== undefined && early.offsets.size > 0 ? [...kafka.warnings, EARLY_OFFSETS] : kafka.warnings,
  };
}

/** Returns the queue groups by the id of their topic. */
async function captureQueues(
  calls: BackupCalls,
  topics: readonly TopicDescription[],
): Promise<Map<string, QueueBackup[]>> {
  const byTopic = new Map(topics.map(({ name }): [string, QueueBackup[]] => [name, []]));
  const sizes = new Map(topics.map(({ name, partitions }) => [name, partitions]));
  const wanted: { queue: RawQueue; partition: number; jobs: FinishedJobs[][] }[] = [];
  for (const queue of await calls.queues()) {
    const jobs: FinishedJobs[][] = [];
    byTopic.get(queue.topic)?.push({
      group: queue.group,
      settings: queue.settings,
      ...(queue.shareGroup && { shareGroup: true }),
      ...authorshipIn(queue),
      jobs,
    });
    for (let partition = 0; partition < (sizes.get(queue.topic) ?? 0); partition++)
      wanted.push({ queue, partition, jobs });
  }
  await forEachLimited(wanted, CALLS_AT_ONCE, async ({ queue, partition, jobs }) => {
    jobs[partition] = await calls.captureJobs(queue, partition);
  });
  return new Map(topics.map(({ name, topicId }) => [topicId, byTopic.get(name) ?? []]));
}
