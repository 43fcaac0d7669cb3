/** Records and checks the users on whose behalf brokers write dead letters and the occurrences of schedules. */

import { implied, type Permission } from "../../../base/access/access.ts";
import type { CallContext } from "../../../base/call-context.ts";
import type { QuireError } from "../../../base/errors.ts";
import { defaultQueueSettings } from "../../../base/queues/queue-settings.ts";
import type { QueueCommand, QueueGroupInfo, ScheduleInfo } from "../../../core/cluster/queue-info.ts";
import type { Routing } from "../routing.ts";

const onTopic = (operation: "read" | "write", name: string): Permission => ({ operation, resource: "topic", name });

const toDeadLetter = ({ topic, settings }: QueueGroupInfo): Permission[] => [
  onTopic("read", topic),
  onTopic("write", settings.deadLetterTopic),
];

export const toUseDeadLetterRoute = (group: QueueGroupInfo): Permission[] =>
  group.deadLetterRoute?.isChosen === true ? toDeadLetter(group) : toDeadLetter(group).map(implied);

/**
 * Whether the dead-letter topic has a name that brokers give: `TOPIC.GROUP.dead`, or RocketMQ's `DLQ.GROUP` after a
 * namespace. Any other is the choice of a user who may read the jobs, and has only its own rules.
 */
export const hasDefaultDeadLetters = ({ topic, name, settings: { deadLetterTopic } }: QueueGroupInfo): boolean =>
  deadLetterTopic === defaultQueueSettings(topic, name).deadLetterTopic ||
  (deadLetterTopic !== name && deadLetterTopic.replace(/(^|\.)DLQ\./, "$1") === name);

/** Whether a command is from a restore. */
export const namesAuthors = (command: QueueCommand): boolean =>
  command.kind === "set-schedule"
    ? command.authors !== undefined
    : command.kind === "configure-queue" && command.by !== undefined;

/** Names the caller in a command. Runs on the controller. */
export function withAuthors(
  { authorRights, queues }: Routing,
  command: QueueCommand,
  { caller }: CallContext,
): QueueCommand {
  if (namesAuthors(command)) return command;
  const authors = authorRights.authorsFor(caller);
  if (command.kind === "set-schedule") return { ...command, authors };
  if (command.kind !== "configure-queue") return command;
  const known = queues.view.groupsOf(command.topic).find(({ name }) => name === command.name);
  // A request that repeats the present topic has needed no permission for it.
  const isRepeated = known !== undefined && command.settings.deadLetterTopic === known.settings.deadLetterTopic;
  return { ...command, by: isRepeated && !authorRights.allows(authors, toDeadLetter(known)) ? undefined : { authors } };
}

export function deadLetterRefusal({ authorRights }: Routing, group: QueueGroupInfo): QuireError | undefined {
  if (group.deadLetterRoute === undefined) return undefined;
  const { authors } = group.deadLetterRoute;
  const title = `the dead-letter route of queue group ${group.name} of topic ${group.topic}`;
  return authorRights.refusal({ kind: "dead-letter-topic", title, authors }, toUseDeadLetterRoute(group));
}

export const scheduleRefusal = (
  { authorRights }: Routing,
  { topic, name, authors }: ScheduleInfo,
): QuireError | undefined =>
  authorRights.refusal({ kind: "schedule", title: `schedule ${name} of topic ${topic}`, authors }, [
    onTopic("write", topic),
  ]);
