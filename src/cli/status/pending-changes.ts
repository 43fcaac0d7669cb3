/** Finds out whether the change of a topic is in effect. The controller accepts it before its partitions follow. */

import { toQuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { systemClock } from "../../base/system-ports.ts";
import { delay } from "../../base/waiting.ts";
import type { Quire, TopicDescription } from "../../client/index.ts";
import { formerQuorums, pendingPartitions, pendingQuorums } from "../../console/web/model/pending-change.ts";
import { forEachLimited } from "../../tools/backup/for-each-limited.ts";
import { paragraph, plural, print, printJson, printMessage } from "../output/print.ts";

/** Partitions with all their brokers change their quorums and elect their first leaders within this time. */
const EFFECT_MS_MAX = 3_000;
const POLL_MS = 100;
const TOPICS_AT_A_TIME = 32;
/** A list explains this many pending changes, and counts the others. */
const EXPLAINED_MAX = 10;

export interface Expected {
  /** Whether the change has named N, W or R. */
  readonly quorums: boolean;
  /** The number of the first new partition. */
  readonly firstNew: number;
}

/**
 * Waits briefly for a change to take effect. Returns a sentence for each part that has not, with what it waits for.
 *
 * @param changed the answer to the change
 */
export async function pendingChanges(
  quire: Quire,
  changed: TopicDescription,
  { quorums, firstNew }: Expected,
  clock: Clock = systemClock,
): Promise<string[]> {
  const pendingIn = (topic: TopicDescription): string[] =>
    [
      quorums ? (pendingQuorums(topic) ?? unconfirmedQuorums(topic, firstNew)) : undefined,
      pendingPartitions(topic, firstNew),
    ].flatMap((sentence) => sentence ?? []);
  if (!quorums && pendingIn(changed).length === 0) return [];
  const deadlineMs = clock.monotonicMs() + EFFECT_MS_MAX;
  for (; ; await delay(clock, POLL_MS)) {
    let topic: TopicDescription;
    try {
      topic = await quire.topic(changed.name).describe({ replicaStates: true });
    } catch (thrown) {
      // The change is made, so the command must not fail.
      return [`Unknown whether the change of topic ${changed.name} is in effect: ${toQuireError(thrown).message}`];
    }
    const isOutdated = topic.topicId === changed.topicId && topic.version < changed.version;
    const pending = isOutdated ? [`Not all brokers know the change of topic ${changed.name} yet.`] : pendingIn(topic);
    // Moves take as long as their data needs.
    const isMoving = !isOutdated && topic.partitionStates.some(({ target }) => target !== undefined);
    if (pending.length === 0 || isMoving || clock.monotonicMs() >= deadlineMs) return pending;
  }
}

/**
 * Like `pendingChanges`, for topics whose partitions, replicas or quorums were changed.
 *
 * @param before their former states
 */
export async function pendingInTopics(quire: Quire, before: readonly TopicDescription[]): Promise<string[]> {
  const pending: string[][] = before.map(() => []);
  await forEachLimited([...before.entries()], TOPICS_AT_A_TIME, async ([at, topic]) => {
    const changed = { ...topic, version: topic.version + 1 };
    pending[at] = await pendingChanges(quire, changed, { quorums: true, firstNew: topic.partitions });
  });
  return pending.flat();
}

/**
 * Returns a sentence for each listed topic whose quorums are not in effect, with what the change waits for.
 *
 * @param listed the result of `Quire.topics` with `quorumsInEffect`
 */
export async function pendingInList(quire: Quire, listed: readonly TopicDescription[]): Promise<string[]> {
  const waiting = listed.filter((topic) => formerQuorums(topic) !== undefined);
  const explain = async (topic: TopicDescription): Promise<string | undefined> => {
    const described = quire.topic(topic.name).describe({ replicaStates: true, timeoutMs: EFFECT_MS_MAX });
    // After a failure, the list still shows that the change is pending. Only the reason is less exact.
    return pendingQuorums(await described.catch(() => topic));
  };
  const sentences = await Promise.all(waiting.slice(0, EXPLAINED_MAX).map(explain));
  const others = waiting.length - EXPLAINED_MAX;
  if (others > 0)
    sentences.push(
      `The quorums of ${plural(others, "more topic")} are not in effect either. ` +
        "quire topic list --json shows them as quorumsInEffect.",
    );
  return sentences.flatMap((sentence) => sentence ?? []);
}

/** The quorums of a partition are unknown if its brokers are down. Only a leader changes them. */
function unconfirmedQuorums(topic: TopicDescription, firstNew: number): string | undefined {
  const leaderless = pendingPartitions({ ...topic, partitionStates: topic.partitionStates.slice(0, firstNew) });
  return leaderless && `The quorums of a partition change only while it has a leader. ${leaderless}`;
}

/** Prints the result of a change for a program. The field `pending` is present only if a part is not in effect. */
export function printJsonWith(result: object, pending: readonly string[]): void {
  printJson({ ...result, ...(pending.length > 0 && { pending }) });
  for (const sentence of pending) printMessage(sentence);
}

export function printPending(pending: readonly string[]): void {
  for (const sentence of pending) print(`\n${paragraph(sentence)}`);
}
