import { abandonTimeOf } from "../../../base/queues/abandonment-rules.ts";
import { QUEUE_BEHIND_MS } from "../../../base/queues/job-states.ts";
import { hasTenantLimits, isLimited } from "../../../base/queues/queue-settings.ts";
import { describeQueue } from "../../../base/queues/served-queue.ts";
import { servedQueueCommand } from "../../../base/queues/served-queue-guards.ts";
import { filterSliced, type Sliced, visitEach } from "../../../base/scheduler/sliced.ts";
import { capitalized } from "../../../base/text/capitalized.ts";
import { formatDuration, plural } from "../../../base/text/format.ts";
import { isCompanionGroup } from "../../../base/topics/companion-topic.ts";
import { titleOf } from "../../../base/topics/display-name.ts";
import { queueWords } from "../../../base/topics/name-words.ts";
import type { QueueProgress } from "../queue-progress.ts";
import type { Findings } from "./findings.ts";
import { type Problem, UNUSED_MS } from "./problem.ts";

/** Applications stop and start workers, for example for a new release. */
const NO_WORKER_MS = 60_000;
/** After a change of leaders, workers need this time to connect again. */
const RESUME_MS = 10_000;
/** Dead letters stop being a problem when none has arrived for this time, because some groups keep theirs for weeks. */
const DEAD_LETTER_MS = 900_000;

type Finding = Omit<Problem, "topic" | "group">;

/** A group with the words that name it in a sentence and in a command. */
interface Subject extends QueueProgress {
  readonly title: string;
  readonly words: string;
}

/**
 * Finds queue groups whose jobs do not run, or end as dead letters. Long waits are a problem of their own only if no
 * other explains them.
 */
export function* queueProblems(findings: Findings): Sliced<Problem[]> {
  const problems: Problem[] = [];
  yield* visitEach(yield* filterSliced(findings.now.queues, mayHaveProblem), (progress) => {
    const { topic, name, settings } = progress.info;
    const named = { topic, group: name, display: findings.names?.ofQueue(progress.info) };
    const queue = { ...progress, title: capitalized(titleOf(named)), words: queueWords(named) };
    const stopped =
      abandoned(queue, findings) ??
      (settings.paused ? undefined : (noWorker(queue, findings) ?? full(queue, findings)));
    const isExplained = settings.paused || stopped !== undefined || queue.heldKeys > 0;
    const found = [
      stopped,
      isExplained ? undefined : behind(queue, findings),
      keysHeld(queue, findings) ?? deadLetters(queue, findings),
    ];
    for (const finding of found) if (finding !== undefined) problems.push({ ...finding, topic, group: name });
  });
  return problems;
}

/** Leaves out empty groups, and AMQP queues whose messages only wait for a consumer. Both come in thousands. */
function mayHaveProblem(queue: QueueProgress): boolean {
  if (queue.dead + queue.fullPartitions > 0) return true;
  const { info, waiting, workers, heldKeys, donePerSecond = 0, unusedSinceMs = 0 } = queue;
  // Brokers run these jobs, and report them as DELAYED_MESSAGES_STUCK.
  if (isCompanionGroup(info)) return false;
  return waiting > 0 && (info.amqp?.ownsTopic !== true || workers + heldKeys + donePerSecond + unusedSinceMs > 0);
}

const waits = (count: number): string => plural(count, "job waits", "jobs wait");

const deletion = ({ amqp }: Subject["info"], words: string): string =>
  amqp === undefined ? `quire queue delete ${words}` : servedQueueCommand("delete", amqp);

/** Warns from a fifth of the time on, also about a paused group. */
function abandoned({ info, title, words, unusedSinceMs }: Subject, { now }: Findings): Finding | undefined {
  const limitMs = abandonTimeOf(info.settings);
  if (unusedSinceMs === undefined) return undefined;
  const unusedMs = now.measuredMs - unusedSinceMs;
  if (unusedMs < limitMs / 5) return undefined;
  const effect =
    unusedMs < limitMs
      ? `in ${formatDuration(limitMs - unusedMs)}, retention begins to discard`
      : "retention now discards";
  return {
    kind: "QUEUE_ABANDONED",
    summary: `${title} has had no worker for ${formatDuration(unusedMs)}; ${effect} its jobs`,
    remedy:
      `Start its workers, keep its jobs with \`quire queue update ${words} --abandon-after 0\`, ` +
      `or run \`${deletion(info, words)}\``,
    sinceMs: unusedSinceMs,
  };
}

function noWorker(
  { info, title, words, waiting, workers, oldestWaitingMs, donePerSecond = 0 }: Subject,
  { seen }: Findings,
): Finding | undefined {
  // A backlog without consumers is an ordinary use of an AMQP queue, for example for delays.
  if (info.amqp?.ownsTopic === true || waiting === 0 || workers > 0 || donePerSecond > 0) return undefined;
  const sinceMs = seen.ongoingSince(`queue ${info.id} has no worker`, NO_WORKER_MS);
  if (sinceMs === undefined) return undefined;
  return {
    kind: "QUEUE_NO_WORKER",
    summary: `${title} has no worker, and ${waits(waiting)}, the oldest for ${formatDuration(oldestWaitingMs)}`,
    remedy:
      `Start its workers; \`quire queue jobs ${words} --state waiting\` lists the jobs` +
      (oldestWaitingMs < UNUSED_MS
        ? ""
        : `. They keep retention from deleting records, so run \`${deletion(info, words)}\` if nobody needs them`),
    sinceMs,
  };
}

function full({ info, title, words, fullPartitions }: Subject, { seen }: Findings): Finding | undefined {
  const sinceMs = fullPartitions > 0 ? seen.ongoingSince(`queue ${info.id} is full`, RESUME_MS) : undefined;
  if (sinceMs === undefined) return undefined;
  if (info.amqp?.rules.deadLetterExchange !== undefined) {
    return {
      kind: "QUEUE_FULL",
      summary:
        `The dead letters of ${describeQueue(info.amqp)} wait, ` +
        `because a target of exchange '${info.amqp.rules.deadLetterExchange}' refuses them`,
      remedy:
        "Consume from that target, or raise its length limit; the broker's log names it. " +
        "If an access rule is the cause, ROUTE_SUSPENDED names it",
      sinceMs,
    };
  }
  return {
    kind: "QUEUE_FULL",
    summary:
      `${title} begins no new jobs in ${plural(fullPartitions, "partition")}, ` +
      "because too many jobs have failed or run there",
    remedy: `Read the errors with \`quire queue jobs ${words} --state retrying\`, and repair their cause`,
    sinceMs,
  };
}

function behind(
  { info, title, words, waiting, workers, oldestWaitingMs, donePerSecond = 0 }: Subject,
  { seen }: Findings,
): Finding | undefined {
  if (oldestWaitingMs < QUEUE_BEHIND_MS || (workers === 0 && donePerSecond === 0)) return undefined;
  const sinceMs = seen.ongoingSince(`queue ${info.id} is behind`, RESUME_MS);
  if (sinceMs === undefined) return undefined;
  const more =
    isLimited(info.settings) || hasTenantLimits(info.settings)
      ? "raise the limits of the group with `quire queue update`, or start more workers"
      : "start more workers";
  return {
    kind: "QUEUE_BEHIND",
    summary: `${title} is behind: ${waits(waiting)}, the oldest for ${formatDuration(oldestWaitingMs)}`,
    remedy: `Look for jobs that hang with \`quire queue jobs ${words} --state running\`. If there are none, ${more}`,
    sinceMs,
  };
}

const resolveRemedy = (words: string): string =>
  `Read the errors with \`quire queue dead list ${words}\`, repair their cause, ` +
  "and then retry or discard the dead letters";

function keysHeld({ info, title, words, heldKeys }: Subject, { seen }: Findings): Finding | undefined {
  if (heldKeys === 0) return undefined;
  return {
    kind: "QUEUE_KEYS_HELD",
    summary:
      `${title} runs no jobs of ${plural(heldKeys, "key")}, ` +
      `because ${heldKeys === 1 ? "a dead letter holds it" : "dead letters hold them"}`,
    remedy: resolveRemedy(words),
    sinceMs: seen.since(`queue ${info.id} holds keys`),
  };
}

function deadLetters({ info, title, words, dead, deadLetterAgeMs }: Subject, { seen }: Findings): Finding | undefined {
  if (dead === 0 || deadLetterAgeMs === undefined || deadLetterAgeMs >= DEAD_LETTER_MS) return undefined;
  return {
    kind: "QUEUE_DEAD_LETTERS",
    summary: `${title} has recently given up jobs, and has ${plural(dead, "dead letter")}`,
    remedy: resolveRemedy(words),
    sinceMs: seen.since(`queue ${info.id} has new dead letters`),
  };
}
