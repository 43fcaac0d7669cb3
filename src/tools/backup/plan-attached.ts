/**
 * Fits the backup of a topic to the records that `quire restore --attach` has brought from the object store. Either may
 * be the newer one.
 */
import { sumOf } from "../../base/algorithms/sum-of.ts";
import { QuireError } from "../../base/errors.ts";
import type { FinishedJobs } from "../../client/backup/backup-calls.ts";
import type { Quire, TopicDescription } from "../../client/index.ts";
import type { PartitionPoint, RestorePoint, TopicPoint } from "./restore-point.ts";
import { savedTitle } from "./saved-title.ts";

interface AttachedPartitionPlan {
  /** The offset after the attached records. */
  readonly endOffset: number;
  /** The first attached record that may be an unfinished job or a dead letter, or commit a saved half message. */
  readonly indexFrom: number;
}

export interface AttachedPlan {
  /** Each partition ends where the longer of the two does. */
  readonly source: TopicPoint;
  readonly partitions: readonly AttachedPartitionPlan[];
  readonly warnings: readonly string[];
}

const ADDED_PARTITION: PartitionPoint = {
  startOffset: 0,
  endOffset: 0,
  carried: [],
  chunks: [],
  groups: [],
  omitted: [],
};

/** The deletion of an attached topic deletes its history, so no error may advise it. */
export function refuseAttached(
  topic: string,
  saved: string,
  problem: string,
  remedy = "choose other topics with --topic",
): never {
  const message =
    `topic ${topic} is attached from the object store, and ${problem}; ` +
    `${remedy}, or restore under another name with --rename ${saved}=NAME`;
  throw new QuireError("TOPIC_ALREADY_EXISTS", message, { details: { topic } });
}

/** Returns undefined unless `found` is the saved topic, attached. @throws QuireError TOPIC_ALREADY_EXISTS */
export async function planAttached(
  quire: Quire,
  found: TopicDescription,
  saved: TopicPoint,
  point: RestorePoint,
): Promise<AttachedPlan | undefined> {
  const { name: topic, topicId } = found;
  if (topicId !== saved.topicId || found.settings.tiered === undefined) return undefined;
  const places = Array.from({ length: found.partitions }, (_, partition) => ({ topic, topicId, partition }));
  const { partitions: now } = await (await quire.backupCalls()).capture(places);
  if (point.clusterId === quire.clusterId && !now.some(({ attached }) => attached)) return undefined;
  const refuse = (problem: string, remedy?: string): never => refuseAttached(topic, saved.name, problem, remedy);
  if (now.some(({ attached }) => attached?.readOnly))
    refuse("is read-only", "run quire restore --attach --take-over first");
  if (found.partitions < saved.partitions.length)
    refuse(`has ${found.partitions} partitions instead of ${saved.partitions.length}`, "add the others");
  const firstIntact: number[] = [];
  for (const at of places) {
    const { logStartOffset = 0, compactedOffset = 0 } = await quire.copier().read(at, 0, { bytesMax: 0 });
    firstIntact.push(Math.max(logStartOffset, compactedOffset));
  }
  const joined = now.map(({ attached }, at) => ({
    at,
    partition: saved.partitions[at] ?? ADDED_PARTITION,
    endOffset: attached?.endOffset ?? 0,
  }));
  const isNewer = joined.some(({ partition, endOffset }) => endOffset > partition.endOffset);
  if (isNewer && point.laterBackup !== undefined) refuse("has records after the chosen time", "leave out --time");
  const intactFrom = (at: number): number => Math.min(firstIntact[at] ?? 0, joined[at]?.endOffset ?? 0);
  const gone = sumOf(saved.queues, ({ jobs }) =>
    sumOf(joined, ({ at, partition }) => countOpen(jobs[at] ?? [], Math.min(intactFrom(at), partition.endOffset))),
  );
  const writer = now.find(({ attached }) => attached && attached.clusterId !== point.clusterId)?.attached?.clusterId;
  const warnings = [
    isNewer &&
      `topic ${topic} keeps its attached records that are newer than the backup, and its groups process them again`,
    writer !== undefined &&
      `cluster ${writer} wrote the attached records of ${topic}; ` +
        "if it continued the topic after the backup, the saved offsets may name other records",
    gone > 0 &&
      `retention or compaction of the attached topic ${topic} has passed unfinished jobs or dead letters of the ` +
        `backup (${gone}); to get them, also restore with --topic ${saved.name} --rename ${saved.name}=NAME`,
  ];
  // A dead letter without its record would stop retention.
  const withRecords = (pages: readonly FinishedJobs[], at: number) =>
    pages.map((page) => ({ ...page, deadLetters: page.deadLetters.filter(({ offset }) => offset >= intactFrom(at)) }));
  return {
    source: {
      ...saved,
      partitions: joined.map(({ partition, endOffset }) => ({
        ...partition,
        endOffset: Math.max(partition.endOffset, endOffset),
      })),
      queues: saved.queues.map((queue) => ({ ...queue, jobs: queue.jobs.map(withRecords) })),
    },
    partitions: joined.map(({ at, partition, endOffset }) => ({
      endOffset,
      indexFrom: Math.min(
        partition.halfMessages?.length ? partition.endOffset : endOffset,
        ...saved.queues.map(({ jobs }) => firstOpen(jobs[at] ?? [])),
      ),
    })),
    warnings: warnings.filter((warning) => warning !== false),
  };
}

/** Counts the unfinished jobs and dead letters before an offset. */
const countOpen = (pages: readonly FinishedJobs[], end: number): number =>
  end -
  sumOf(
    pages,
    ({ finished, deadLetters }) =>
      sumOf(finished, ({ from, to }) => Math.max(0, Math.min(to, end) - from)) -
      deadLetters.filter(({ offset }) => offset < end).length,
  );

function firstOpen([page]: readonly FinishedJobs[]): number {
  const range = page?.finished[0];
  return range?.from === 0 ? Math.min(range.to, page?.deadLetters[0]?.offset ?? range.to) : 0;
}

/**
 * Names the right order of the commands while it can still be followed. A store that cannot be asked must not stop a
 * restore.
 */
export async function unattachedWarnings(quire: Quire, topics: readonly TopicPoint[]): Promise<string[]> {
  const tiered = topics.filter(({ settings }) => settings.tiered !== undefined);
  if (tiered.length === 0) return [];
  const contents = await (await quire.storeCalls())
    .glance()
    .catch((thrown: unknown) => (thrown instanceof QuireError ? undefined : Promise.reject(thrown)));
  const stored = new Set(contents?.topics.map(({ topicId }) => topicId));
  return tiered
    .filter(({ topicId }) => stored.has(topicId))
    .map(
      (topic) =>
        `the object store has ${savedTitle(topic)} too, perhaps with newer records; ` +
        "if its cluster is lost, run quire restore --attach --take-over before this restore",
    );
}
