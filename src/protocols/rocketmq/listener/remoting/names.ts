/**
 * Maps the names of Remoting clients to Quire's, like those of gRPC clients. A client writes its namespace into each
 * name: `shop%orders`, and `%RETRY%shop%Billing`. The latter becomes `shop.RETRY.Billing`, so that one access rule
 * covers the namespace.
 */
import { limits } from "../../../../base/limits.ts";
import { isTopicName } from "../../../../base/names.ts";
import { shown } from "../../../../base/shown.ts";
import { isCompanion } from "../../../../base/topics/companion-topic.ts";
import { escaped, reservedName } from "../names.ts";
import { ResponseCode } from "./command.ts";
import { RemotingRefusal } from "./refusal.ts";

/** All brokers have one name, because each of them serves every queue. */
export const BROKER_NAME = "quire";

const OF_GROUP = /^%(RETRY|DLQ)%(.+)$/s;
const OF_GROUP_IN_QUIRE = /^(?:(RETRY|DLQ)\.([^.]+)|([^.]+\.)(RETRY|DLQ)\.(.+))$/;

/** @throws RemotingRefusal INVALID_PARAMETER */
export function topicOf(given: string): string {
  const match = given.startsWith("%") ? OF_GROUP.exec(given) : null;
  return match === null ? nameOf(given, "topic") : topicOfGroup(match[1] as string, groupOf(match[2] as string));
}

/** @throws RemotingRefusal INVALID_PARAMETER */
export const groupOf = (given: string): string => nameOf(given, "consumer group");

/** Takes and returns Quire's names. @throws RemotingRefusal INVALID_PARAMETER if the result is too long */
export const retryTopicOf = (group: string): string => topicOfGroup("RETRY", group);

/** Like `retryTopicOf`. */
export const deadLetterTopicOf = (group: string): string => topicOfGroup("DLQ", group);

/** The reverse of `retryTopicOf`. Undefined for any other topic. */
export function groupOfRetryTopic(topic: string): string | undefined {
  const owner = ownerOf(topic);
  return owner?.kind === "RETRY" ? owner.group : undefined;
}

function ownerOf(topic: string): { readonly kind: string; readonly group: string } | undefined {
  const [, kind, group = "", namespace, innerKind, innerGroup] = OF_GROUP_IN_QUIRE.exec(topic) ?? [];
  if (kind !== undefined) return { kind, group };
  return innerKind === undefined ? undefined : { kind: innerKind, group: `${namespace}${innerGroup}` };
}

function topicOfGroup(kind: string, group: string): string {
  const start = group.indexOf(".") + 1;
  return nameOf(`${group.slice(0, start)}${kind}.${group.slice(start)}`, "topic");
}

function nameOf(given: string, what: string): string {
  const name = given.length <= limits.topicNameLength ? escaped(given) : "";
  if (isCompanion(name)) throw new RemotingRefusal(ResponseCode.INVALID_PARAMETER, reservedName(name));
  if (isTopicName(name)) return name;
  throw new RemotingRefusal(
    ResponseCode.INVALID_PARAMETER,
    `${shown(given)} cannot name a ${what}; ` +
      `use up to ${limits.topicNameLength} characters from A-Z a-z 0-9 % | _ -, including the namespace`,
  );
}
