/** The refusals of AMQP requests. Their texts begin like those of RabbitMQ, because some clients search them. */
import { QuireError } from "../../../base/errors.ts";
import type { AmqpName } from "./topology.ts";

export const describeObject = (kind: "queue" | "exchange" | "policy", { vhost, name }: AmqpName): string =>
  `${kind} '${name}' in vhost '${vhost}'`;

const detailsOf = ({ vhost, name }: AmqpName) => ({ details: { vhost, name } });

export const vhostNotFound = (vhost: string): QuireError =>
  new QuireError("VHOST_NOT_FOUND", `vhost ${vhost} not found`, { details: { vhost } });

export const exchangeNotFound = (at: AmqpName): QuireError =>
  new QuireError("EXCHANGE_NOT_FOUND", `no ${describeObject("exchange", at)}`, detailsOf(at));

export const amqpQueueNotFound = (at: AmqpName): QuireError =>
  new QuireError("QUEUE_NOT_FOUND", `no ${describeObject("queue", at)}`, detailsOf(at));

export const queueLocked = (at: AmqpName): QuireError =>
  new QuireError(
    "QUEUE_LOCKED",
    `cannot obtain exclusive access to locked ${describeObject("queue", at)}; it belongs to another connection`,
    detailsOf(at),
  );

export const exclusiveConsumer = (at: AmqpName): QuireError =>
  new QuireError("EXCLUSIVE_CONSUMER", `${describeObject("queue", at)} in exclusive use`, detailsOf(at));

export const queueFull = (at: AmqpName, limit: string): QuireError =>
  new QuireError(
    "QUEUE_FULL",
    `${describeObject("queue", at)} has reached ${limit}; consume from it, or raise the limit`,
    {
      details: { vhost: at.vhost, name: at.name, limit },
    },
  );

export const queueLimitReached = (at: AmqpName, limit: number): QuireError =>
  preconditionFailed(`cannot declare queue '${at.name}': queue limit in vhost '${at.vhost}' (${limit}) is reached`, at);

export const preconditionFailed = (message: string, at?: AmqpName): QuireError =>
  new QuireError("PRECONDITION_FAILED", message, at && detailsOf(at));
