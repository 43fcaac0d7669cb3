/**
 * Maps RocketMQ's names to Quire's. Clients refuse dots, and Quire refuses `%` and `|`, so `%` stands for a dot and `|`
 * becomes `_7C`. A namespace is a prefix, also of dead-letter topics, so that one access rule covers it. Several
 * spellings can name one topic, so permissions apply to the result.
 */
import { limits } from "../../../base/limits.ts";
import { isTopicName } from "../../../base/names.ts";
import { shown } from "../../../base/shown.ts";
import { COMPANION_SUFFIX, isCompanion } from "../../../base/topics/companion-topic.ts";
import type { Resource } from "./messages.ts";
import { Code, Refusal } from "./status.ts";

type Given = Resource | null | undefined;

const DEAD_LETTERS = "%DLQ%";

export const escaped = (name: string): string => name.replaceAll("%", ".").replaceAll("|", "_7C");
export const unescaped = (name: string): string => name.replaceAll(".", "%").replaceAll("_7C", "|");
const prefixOf = (resource: Given): string =>
  resource?.resourceNamespace ? `${escaped(resource.resourceNamespace)}.` : "";

/** @throws Refusal ILLEGAL_TOPIC */
export const topicOf = (topic: Given): string => nameOf(topic, "topic", Code.ILLEGAL_TOPIC);

/** @throws Refusal ILLEGAL_CONSUMER_GROUP */
export const groupOf = (group: Given): string => nameOf(group, "consumer group", Code.ILLEGAL_CONSUMER_GROUP);

/** Returns the topic that `%DLQ%GROUP` names: `DLQ.GROUP`. @throws Refusal ILLEGAL_CONSUMER_GROUP */
export const deadLetterTopicOf = (group: Given): string =>
  nameOf(group && { ...group, name: DEAD_LETTERS + group.name }, "dead-letter topic", Code.ILLEGAL_CONSUMER_GROUP);

/**
 * Returns the name by which a client in the namespace of `neighbour` reaches a topic. A topic outside the namespace
 * keeps its whole name.
 */
export function clientNameOf(topic: string, neighbour: Resource): string {
  const prefix = prefixOf(neighbour);
  return topic
    .slice(topic.startsWith(prefix) ? prefix.length : 0)
    .replace(/^DLQ\./, DEAD_LETTERS)
    .replaceAll(".", "%");
}

/** A group with such a name could otherwise reach the companion of another group's retry or dead-letter topic. */
export const reservedName = (name: string): string =>
  `the name ${shown(name)} is reserved for delayed messages; choose one that does not end with ${COMPANION_SUFFIX}`;

function nameOf(resource: Given, what: string, code: Code): string {
  if (!resource?.name) throw new Refusal(code, `the request names no ${what}`);
  const { name, resourceNamespace } = resource;
  const isShort = name.length + (resourceNamespace?.length ?? 0) <= limits.topicNameLength + 1;
  const mapped = isShort ? prefixOf(resource) + escaped(name.startsWith(DEAD_LETTERS) ? name.slice(1) : name) : "";
  if (isCompanion(mapped)) throw new Refusal(code, reservedName(mapped));
  if (isTopicName(mapped)) return mapped;
  const given = shown(name) + (resourceNamespace ? ` in the namespace ${shown(resourceNamespace)}` : "");
  throw new Refusal(
    code,
    `${given} cannot name a ${what}; ` +
      `use up to ${limits.topicNameLength} characters from A-Z a-z 0-9 % | _ -, including the namespace`,
  );
}
