import { isDeepStrictEqual } from "node:util";
import { QuireError } from "../../base/errors.ts";
import type { QueueDescription } from "../../client/index.ts";
import { configureQueue } from "./configure-queue.ts";
import type { FollowedGroup } from "./copy-finished-jobs.ts";
import { queueSubject } from "./findings.ts";
import { at, attempt, type MirrorContext } from "./mirror-context.ts";
import { type Configured, copyJobs, TopicJobs } from "./topic-jobs.ts";
import type { TopicMirror } from "./topic-mirror.ts";

const DELETED =
  "was deleted in the source; " +
  "delete it in the target too, where its unfinished jobs keep retention from deleting records";

/**
 * Copies the queue groups of topics: their settings, their job details and their finished jobs. Returns the groups, or
 * undefined if they cannot be listed.
 *
 * @param previous the last list that was returned
 */
export async function mirrorQueues(
  context: MirrorContext,
  topics: ReadonlyMap<string, TopicMirror>,
  previous: readonly QueueDescription[],
): Promise<readonly QueueDescription[] | undefined> {
  const { source, target, choice, findings } = context;
  const running = (): TopicMirror[] => [...topics.values()].filter(({ isRunning }) => isRunning);
  let groups = undefined as readonly QueueDescription[] | undefined;
  let copies: readonly QueueDescription[] = [];
  await attempt(context, "queue groups", async () => {
    const chosen = (await at("source", source.queues())).filter(
      ({ topic, group }) => topics.get(topic)?.isRunning === true && choice.hasGroup(group),
    );
    copies = chosen.length === 0 ? [] : await at("target", target.queues());
    groups = chosen;
    const subjects = new Set(groups.length === 0 ? [] : running().map((mirror) => subjectOf(mirror.source.name)));
    findings.forget((subject) => subject.startsWith(subjectOf("")) && !subjects.has(subject));
  });
  if (groups === undefined) return undefined;
  const existing = new Set<string>(groups.map(queueSubject));
  for (const gone of previous)
    if (topics.get(gone.topic)?.isRunning === true && !existing.has(queueSubject(gone)))
      findings.notice(queueSubject(gone), DELETED);
  // Only now, because the notices above need the names of the deleted queues.
  findings.nameQueues(groups);
  const groupsByTopic = byTopic(groups);
  const copiesByTopic = byTopic(copies);
  // A topic without groups may have parents whose first worker has not started yet.
  const all = (existing.size === 0 ? [] : running()).map(
    (mirror) => new TopicJobs(context, mirror, subjectOf(mirror.source.name)),
  );
  const follow = (mirror: TopicMirror): Promise<Configured> =>
    configureGroups(context, mirror, {
      groups: groupsByTopic.get(mirror.source.name) ?? [],
      copies: copiesByTopic.get(mirror.copy.name) ?? [],
    });
  await copyJobs(all, follow);
  return groups;
}

const subjectOf = (topic: string): string => `queue groups of ${topic}`;

function byTopic(groups: readonly QueueDescription[]): Map<string, QueueDescription[]> {
  const found = new Map(groups.map(({ topic }): [string, QueueDescription[]] => [topic, []]));
  for (const group of groups) found.get(group.topic)?.push(group);
  return found;
}

async function configureGroups(
  context: MirrorContext,
  mirror: TopicMirror,
  { groups, copies }: Record<"groups" | "copies", readonly QueueDescription[]>,
): Promise<Configured> {
  const followed = new Map<string, FollowedGroup>();
  let refusal: QuireError | undefined;
  for (const original of groups) {
    const copy = copies.find(({ group }) => group === original.group);
    if (copy?.amqpQueue !== undefined) {
      context.findings.notice(queueSubject(original), "serves an AMQP queue in the target, so it is not copied");
      continue;
    }
    if (copy !== undefined && copy.workers.length > 0) {
      context.findings.notice(queueSubject(original), "has workers in the target, so it is not copied");
      continue;
    }
    if (copy === undefined || (context.followsSettings && !isDeepStrictEqual(copy.keepFinished, original.keepFinished)))
      mirror.details.reset();
    try {
      await configureQueue(context, mirror.copy.name, original, copy);
      followed.set(original.group, {
        mayHoldKeys: original.afterDeadLetter === "hold" || original.heldKeys + (copy?.heldKeys ?? 0) > 0,
      });
    } catch (thrown) {
      if (!(thrown instanceof QuireError && thrown.retry === "never")) throw thrown;
      refusal ??= thrown;
    }
  }
  return { followed, refusal };
}
