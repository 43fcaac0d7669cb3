import { formatCount, formatDuration, plural } from "../../../base/text/format.js";
import { shellWord } from "../../../base/text/shell-word.js";
import { groupKeyOf, readsWithoutOwners } from "../group-facts.js";
import {
  type GroupProgress,
  isUnread,
  longestStalled,
  ownerOf,
  progressOf,
  type StalledAt,
} from "../group-progress.js";
import type { GroupState, Snapshot } from "../snapshot.js";
import type { Findings } from "./findings.js";
import type { Problem } from "./problem.js";

/** A consumer may work on one record for this time. */
const STUCK_MS = 30_000;
/** Applications stop and start consumers, for example for a new release. */
const UNCONSUMED_MS = 60_000;
/** After a restart of the cluster or of a consumer, groups need this time to go on. */
const RESUME_MS = 10_000;
const BEHIND_MS = 30_000;
/**
 * A group falls behind if it processes less than 95 % of what arrives: its lag then grows by 0.05 seconds per second.
 */
const GROWTH = 0.05;
const GROWTH_MS_MIN = 20_000;

/**
 * Finds consumer groups that make no progress or fall behind. Records that no consumer reads are a problem of their
 * own, which hides no other.
 */
export function* groupProblems(findings: Findings): Iterable<Problem> {
  const { now } = findings;
  for (const group of now.groups.values()) {
    if (group.reports.every(({ lagRecords }) => lagRecords === 0)) continue;
    const progress = progressOfConsumers(group, now);
    const unread = longestStalled(group.reports.filter((report) => isUnread(group, report, now)));
    const problems = [
      progress.stalled === undefined ? behind(progress, findings) : stuck(group, progress.stalled, findings),
      unread && unconsumed(group, unread, findings),
    ];
    for (const problem of problems)
      if (problem !== undefined) yield { ...problem, group: group.info.name, ...(group.info.kafka && { kafka: true }) };
  }
}

/** Returns the names of a group: at the beginning of a sentence, in a snapshot, and in a command. */
function namesOf({ info }: GroupState): { title: string; key: string; argument: string } {
  const { name, kafka } = info;
  const key = groupKeyOf(info);
  return kafka
    ? { title: `Kafka group ${name}`, key, argument: `--kafka ${shellWord(name)}` }
    : { title: `Consumer group ${name}`, key, argument: name };
}

/** Returns the progress of a group without the records that no consumer reads. */
function progressOfConsumers(group: GroupState, snapshot: Snapshot): GroupProgress {
  const reports = group.reports.filter((report) => !isUnread(group, report, snapshot));
  return progressOf(reports.length === group.reports.length ? group : { ...group, reports }, snapshot);
}

function stuck(group: GroupState, stalled: StalledAt, { now, seen }: Findings): Problem | undefined {
  const { members } = group.info;
  const { title, key } = namesOf(group);
  const { topic, partition, offset, sinceMs } = stalled;
  const owner = ownerOf(group, stalled, now);
  if (
    (owner === undefined && !readsWithoutOwners(group.info, topic)) ||
    seen.ongoingSince(`group ${key} is stuck`, RESUME_MS) === undefined ||
    now.measuredMs - sinceMs < STUCK_MS
  )
    return undefined;
  const clientId = members.get(owner ?? "")?.clientId ?? "";
  const consumer =
    owner === undefined ? "its consumer" : `consumer ${clientId === "" ? owner : `${clientId} (${owner})`}`;
  return {
    kind: "GROUP_STUCK",
    summary:
      `${title} is stuck at record ${formatCount(offset)} of topic ${topic}, partition ${partition}: ` +
      `${consumer} does not finish it`,
    remedy:
      "Look at the log of this consumer, " +
      `and read the record with \`quire consume ${topic} --partition ${partition} --from ${offset} --count 1\``,
    sinceMs,
    topic,
  };
}

function unconsumed(
  group: GroupState,
  { topic, partition, sinceMs }: StalledAt,
  { now, seen }: Findings,
): Problem | undefined {
  const { members } = group.info;
  const { title, key, argument } = namesOf(group);
  // During a rebalance, some partitions of a group briefly have no owner.
  if (
    seen.ongoingSince(`group ${key} has no owner of a partition`, RESUME_MS) === undefined ||
    now.measuredMs - sinceMs < UNCONSUMED_MS
  )
    return undefined;
  const waiting = group.reports.reduce((sum, report) => sum + (report.topic === topic ? report.lagRecords : 0), 0);
  const wait = `${plural(waiting, "record")} ${waiting === 1 ? "waits" : "wait"}`;
  return members.size === 0
    ? {
        kind: "GROUP_UNCONSUMED",
        summary: `${title} has no consumers, and ${wait} in topic ${topic}`,
        remedy: `Start its consumers, or run \`quire group delete ${argument}\` if nobody needs it any more`,
        sinceMs,
        topic,
      }
    : {
        kind: "GROUP_UNCONSUMED",
        summary:
          `No consumer of group ${group.info.name} reads partition ${partition} of topic ${topic}, ` +
          "where records wait",
        remedy: `Run \`quire group describe ${argument}\`, and check which topics its consumers subscribe to`,
        sinceMs,
        topic,
      };
}

function behind(
  { group, lagMs, lagRecords = 0, topics }: GroupProgress,
  { now, earlier, seen }: Findings,
): Problem | undefined {
  const { members } = group.info;
  const { title, key } = namesOf(group);
  if (lagMs === undefined || lagMs < BEHIND_MS || members.size === 0) return undefined;
  const before = earlier.groups.get(key);
  const lagMsBefore = before && progressOfConsumers(before, earlier).lagMs;
  const elapsedMs = now.measuredMs - earlier.measuredMs;
  if (lagMsBefore === undefined || elapsedMs < GROWTH_MS_MIN) return undefined;
  const condition = `group ${key} falls behind`;
  if (lagMs - lagMsBefore < (seen.wasSeen(condition) ? 0 : GROWTH * elapsedMs)) return undefined;
  const sinceMs = seen.ongoingSince(condition, RESUME_MS);
  if (sinceMs === undefined) return undefined;
  const partitions = topics.reduce((sum, topic) => sum + (now.topics.get(topic)?.topic.partitions ?? 0), 0);
  // One consumer processes a record of each of its partitions at the same time. If its handler only waits, another
  // consumer adds nothing.
  return {
    kind: "GROUP_BEHIND",
    summary:
      `${title} falls further and further behind: ${plural(lagRecords, "record")} wait, ` +
      `the oldest for ${formatDuration(lagMs)}`,
    remedy:
      members.size < partitions
        ? `If the consumers use their whole processor, start more: the group has ${members.size}, ` +
          `and ${partitions} can share its partitions. ` +
          `If they wait, for example for a database, shorten the wait or add partitions with \`quire topic update\``
        : "Make the consumers faster, or add partitions with `quire topic update` and start more consumers",
    sinceMs,
  };
}
