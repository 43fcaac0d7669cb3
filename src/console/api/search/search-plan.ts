import type { Clock } from "../../../base/ports.ts";
import type { GrownTopic } from "../../../base/topics/growth.ts";
import { delay } from "../../../base/waiting.ts";
import type { Topic } from "../../../client/index.ts";
import type { RecordDecoder } from "../../../tools/registry/record-decoder.ts";
import type { OneAtATime } from "../one-at-a-time.ts";
import { PartitionCursor } from "./partition-cursor.ts";
import { type ResumePoint, resumeToken } from "./resume-token.ts";
import { partitionsOf, type SearchRequest, type SearchStart } from "./search-request.ts";

/** The time limit for the offsets of all partitions, also for those of a time. */
export const OFFSETS_TIMEOUT_MS = 10_000;
/** The time that a search waits for partitions without a leader. An election is usually shorter. */
const LEADERS_TIMEOUT_MS = 3_000;
const LEADERS_RETRY_MS = 200;

export interface SearchParts {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Brokers read from their disks to find the offset of a time, so only one search at a time asks for it. */
  readonly timeLookups: OneAtATime;
  readonly decoder?: RecordDecoder | undefined;
}

/** The partitions of a search, and where it begins in each of them. */
export interface SearchPlan {
  readonly cursors: readonly PartitionCursor[];
  readonly sinceMs: number;
  /** The partitions that have no leader and are not searched. */
  readonly unavailable: readonly number[];
  /** Returns the token with which another search continues this one. Undefined if every record was searched. */
  resume(): string | undefined;
}

/** @throws QuireError TOPIC_NOT_FOUND, PARTITION_NOT_FOUND, or DEADLINE if the leaders do not answer */
export async function planSearch(
  topic: Topic<unknown>,
  search: SearchRequest,
  { clock, signal, timeLookups }: SearchParts,
): Promise<SearchPlan> {
  const { leaderless, ...grown } = await partitionsOfTopic(topic, clock, signal);
  const count = grown.partitions;
  const start = startOf(search.start, count);
  const chosen = partitionsToSearch(search, topic.name, grown).filter(
    (partition) => start.positions[partition] !== undefined,
  );
  const unavailable = chosen.filter((partition) => leaderless.has(partition));
  const partitions = chosen.filter((partition) => !leaderless.has(partition));
  const { isBackward, sinceMs } = start;
  const cursors: PartitionCursor[] = [];
  if (partitions.length > 0) {
    const limits = { partitions, signal, timeoutMs: OFFSETS_TIMEOUT_MS };
    const [earliest, latest] = await Promise.all([topic.offsets("earliest", limits), topic.offsets("latest", limits)]);
    const times = start.isTime
      ? await timeLookups.run(() => topic.offsets({ timestampMs: sinceMs }, limits))
      : undefined;
    for (const partition of partitions) {
      const first = earliest.get(partition) ?? 0;
      const end = latest.get(partition) ?? 0;
      const position = start.positions[partition] ?? 0;
      const range = isBackward
        ? { from: first, to: Math.min(position, end) }
        : { from: Math.max(first, position, times?.get(partition) ?? 0), to: end };
      cursors.push(new PartitionCursor(partition, isBackward, range));
    }
  }
  const resume = (): string | undefined => {
    const positions: (number | undefined)[] = Array.from({ length: count }, () => undefined);
    for (const partition of unavailable) positions[partition] = start.positions[partition];
    for (const { partition, resumeAt } of cursors) positions[partition] = resumeAt;
    return positions.every((position) => position === undefined)
      ? undefined
      : resumeToken({ isBackward, sinceMs, positions });
  };
  return { cursors, sinceMs, unavailable, resume };
}

/**
 * Added partitions can move a key. A continued search therefore includes the partitions that it has not finished,
 * whatever the key's partition is now.
 */
function partitionsToSearch(search: SearchRequest, topic: string, grown: GrownTopic): readonly number[] {
  const { start, partition } = search;
  const present = partitionsOf(search, topic, grown);
  if (partition !== undefined || typeof start === "string" || !("positions" in start)) return present;
  const unfinished = start.positions
    .slice(0, grown.partitions)
    .flatMap((position, at) => (position === undefined ? [] : at));
  return [...new Set([...unfinished, ...present])];
}

/** Returns the positions at which a search begins. They may lie outside of the partition. */
function startOf(start: SearchStart, count: number): ResumePoint & { readonly isTime: boolean } {
  const everywhere = (position: number): number[] => Array.from({ length: count }, () => position);
  if (start === "newest")
    return { isBackward: true, sinceMs: 0, positions: everywhere(Number.MAX_SAFE_INTEGER), isTime: false };
  if (typeof start === "string") return { isBackward: false, sinceMs: 0, positions: everywhere(0), isTime: false };
  if ("offset" in start) return { isBackward: false, sinceMs: 0, positions: everywhere(start.offset), isTime: false };
  if ("timestampMs" in start)
    return { isBackward: false, sinceMs: start.timestampMs, positions: everywhere(0), isTime: true };
  // Partitions that were added since the search began have only newer records, which a search backward does not
  // include.
  const added = everywhere(0).slice(start.positions.length);
  return { ...start, positions: start.isBackward ? start.positions : [...start.positions, ...added], isTime: false };
}

/**
 * Returns the number of partitions, the growths, and the partitions that still have no leader after the time of an
 * election.
 */
export async function partitionsOfTopic(
  topic: Topic<unknown>,
  clock: Clock,
  signal: AbortSignal,
): Promise<GrownTopic & { readonly leaderless: ReadonlySet<number> }> {
  const deadlineMs = clock.monotonicMs() + LEADERS_TIMEOUT_MS;
  for (;;) {
    const { partitionStates: states, growths } = await topic.describe({ signal });
    const leaderless = states.filter(({ leader }) => leader === undefined).map(({ partition }) => partition);
    if (leaderless.length === 0 || clock.monotonicMs() >= deadlineMs)
      return { partitions: states.length, growths, leaderless: new Set(leaderless) };
    await delay(clock, LEADERS_RETRY_MS);
  }
}
