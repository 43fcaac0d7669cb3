/**
 * The permissions that several methods and requests between brokers need, and those that depend on the cluster
 * metadata.
 */

import type { Operation, Permission } from "../../base/access/access.ts";
import { isSameFilter, normalFilter } from "../../base/filters/filter.ts";
import { suspendsRetentionLonger } from "../../base/queues/abandonment-rules.ts";
import { UNSET_QUEUE_NUMBERS } from "../../base/queues/queue-setting-rows.ts";
import { defaultQueueSettings, type QueueSettings } from "../../base/queues/queue-settings.ts";
import type { LocalQueues } from "../../core/broker/queues/local-queues.ts";
import type { ConfigureQueue } from "../../core/cluster/queue-info.ts";
import type { ClusterView } from "../../core/cluster/view.ts";
import { toChangeOwnedGroup, toDrainOwnedGroup, toTouchCompanionGroup, toUseOwnedGroup } from "./owner-permissions.ts";
import type { Peers } from "./peers/peers.ts";

/** Resolves the ids in requests to names, and the kinds of requests between brokers to their rows. */
export interface Lookup {
  readonly view: ClusterView;
  readonly queues: LocalQueues;
  readonly peers: Peers;
}

export const onTopic = (operation: Operation, name: string): Permission => ({ operation, resource: "topic", name });
export const onGroup = (operation: Operation, name: string): Permission => ({ operation, resource: "group", name });
export const onProducer = (name: string): Permission => ({ operation: "write", resource: "producer", name });
export const onCluster = (operation: Operation): Permission => ({ operation, resource: "cluster", name: "" });

/** For the requests between brokers that no call of a user causes. */
export const brokersOnly = (): Permission[] => [onCluster("alter")];

/** Users who change the replicas of their topic may follow its moves. */
export const toListMoves = (topic: string | undefined): Permission =>
  topic ? onTopic("describe", topic) : onCluster("describe");

export interface QueueName {
  readonly topic: string;
  readonly group: string;
  /** See `Permission.via`. */
  readonly via?: string;
}

/** Queue groups of different topics can have the same name, so every operation also needs a permission on the topic. */
export const onQueue = (operation: Operation, { topic, group, via }: QueueName): Permission[] => [
  { ...onGroup(operation, group), via },
  { ...onTopic(operation === "read" ? "read" : "describe", topic), via },
  ...(operation === "describe" ? [] : toTouchCompanionGroup({ topic, name: group })),
];

/** Like `onQueue`, for a request that takes, changes or discards jobs. They may be the messages of an AMQP queue. */
export function onJobs(operation: "read" | "alter" | "delete", queue: QueueName, { queues }: Lookup): Permission[] {
  const group = queues.view.groupsOf(queue.topic).find(({ name }) => name === queue.group);
  return [
    ...onQueue(operation, queue),
    ...(operation === "delete" ? toDrainOwnedGroup(group) : toUseOwnedGroup(group)),
  ];
}

/** A copy can finish and postpone the jobs of its groups, which may be the messages of an AMQP queue. */
export const toWriteCopy = (topic: string, groups: readonly string[], { queues }: Lookup): Permission[] => [
  onTopic("write", topic),
  onTopic("alter", topic),
  ...groups.flatMap((group) => [
    onGroup("alter", group),
    ...toUseOwnedGroup(queues.view.groupsOf(topic).find(({ name }) => name === group)),
  ]),
];

/** @throws QuireError GROUP_NOT_FOUND, or NOT_READY if this broker does not know the id yet */
export function queueOf({ queues }: Lookup, id: number): QueueName {
  const { topic, name } = queues.view.group(id) ?? queues.queue(id).info;
  return { topic, group: name, via: `queue ${id}` };
}

export const toListJobs = ({ topic, group, via }: QueueName): Permission[] => [
  { ...onGroup("describe", group), via },
  { ...onTopic("read", topic), via },
];

/**
 * Returns the needs for the use of a producer id. The id of a named producer needs the same permission as its name,
 * because a batch with a higher epoch would fence the owner.
 */
export function asProducer({ view }: Lookup, producerId: number): Permission[] {
  const name = producerId === 0 ? undefined : view.producerName(producerId);
  return name === undefined ? [] : [{ ...onProducer(name), via: `id ${producerId}` }];
}

/**
 * The handlers refuse the jobs of a deleted group one by one, so that the others count.
 *
 * @throws QuireError NOT_READY as `queueOf`
 */
export const toFinishJobs = (queueIds: readonly number[], lookup: Lookup): Permission[] =>
  [...new Set(queueIds)].flatMap((id) =>
    lookup.queues.view.isDeleted(id) ? [] : onJobs("read", queueOf(lookup, id), lookup),
  );

/**
 * Returns the needs for a change of a queue group. Every worker configures its queue group when it starts. Creating a
 * group therefore needs only the permissions of a worker, and so does a request that changes nothing. Brokers write
 * dead letters in their own name, so naming a topic for them needs the permissions to read the jobs and to write there.
 * A group suspends retention until it is abandoned, so a longer time than a reader's default needs the permission to
 * change retention.
 */
export function toConfigureQueue(
  { topic, name, create, settings }: Omit<ConfigureQueue, "kind">,
  { view, queues }: Lookup,
): Permission[] {
  const known = queues.view.groupsOf(topic).find((group) => group.name === name);
  const before = { ...UNSET_QUEUE_NUMBERS, ...(known?.settings ?? defaultQueueSettings(topic, name)) };
  const given = Object.keys(before).filter(
    (key) => settings[key as keyof QueueSettings] !== undefined,
  ) as (keyof QueueSettings)[];
  const changes = given.filter((key) => key !== "filter" && (known === undefined || settings[key] !== before[key]));
  if (settings.filter !== undefined && !isSameFilter(normalFilter(settings.filter), before.filter))
    changes.push("filter");
  const operation = known === undefined && create !== undefined ? "read" : changes.length > 0 ? "alter" : "describe";
  const keepsLonger = suspendsRetentionLonger(known?.settings, settings);
  const needed = [...onQueue(operation, { topic, group: name }), ...(keepsLonger ? [onTopic("alter", topic)] : [])];
  if (known !== undefined && changes.length > 0) needed.push(...toChangeOwnedGroup(known, settings));
  const { deadLetterTopic = before.deadLetterTopic } = settings;
  if (deadLetterTopic === before.deadLetterTopic) return needed;
  const toCreate = view.topic(deadLetterTopic) === undefined ? [onTopic("create", deadLetterTopic)] : [];
  return [onTopic("read", topic), ...needed, onTopic("write", deadLetterTopic), ...toCreate];
}
