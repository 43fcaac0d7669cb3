/**
 * Brokers copy failed messages to topics that nobody has chosen: default dead-letter topics, and the retry and
 * dead-letter topics of RocketMQ. The topics from which the messages come are their **sources**, whose denials hold for
 * the copies too. A source shows in the name or in a mark, because backups and mirrors keep both. Pure.
 */
import { createHash } from "node:crypto";
import { KIB } from "../limits.ts";
import type { KafkaConfigs } from "./kafka-configs.ts";

/** Each source has a key of its own, so that two brokers can add one at the same time. */
const MARK_PREFIX = "quire.source.";
/** Leaves room for the other configurations of the topic. */
const MARKED_LENGTH_MAX = 3 * KIB;
/** Stands for the sources that do not fit. A denial of any topic then counts. */
export const ANY_SOURCE = "*";

const DEFAULT_DEAD_LETTERS = /^(.+)\.[^.]+\.dead$/;

/** Returns the sources that a topic names itself. They may have sources too. */
export function directSourcesOf(topic: string, configs: KafkaConfigs = {}): string[] {
  const marked = Object.entries(configs).flatMap(([key, value]) => (key.startsWith(MARK_PREFIX) && value) || []);
  const named = topic.endsWith(".dead") ? DEFAULT_DEAD_LETTERS.exec(topic)?.[1] : undefined;
  return named === undefined ? marked : [named, ...marked];
}

/** Returns the change of `kafkaConfigs` that adds sources to a topic. */
export function sourceMarks(present: KafkaConfigs | undefined, sources: readonly string[]): KafkaConfigs {
  const marks = Object.fromEntries(sources.map(markOf));
  const fits = JSON.stringify({ ...present, ...marks }).length <= MARKED_LENGTH_MAX;
  return fits ? marks : Object.fromEntries([markOf(ANY_SOURCE)]);
}

/** The name of a topic can be longer than a key. */
const markOf = (source: string): [string, string] => [
  MARK_PREFIX + createHash("sha256").update(source).digest("hex").slice(0, 16),
  source,
];
