/**
 * The names of temporary queues. A name that a broker makes contains that broker, and a random part that nobody can
 * guess.
 */

import type { NodeId } from "../../../../../base/ids.ts";
import type { Random } from "../../../../../base/ports.ts";
import { SERVER_NAME_PREFIX } from "../../../model/queue-rules.ts";
import type { AmqpName } from "../../../model/topology.ts";
import { REPLY_TO } from "../temporary-port.ts";

/** Identifies a name in the cluster. */
export const keyOf = ({ vhost, name }: AmqpName): string => `${vhost.length}:${vhost}${name}`;

export function nameOfKey(key: string): AmqpName {
  const start = key.indexOf(":") + 1;
  const end = start + Number.parseInt(key, 10);
  return { vhost: key.slice(start, end), name: key.slice(end) };
}

export interface MadeName {
  readonly owner: NodeId;
  /** Identifies the process of the owner. */
  readonly start: string;
  /** The id of the queue, which rises with each queue of this start. */
  readonly id: number;
}

const secret = (random: Random): string => Buffer.from(random.uuid().replaceAll("-", ""), "hex").toString("base64url");

export const newStart = (random: Random): string => random.uuid().slice(-12);

export const makeQueueName = ({ owner, start, id }: MadeName, random: Random): string =>
  `${SERVER_NAME_PREFIX}${owner}-${start}-${id}-${secret(random)}`;

/** A stored queue has no owner. */
export const makeStoredName = (random: Random): string => `${SERVER_NAME_PREFIX}${secret(random)}`;

export const makeReplyName = (owner: NodeId, random: Random): string => `${REPLY_TO}.${owner}.${secret(random)}`;

const QUEUE_NAME = /^amq\.gen-(\d{1,5})-([^-]{12})-(\d{1,15})-/;
const REPLY_NAME = /^amq\.rabbitmq\.reply-to\.(\d{1,5})\./;

export function parseQueueName(name: string): MadeName | undefined {
  const [, owner, start, id] = QUEUE_NAME.exec(name) ?? [];
  return start === undefined ? undefined : { owner: Number(owner) as NodeId, start, id: Number(id) };
}

/** Whether Quire or RabbitMQ may have made this name for a stored queue. */
export const isMadeStoredName = (name: string): boolean =>
  name.startsWith(SERVER_NAME_PREFIX) && !QUEUE_NAME.test(name);

export function ownerOfReplyName(name: string): NodeId | undefined {
  const [, owner] = REPLY_NAME.exec(name) ?? [];
  return owner === undefined ? undefined : (Number(owner) as NodeId);
}
