/**
 * The permissions that several methods need. Those that requests between brokers need too are in
 * server/routing/needs.ts.
 */

import type { Permission, Permissions } from "../../base/access/access.ts";
import { onQueue as onServedQueue, ruleNameOfVhost } from "../../base/access/scoped-rule-names.ts";
import type { Caller } from "../../base/call-context.ts";
import type { AccessCommand } from "../../core/cluster/access-info.ts";
import type { QueueGroupInfo } from "../../core/cluster/queue-info.ts";
import {
  asProducer,
  type Lookup,
  onCluster,
  onGroup,
  onJobs,
  onQueue,
  onTopic,
  queueOf,
  toFinishJobs,
} from "../../server/routing/needs.ts";
import type { JoinRequestEnter, ProgressMessage } from "../../wire/generated/messages.ts";
import type { ProduceBatch } from "../../wire/messages/messages.ts";
import { parseJobToken } from "../queues/job-token.ts";

/** Returns the permissions that a request, or a step of a stream, needs. */
export type Needs<Request> = (request: Request, lookup: Lookup, caller: Caller) => readonly Permission[];

/** Every user may call the method. */
export const anyUser = (): Permission[] => [];
/** Every user may call the method, and its handler leaves out what the user may not see. */
export const filtered = (): Permission[] => [];
/**
 * The handler passes the call's `session` to functions that check permissions and charge quotas, such as those of
 * `routing/streams`. For a stream, the pipeline only logs the caller in and counts its connection, unless the row has a
 * `usage`.
 */
export const bySession = (): Permission[] => [];
export const describesCluster = (): Permission[] => [onCluster("describe")];
export const altersCluster = (): Permission[] => [onCluster("alter")];

export const toProduce = ({ topic, batch }: ProduceBatch, lookup: Lookup): Permission[] => [
  onTopic("write", topic),
  ...asProducer(lookup, batch?.producerId ?? 0),
];

export const toSubscribe = ({ topic }: { readonly topic: string }): Permission[] => [onTopic("read", topic)];

export const toWork = ({ queueId }: { readonly queueId: number }, lookup: Lookup): Permission[] =>
  onJobs("read", queueOf(lookup, queueId), lookup);

/**
 * The history of an AMQP queue has only figures that its description has too, so the permissions for that description
 * replace those for its topic and group. A user who has neither gets the same refusal as for a group that is missing.
 */
export function toSeeQueueHistory(
  { topic, name, amqp }: Pick<QueueGroupInfo, "topic" | "name" | "amqp">,
  granted: Permissions | undefined,
): Permission[] {
  if (amqp !== undefined && granted !== undefined) {
    const served: Permission[] = [
      { operation: "describe", resource: "vhost", name: ruleNameOfVhost(amqp.vhost) },
      onServedQueue("describe", amqp),
    ];
    if (served.every((permission) => granted.allows(permission))) return served;
  }
  return onQueue("describe", { topic, group: name });
}

/**
 * A pattern also matches topics that are created later, so it needs the permission for all names that begin like it.
 */
export function toEnter({
  group,
  topics,
  pattern,
}: Pick<JoinRequestEnter, "group" | "topics" | "pattern">): Permission[] {
  const names = pattern === "" ? topics : [pattern.replace(/\*.*/s, "*")];
  return [onGroup("read", group), ...names.map((name) => onTopic("read", name))];
}

/** @throws QuireError as `toFinishJobs`; INVALID_FIELD for a token */
export function toProgress(progress: ProgressMessage | null, lookup: Lookup): Permission[] {
  const { offsets = [], jobs = [], jobTokens = [] } = progress ?? {};
  const queueIds = [
    ...jobs.map(({ queueId }) => queueId),
    ...jobTokens.map((token, i) => parseJobToken(token, `progress.job_tokens[${i}]`).group),
  ];
  return [...offsets.flatMap((offset) => onQueue("read", offset)), ...toFinishJobs(queueIds, lookup)];
}

const unlessOwn = (user: string, { principal }: Caller): Permission[] =>
  user === "" || user === principal ? [] : [onCluster("alter")];

/**
 * A user who changes its own password must have shown the present one, so that a stolen token cannot take over its
 * user.
 */
export const toSetUser = (
  { user, setsRoles }: { readonly user: string; readonly setsRoles: boolean },
  caller: Caller,
): Permission[] => (setsRoles || caller.credential !== "password" ? [onCluster("alter")] : unlessOwn(user, caller));

/** A token cannot create another one, which would survive its revocation. */
export const toCreateToken = (user: string, caller: Caller): Permission[] =>
  caller.credential === "token" ? [onCluster("alter")] : unlessOwn(user, caller);

export const toDeleteToken = unlessOwn;

export function toChangeAccess(command: AccessCommand, caller: Caller): Permission[] {
  if (command.kind === "set-user")
    return toSetUser({ user: command.user, setsRoles: (command.roles ?? command.notes) !== undefined }, caller);
  if (command.kind === "create-token") return toCreateToken(command.user, caller);
  return command.kind === "delete-token" ? toDeleteToken(command.user, caller) : [onCluster("alter")];
}
