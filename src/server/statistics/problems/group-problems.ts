import { formatCount, formatDuration, plural } from "../../../base/text/format.ts";
import { lastOperand } from "../../../base/text/shell-word.ts";
import { descendantsOf } from "../../../base/topics/growth.ts";
import { groupKeyOf, readsWithoutOwners } from "../group-facts.ts";
import {
  type GroupProgress,
  isUnread,
  longestStalled,
  ownerOf,
  progressOf,
  type StalledAt,
} from "../group-progress.ts";
import type { GroupState, Snapshot } from "../snapshot.ts";
import type { Findings } from "./findings.ts";
import { isNearFence, lagRemedy } from "./lag-remedy.ts";
import { type Problem, UNUSED_MS } from "./problem.ts";
import { topicArguments, topicTitle } from "./topic-names.ts";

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
    ? { title: `Kafka group ${name}`, key, argument: `--kafka ${lastOperand(name)}` }
    : { title: `Consumer group ${name}`, key, argument: name };
}

/** Returns the progress of a group without the records that no consumer reads. */
function progressOfConsumers(group: GroupState, snapshot: Snapshot): GroupProgress {
  const reports = group.reports.filter((report) => !isUnread(group, report, snapshot));
  return progressOf(reports.length === group.reports.length ? group : { ...group, reports }, snapshot);
}

function stuck(group: GroupState, stalled: StalledAt, { now, seen, names }: Findings): Problem | undefined {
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
      `${title} is stuck at record ${formatCount(offset)} of ${topicTitle(topic, { names })}, ` +
      `partition ${partition}: ${consumer} does not finish it${waitingFor(stalled, now)}`,
    remedy:
      "Look at the log of this consumer, and read the record with " +
      `\`quire consume ${topicArguments(topic, { names })} --partition ${partition} --from ${offset} --count 1\``,
    sinceMs,
    topic,
  };
}

/** Names the added partitions that the group gets only after this record. */
function waitingFor({ topic, partition, offset }: StalledAt, { topics }: Snapshot): string {
  const info = topics.get(topic)?.topic;
  const fences = info === undefined ? [] : descendantsOf(info, partition).map(({ fence }) => fence ?? 0);
  const ahead = fences.filter((fence) => fence > offset);
  if (ahead.length === 0) return "";
  const wait = `${plural(ahead.length, "added partition")} ${ahead.length === 1 ? "waits" : "wait"}`;
  return `, and ${wait} until offset ${formatCount(ahead.reduce((a, b) => Math.max(a, b)))} is committed`;
}

function unconsumed(
  group: GroupState,
  { topic, partition, sinceMs }: StalledAt,
  { now, seen, names }: Findings,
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
        summary: `${title} has no consumers, and ${wait} in ${topicTitle(topic, { names })}`,
        remedy:
          `Start its consumers; \`quire group describe ${argument}\` shows where they stopped` +
          (now.measuredMs - sinceMs < UNUSED_MS
            ? ""
            : `. If nobody needs the group any more, run \`quire group delete ${argument}\``),
        sinceMs,
        topic,
      }
    : {
        kind: "GROUP_UNCONSUMED",
        summary:
          `No consumer of group ${group.info.name} reads partition ${partition} of ${topicTitle(topic, { names })}, ` +
          "where records wait",
        remedy: `Run \`quire group describe ${argument}\`, and check which topics its consumers subscribe to`,
        sinceMs,
        topic,
      };
}

function behind(
  { group, lagMs, lagRecords = 0 }: GroupProgress,
  { now, earlier, seen, backlogs }: Findings,
): Problem | undefined {
  const { members, kafka, protocol } = group.info;
  const { title, key, argument } = namesOf(group);
  if (lagMs === undefined || lagMs < BEHIND_MS || members.size === 0) return undefined;
  const before = earlier.groups.get(key);
  const lagMsBefore = before && progressOfConsumers(before, earlier).lagMs;
  const elapsedMs = now.measuredMs - earlier.measuredMs;
  if (lagMsBefore === undefined || elapsedMs < GROWTH_MS_MIN) return undefined;
  const condition = `group ${key} falls behind`;
  if (lagMs - lagMsBefore < (seen.wasSeen(condition) ? 0 : GROWTH * elapsedMs)) return undefined;
  // Asked before the problem is reported, so that its first remedy already fits.
  const backlog = backlogs?.of(group.info);
  const sinceMs = seen.ongoingSince(condition, RESUME_MS);
  if (sinceMs === undefined) return undefined;
  const summary =
    `${title} falls further and further behind: ${plural(lagRecords, "record")} wait, ` +
    `the oldest for ${formatDuration(lagMs)}`;
  const topic = backlog && now.topics.get(backlog.worst.topic)?.topic;
  if (backlog === undefined || topic === undefined) {
    const remedy = `Find the partitions that lag with \`quire group describe ${argument}\``;
    return { kind: "GROUP_BEHIND", summary, remedy, sinceMs };
  }
  const clients = kafka !== undefined ? "kafka" : protocol === undefined ? "quire" : "other";
  const isOutdated =
    backlogs?.predatesGrowth(group.info, topic) === true ||
    earlier.topics.get(topic.name)?.topic.partitions !== topic.partitions ||
    isNearFence(backlog, topic);
  const remedy = lagRemedy({ members: members.size, clients, topicPartitions: topic.partitions, backlog, isOutdated });
  return { kind: "GROUP_BEHIND", summary, remedy, sinceMs, topic: topic.name };
}
