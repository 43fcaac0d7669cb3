/** The names under which people see topics and queue groups that Quire or a protocol has named for them. */
import type { ScopedName } from "../queues/served-queue.ts";

/**
 * What a topic or a queue group is to its users, if its own name does not say so. It is meant for people: calls take
 * the names of topics and groups.
 */
export interface DisplayName {
  /** What the user has named, such as `AMQP queue`, `RocketMQ group`, `queue group` or `topic`. */
  readonly kind: string;
  /** The name that the user has given it. It can be any text. */
  readonly name: string;
  /** Empty unless the protocol has virtual hosts. */
  readonly vhost: string;
  /** The protocol in which the user has named it, such as `amqp`. Empty for Quire's own. */
  readonly protocol: string;
  /**
   * Empty if the topic or group is the named thing itself. Otherwise what it keeps for that thing, such as `dead
   * letters`, `retries`, `replies` or `delayed messages`.
   */
  readonly role: string;
  /**
   * The topic that it belongs to, if it has a role for a topic or for one of its queue groups, or the topic that an
   * AMQP queue has adopted. Otherwise empty.
   */
  readonly ownerTopic: string;
  /** Whether a topic only serves something that another list shows. */
  readonly isDerived: boolean;
}

/** A row about a topic, or with `group` about one of its queue groups. */
export interface Displayed {
  readonly topic: string;
  readonly group?: string | undefined;
  readonly display?: DisplayName | undefined;
}

export const displayName = (given: Pick<DisplayName, "kind" | "name"> & Partial<DisplayName>): DisplayName => ({
  kind: given.kind,
  name: given.name,
  vhost: given.vhost ?? "",
  protocol: given.protocol ?? "",
  role: given.role ?? "",
  ownerTopic: given.ownerTopic ?? "",
  isDerived: given.isDerived ?? given.role !== undefined,
});

/** Returns the name alone, for a heading or a dialog: `orders`, or `orders (replies)`. */
export function shownName({ topic, group, display }: Displayed): string {
  if (display === undefined) return group || topic;
  return display.role === "" ? display.name : `${display.name} (${display.role})`;
}

/** Returns what tells a name from equal ones: `AMQP queue in shop`, or `queue group of emails`. Can be empty. */
export function shownKind({ kind, vhost, protocol, role, name, ownerTopic }: DisplayName): string {
  if (vhost !== "") return vhost === "/" ? kind : `${kind} in ${vhost}`;
  if (role === "" || ownerTopic === "" || protocol !== "") return kind;
  return ownerTopic === name ? "" : `${kind} of ${ownerTopic}`;
}

/** Like `shownName`, where an ordinary topic can have the same name: `orders (AMQP stream in shop)`. */
export const distinctName = (row: Displayed): string =>
  row.display?.vhost ? `${shownName(row)} (${shownKind(row.display)})` : shownName(row);

/** `AMQP queue 'orders' in vhost 'shop'`. Backquotes are replaced, because they enclose commands in advice. */
export const scopedTitle = (kind: string, { vhost, name }: ScopedName): string =>
  `${kind} '${name}'${vhost === "/" ? "" : ` in vhost '${vhost}'`}`.replace(/[`\p{Cc}]/gu, "\ufffd");

/**
 * Names a topic or a queue group in a sentence. A topic with a role keeps its name, which contains that of its owner.
 */
export function titleOf({ topic, group, display }: Displayed): string {
  if (display !== undefined && display.vhost !== "" && display.role === "") return scopedTitle(display.kind, display);
  if (!group) return `topic ${topic}`;
  return `${display?.role === "" ? display.kind : "queue group"} ${group} of topic ${topic}`;
}

/** Names a partition in a list. The topic of a queue or stream in a virtual host has only one. */
export const partitionTitle = ({ topic, display, partition }: Displayed & { readonly partition: number }): string =>
  display?.vhost ? scopedTitle(display.kind, display) : `${topic}/${partition}`;

/** Returns the text by which a list for people is sorted. */
export const sortName = (row: Displayed): string => shownName(row).toLowerCase();

/** Whether a search finds the name. @param part in small letters */
export const displayContains = (display: DisplayName | undefined, part: string): boolean =>
  display !== undefined && (display.name.toLowerCase().includes(part) || display.vhost.toLowerCase().includes(part));
