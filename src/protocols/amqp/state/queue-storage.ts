/** Creates, changes and deletes the topic and the queue group of a stored queue. */

import { QuireError } from "../../../base/errors.ts";
import { queueNotFound, topicNotFound } from "../../../base/refusals.ts";
import { isCompanion } from "../../../base/topics/companion-topic.ts";
import type { MetadataChange } from "../../../core/cluster/metadata/metadata-change.ts";
import { type ApplyContext, NO_CHANGE } from "../../../core/cluster/metadata/metadata-section.ts";
import type { MetadataSections } from "../../../core/cluster/metadata/metadata-sections.ts";
import { wasAppendedWith } from "../../../core/cluster/metadata/replayed-level.ts";
import type { CreateTopic } from "../../../core/cluster/metadata/topics.ts";
import type { TopicSpec } from "../../../core/cluster/view.ts";
import { describeObject, preconditionFailed } from "../model/amqp-refusals.ts";
import type { QueueRules, ServedQueue, StoredQueueInfo } from "../model/topology.ts";
import type { ExistingTopic } from "./amqp-info.ts";
import { changedTopicSettings, ownedTopicSettings, topicNamesFor } from "./queue-topic.ts";

/** The controller's choices for the topic of a new queue. `spec` has the defaults of topics. */
export interface NewTopic extends Pick<CreateTopic, "topicId" | "createdMs" | "placements"> {
  readonly spec: Omit<TopicSpec, "name">;
  readonly mayNameTopic: boolean;
}

type NewQueue = Pick<StoredQueueInfo, "id" | "vhost" | "name" | "autoDelete" | "rules">;
type Storage = Pick<StoredQueueInfo, "topic" | "group" | "ownsTopic">;

/** The name of the queue group in an owned topic. */
const GROUP = "amqp";
/**
 * The default topic of MQTT. No queue gets this name, even in a build without MQTT, because all builds must replay a
 * log alike.
 */
const RESERVED_TOPIC = "mqtt";

const servedOf = ({ vhost, name, autoDelete, rules }: NewQueue, ownsTopic: boolean): ServedQueue => ({
  vhost,
  name,
  rules,
  ownsTopic,
  ...(autoDelete && { autoDelete }),
});

/** @throws QuireError the refusals of creating a topic. Nothing is changed then */
export function createStorage(
  queue: NewQueue,
  topic: NewTopic,
  context: ApplyContext,
): Storage & { readonly change: MetadataChange } {
  const { topics, queues, featureLevel } = context.sections;
  const isReserved = (name: string): boolean =>
    name === RESERVED_TOPIC || (wasAppendedWith({ featureLevel }, "companionTopics") && isCompanion(name));
  const name = topicNamesFor(queue, topic).find((each) => !topics.all.has(each) && !isReserved(each));
  if (name === undefined)
    throw new QuireError("CONFLICT", `the topic name for ${describeObject("queue", queue)} is taken; try again`, {
      retryAfterMs: 10,
    });
  const { topicId, createdMs, placements } = topic;
  const spec = {
    ...topic.spec,
    name,
    settings: { ...topic.spec.settings, ...ownedTopicSettings(queue.rules) },
  };
  const { change } = topics.commands["create-topic"](
    { kind: "create-topic", topicId, createdMs, placements, spec },
    context,
  );
  const group =
    queue.rules.type === "stream"
      ? undefined
      : queues.createForAmqp({ topic: name, name: GROUP, amqp: servedOf(queue, true) });
  return { topic: name, group, ownsTopic: true, change };
}

/** @throws QuireError TOPIC_NOT_FOUND, GROUP_NOT_FOUND, PRECONDITION_FAILED, QUOTA_EXCEEDED. Nothing is changed then */
export function adoptStorage(
  queue: NewQueue,
  existing: ExistingTopic,
  { topics, queues, protocols }: MetadataSections,
): Storage {
  const { topic, group: named, ownsTopic } = existing;
  if (!topics.all.has(topic)) throw topicNotFound(topic);
  const taken = (what: string) =>
    preconditionFailed(`${describeObject("queue", queue)} cannot use ${what}, which belongs to another queue`, queue);
  if (ownsTopic && protocols.queuesOfTopic(topic).some((other) => other.ownsTopic)) throw taken(`topic ${topic}`);
  if (queue.rules.type === "stream") return { topic, group: undefined, ownsTopic };
  const groupNamed = (name: string) => queues.groupsOf(topic).find((group) => group.name === name);
  if (named === undefined) {
    let name = `${GROUP}-${queue.id}`;
    while (groupNamed(name) !== undefined) name += "-";
    return {
      topic,
      ownsTopic,
      group: queues.createForAmqp({ topic, name, amqp: servedOf(queue, ownsTopic) }, existing),
    };
  }
  const group = groupNamed(named);
  if (group === undefined) throw queueNotFound(topic, named);
  if (group.amqp !== undefined) throw taken(`queue group ${named}`);
  queues.setAmqp(group.id, servedOf(queue, ownsTopic));
  return { topic, group: group.id, ownsTopic };
}

/** Passes the new rules of a queue on to its group, or to the retention of a stream's own topic. */
export function updateStorage(queue: StoredQueueInfo, before: QueueRules, context: ApplyContext): MetadataChange {
  const { topics, queues } = context.sections;
  if (queue.group !== undefined) queues.setAmqp(queue.group, servedOf(queue, queue.ownsTopic));
  if (queue.rules.type !== "stream") return NO_CHANGE;
  const settings = changedTopicSettings(before, queue.rules);
  const topic = topics.all.get(queue.topic);
  if (topic === undefined || !queue.ownsTopic || Object.keys(settings).length === 0) return NO_CHANGE;
  const { name, topicId, partitions } = topic;
  return topics.commands["update-topic"](
    { kind: "update-topic", name, topicId, partitionsBefore: partitions, added: [], settings },
    context,
  ).change;
}

export function deleteStorage({ topic, group, ownsTopic }: StoredQueueInfo, context: ApplyContext): MetadataChange {
  const { topics, queues, protocols, featureLevel } = context.sections;
  const isAdopted = wasAppendedWith({ featureLevel }, "adoptedTopics") && protocols.queuesOfTopic(topic).length > 0;
  // A topic outlives its queue if another protocol needs it, or another queue has adopted it.
  if (ownsTopic && !isAdopted && protocols.deletionRefusal(topic) === undefined)
    return topics.commands["delete-topic"]({ kind: "delete-topic", name: topic }, context).change;
  if (group !== undefined) queues.deleteForAmqp(group);
  return NO_CHANGE;
}
