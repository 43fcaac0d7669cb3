/**
 * The permissions on a protocol's object that a general call on its topic or group needs.
 *
 * Some general calls equal a call of the owner: deleting a queue's own topic deletes the queue as a whole, and a drain
 * purges it. Programs rely on them, so they stay, for the users who may make the owner's call. The controller refuses
 * those without such an equal: see base/queues/served-queue-guards.ts.
 */
import { implied, type Operation, type Permission } from "../../base/access/access.ts";
import { onQueue } from "../../base/access/scoped-rule-names.ts";
import type { QueueSettings } from "../../base/queues/queue-settings.ts";
import type { ScopedName } from "../../base/queues/served-queue.ts";
import { droppingSetting, servedQueueCommand, servesQueue } from "../../base/queues/served-queue-guards.ts";
import { shortensRetention } from "../../base/topics/cleanup.ts";
import { isCompanionGroup, targetOf } from "../../base/topics/companion-topic.ts";
import type { QueueGroupInfo } from "../../core/cluster/queue-info.ts";
import type { ClusterView, TopicChange } from "../../core/cluster/view.ts";

export const queueOwning = (view: ClusterView, topic: string) =>
  view.queuesOfTopic(topic).find(({ ownsTopic }) => ownsTopic);

const like = (verb: "delete" | "purge", part: string, queue: ScopedName): Permission => ({
  ...onQueue(verb === "purge" ? "read" : "delete", queue),
  why: `${servesQueue(part, queue)}, so the call needs the permission of "${servedQueueCommand(verb, queue)}"`,
});

/** The calls of a queue's owner obey the denials of its topic, so their general equals must too. */
const unlessTopicDenied = (operation: Operation, { topic }: QueueGroupInfo): Permission =>
  implied({ operation, resource: "topic", name: topic });

export function toDeleteOwnedTopic(view: ClusterView, topic: string): Permission[] {
  const queue = queueOwning(view, topic);
  return queue === undefined ? [] : [like("delete", `topic ${topic}`, queue)];
}

/** A stream has no purge. One that has adopted its topic promises no more than the topic keeps. */
export const toTrimOwnedTopic = (view: ClusterView, topic: string): Permission[] =>
  view
    .queuesOfTopic(topic)
    .filter(({ group, ownsTopic }) => group !== undefined || ownsTopic)
    .map((queue) => like(queue.group === undefined ? "delete" : "purge", `topic ${topic}`, queue));

/** Retention deletes the messages of a stream, but not those of a queue. */
export function toUpdateOwnedTopic(view: ClusterView, topic: string, { settings = {} }: TopicChange): Permission[] {
  const queue = queueOwning(view, topic);
  if (queue === undefined || queue.group !== undefined) return [];
  return shortensRetention(view.topic(topic)?.settings ?? {}, settings)
    ? [like("delete", `topic ${topic}`, queue)]
    : [];
}

export const toDrainOwnedGroup = (group: QueueGroupInfo | undefined): Permission[] =>
  group?.amqp === undefined ? [] : [like("purge", "the queue group", group.amqp), unlessTopicDenied("read", group)];

/** The jobs of a companion are the future records of its target, which a mere reader must not take away. */
export const toTouchCompanionGroup = (group: { readonly topic: string; readonly name: string }): Permission[] =>
  isCompanionGroup(group)
    ? [
        {
          operation: "alter",
          resource: "topic",
          name: targetOf(group.topic),
          why: "the group has its delayed messages",
        },
      ]
    : [];

/** Workers and operators of other protocols need no rule for the queue, but a denial holds for them too. */
const unlessQueueDenied = (operation: Operation, queue: ScopedName): Permission => ({
  ...implied(onQueue(operation, queue)),
  why: servesQueue("the queue group", queue),
});

export const toUseOwnedGroup = (group: QueueGroupInfo | undefined): Permission[] =>
  group?.amqp === undefined ? [] : [unlessQueueDenied("read", group.amqp), unlessTopicDenied("read", group)];

export function toChangeOwnedGroup(group: QueueGroupInfo, change: Partial<QueueSettings>): Permission[] {
  if (group.amqp === undefined) return [];
  return [
    unlessQueueDenied("create", group.amqp),
    ...(group.amqp.ownsTopic ? [unlessTopicDenied("alter", group)] : []),
    ...(droppingSetting(group.settings, change) === undefined ? [] : toDrainOwnedGroup(group)),
  ];
}
