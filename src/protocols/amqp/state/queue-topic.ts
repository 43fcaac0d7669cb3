/** The name and the settings of a topic that an AMQP queue owns. */

import { limits, MIB } from "../../../base/limits.ts";
import { isTopicName } from "../../../base/names.ts";
import { nearest } from "../../../base/topics/number-bounds.ts";
import { topicBounds } from "../../../base/topics/topic-settings.ts";
import type { TopicSettings } from "../../../core/cluster/view.ts";
import { bytesOf } from "../model/short-text.ts";
import type { AmqpName, QueueRules } from "../model/topology.ts";

export const DEFAULT_VHOST = "/";

/**
 * The endings of the topics for dead letters and replies. A queue that owned such a topic would get the records of
 * another.
 */
const RESERVED_END = /\.(dead|replies)$/;
const RESERVED_START = /^(amqp|quire|outbox)\./;
const SUFFIX_LENGTH = 8;

/** Different texts give different results: `_` is doubled, and another byte becomes `_` and two hexadecimal digits. */
const escaped = (text: string, others: RegExp): string =>
  bytesOf(text)
    .toString("latin1")
    .replace(others, (byte) =>
      byte === "_" ? "__" : `_${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`,
    );

export const topicPrefixOf = (vhost: string): string => `amqp.${escaped(vhost, /[^A-Za-z0-9-]/g)}.`;

/**
 * Returns the names for a queue's topic, of which the first free one is taken: the queue's own name, `amqp.VHOST.NAME`,
 * and that name with a random suffix.
 *
 * The own name is only for a caller who may use that topic anyway. Anyone else could occupy the name, and receive the
 * records that others send to it. A declaration never adopts a topic by its name.
 */
export function topicNamesFor(
  { vhost, name }: AmqpName,
  { mayNameTopic, topicId }: { readonly mayNameTopic: boolean; readonly topicId: string },
): string[] {
  const own =
    mayNameTopic && vhost === DEFAULT_VHOST && !RESERVED_START.test(name) && !RESERVED_END.test(name) ? [name] : [];
  const prefixed = (topicPrefixOf(vhost) + escaped(name, /[^A-Za-z0-9.-]/g)).replace(RESERVED_END, "_2E$1");
  const suffixed = `${prefixed.slice(0, limits.topicNameLength - SUFFIX_LENGTH - 2)}_-${topicId.slice(0, SUFFIX_LENGTH)}`;
  return [...own, prefixed, suffixed].filter(isTopicName);
}

/**
 * Finished messages are deleted soon, so that an emptied queue frees its disk. Retention never deletes an unfinished
 * one.
 */
const QUEUE_RETENTION = {
  retentionMs: 30_000,
  retentionBytes: 0,
  segmentAgeMs: 30_000,
  segmentBytes: 32 * MIB,
} as const;

/**
 * Returns the settings that replace the defaults of topics. Operators may change them later. A confirm means a synced
 * message, hence `flush`.
 */
export const ownedTopicSettings = (rules: QueueRules): Partial<TopicSettings> => ({
  flush: "batch",
  recordBytesMax: limits.largeRecordBytes,
  ...(rules.type === "stream" ? streamRetention(rules) : QUEUE_RETENTION),
});

/** Returns the settings that change with the rules of a stream. The others may have been set by an operator. */
export function changedTopicSettings(before: QueueRules, after: QueueRules): Partial<TopicSettings> {
  const former: Record<string, unknown> = ownedTopicSettings(before);
  return Object.fromEntries(
    Object.entries(ownedTopicSettings(after)).filter(([name, value]) => former[name] !== value),
  );
}

const streamRetention = ({ ageMsMax, lengthBytesMax, segmentBytes }: QueueRules): Partial<TopicSettings> => ({
  retentionMs: ageMsMax === undefined ? 0 : nearest(ageMsMax, topicBounds.retentionMs),
  retentionBytes: lengthBytesMax === undefined ? 0 : nearest(lengthBytesMax, topicBounds.retentionBytes),
  ...(segmentBytes !== undefined && { segmentBytes: nearest(segmentBytes, topicBounds.segmentBytes) }),
});
