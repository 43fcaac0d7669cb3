/** Divides topics, sorted by name, into pages that each fit into one message. */

import { placeOf } from "../base/algorithms/sorted-names.ts";
import { KIB, limits } from "../base/limits.ts";
import type { ClusterView, TopicInfo } from "../core/cluster/view.ts";
import { fitting } from "./response-size.ts";

/** Sorted names of topics, or undefined for all topics. */
export type Selection = readonly string[] | undefined;
export const allTopics: Selection = undefined;

export interface TopicPage {
  readonly topics: readonly TopicInfo[];
  /** The selected names on this page for which no topic exists. */
  readonly missing: readonly string[];
  /** The name after which the next page begins. Undefined on the last page. */
  readonly next: string | undefined;
}

/**
 * The maximum sizes in a message: of a topic without its name, id and partitions, of a partition without its replicas,
 * and of a replica.
 */
const TOPIC_BYTES = 25;
const PARTITION_BYTES = 20;
const REPLICA_BYTES = 3;
/** Likewise, of a growth without its fences, and of a fence. */
const GROWTH_BYTES = 14;
const FENCE_BYTES = 10;

/** Returns the maximum size of a topic in a message. */
export const bytesOfTopic = ({
  name,
  topicId,
  partitions,
  replicas,
  growths,
}: Pick<TopicInfo, "name" | "topicId" | "partitions" | "replicas" | "growths">): number =>
  TOPIC_BYTES +
  name.length +
  topicId.length +
  partitions * (PARTITION_BYTES + replicas * REPLICA_BYTES) +
  (growths?.reduce((sum, { from }) => sum + GROWTH_BYTES + from * FENCE_BYTES, 0) ?? 0);

/** The maximum size of the fields that a topic has in lists and descriptions, but not in `TopicMetadata`. */
const SETTINGS_BYTES = 130;
/** The maximum size of a partition's `quorums_in_effect`. */
const QUORUMS_BYTES = 8;

/**
 * Returns how many of the first topics fit into one response with all their settings. The result is at least 1 unless
 * there are no topics.
 */
export const listedAtOnce = (topics: readonly TopicInfo[], withQuorums = false): number =>
  fitting(
    topics,
    limits.responseBytes,
    (topic) => SETTINGS_BYTES + bytesOfTopic(topic) + (withQuorums ? topic.partitions * QUORUMS_BYTES : 0),
  );

export interface PageSize {
  readonly topicsMax?: number;
  readonly bytesMax?: number;
}

/**
 * Returns the page of the selected topics that begins after the name `after`, which is empty for the first page. A page
 * fits into a response, unless its only topic is too large. `view.topic` may hide some of `view.topics`.
 */
export function topicPage(
  view: Pick<ClusterView, "topics" | "topic">,
  selection: Selection,
  after: string,
  { topicsMax = Number.POSITIVE_INFINITY, bytesMax = limits.responseBytes }: PageSize = {},
): TopicPage {
  const found = selection?.map((name) => ({ name })) ?? view.topics();
  const topics: TopicInfo[] = [];
  const missing: string[] = [];
  let bytes = 0;
  let last = after;
  for (let at = placeOf(found, after); at < found.length; at++) {
    const { name } = found[at] as { readonly name: string };
    if (name === after) continue;
    const topic = view.topic(name);
    if (topic === undefined && selection === undefined) continue;
    bytes += topic === undefined ? name.length : bytesOfTopic(topic);
    if (last !== after && (bytes > bytesMax || topics.length >= topicsMax)) return { topics, missing, next: last };
    if (topic === undefined) missing.push(name);
    else topics.push(topic);
    last = name;
  }
  return { topics, missing, next: undefined };
}

/** The size of a message among several of a stream. One of 3 MiB would keep the broker busy for 250 ms. */
export const SLICE_BYTES = 128 * KIB;

/** Like `topicPage`, for a snapshot. Its first page is large, because clients notice deleted topics only there. */
export const snapshotPage = (
  view: Pick<ClusterView, "topics" | "topic">,
  selection: Selection,
  after: string,
): TopicPage => topicPage(view, selection, after, after === "" ? {} : { bytesMax: SLICE_BYTES });
