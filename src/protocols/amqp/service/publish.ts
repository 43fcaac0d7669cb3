/** Checks the messages of a publisher, and finds their queues. */

import { QuireError } from "../../../base/errors.js";
import { queueLimits } from "../../../base/limits.js";
import type { Usage } from "../../../server/security/quotas/meter.js";
import type { SessionCall } from "../../../server/security/session-call.js";
import { amqpLimits } from "../model/amqp-limits.js";
import { onExchange } from "../model/amqp-permissions.js";
import { describeObject, exchangeNotFound, preconditionFailed } from "../model/amqp-refusals.js";
import { fieldOf, longField, withField } from "../model/field-table.js";
import type { AmqpMessage } from "../model/message.js";
import { messageBytes } from "../model/message-bytes.js";
import { delayMsOf } from "../model/message-delay.js";
import { withHiddenBlindCopies } from "../model/routing-keys.js";
import { decodedBytes } from "../model/table-codec.js";
import type { AmqpQueue, Published } from "./amqp-queue.js";
import type { AmqpRouting } from "./amqp-routing.js";
import { publishAll } from "./publish-in-turns.js";
import { heldRefusal, publisherRefusal } from "./rights/publisher-refusal.js";
import type { Route, TopologyView } from "./topology-port.js";

export interface RoutedMessage extends Route {
  /** Without `BCC`. */
  readonly message: AmqpMessage;
  /** Present if a rule stops the message on its way. It has no queues then. */
  readonly refusal?: QuireError;
}

export interface Publisher {
  readonly vhost: string;
  /** The only value that the property `user-id` may have. */
  readonly user: string;
  readonly call: SessionCall;
}

/**
 * Routes the messages that arrive together. It checks the permission for each exchange once, so it must not be kept.
 */
export class MessageRouter {
  readonly #topology: TopologyView;
  readonly #publisher: Publisher;
  readonly #allowed = new Set<string>();

  constructor(topology: TopologyView, publisher: Publisher) {
    this.#topology = topology;
    this.#publisher = publisher;
  }

  /**
   * Returns a promise only if this broker must catch up first.
   *
   * @param isConfirmed whether the publisher gets a confirm or commits. Its message must then miss no binding; the
   *   default exchange has none
   * @throws QuireError PERMISSION_DENIED, EXCHANGE_NOT_FOUND, PRECONDITION_FAILED, NOT_READY
   */
  route(message: AmqpMessage, isConfirmed = false): RoutedMessage | Promise<RoutedMessage> {
    const waiting = this.#checkPermission(message.exchange);
    if (waiting !== undefined) return waiting.then(() => this.route(message, isConfirmed));
    const { call } = this.#publisher;
    const behind =
      isConfirmed && message.exchange !== ""
        ? this.#topology.catchUpToConfirm(call)
        : this.#topology.catchUpIfPossible(call);
    return behind === undefined
      ? this.#routeOrCatchUp(message, isConfirmed)
      : behind.then(() => this.#routeOrCatchUp(message, isConfirmed));
  }

  #checkPermission(name: string): Promise<unknown> | undefined {
    if (this.#allowed.has(name)) return undefined;
    const { call, vhost } = this.#publisher;
    const waiting = call.require([onExchange("write", { vhost, name })]);
    if (waiting === undefined) this.#allowed.add(name);
    return waiting?.then(() => this.#allowed.add(name));
  }

  #routeOrCatchUp(message: AmqpMessage, isConfirmed: boolean): RoutedMessage | Promise<RoutedMessage> {
    const routed = this.#route(message, isConfirmed);
    if (routed !== undefined && routed.queues.length > 0) return routed;
    const behind = this.#topology.catchUp(this.#publisher.call, isConfirmed);
    return behind === undefined
      ? (routed ?? this.#refuse(message))
      : behind.then(() => this.#route(message, isConfirmed) ?? this.#refuse(message));
  }

  #route(message: AmqpMessage, isConfirmed: boolean): RoutedMessage | undefined {
    const exchange = this.#topology.exchange({ vhost: this.#publisher.vhost, name: message.exchange });
    if (exchange === undefined) return undefined;
    if (exchange.internal)
      throw new QuireError("PERMISSION_DENIED", `cannot publish to internal ${describeObject("exchange", exchange)}`);
    checkProperties(message, this.#publisher.user);
    const route = this.#topology.route(exchange, message);
    const { queues, delayed } = route;
    const refusal =
      heldRefusal(message, route, isConfirmed) ??
      publisherRefusal(this.#topology, message, route, this.#publisher.call.permissions);
    if (refusal !== undefined) return { queues: [], delayed, message, refusal };
    const routed = { queues, delayed, message: withHiddenBlindCopies(message) };
    if (delayed.size > 0 || message.properties.priority) checkOptions(routed);
    if (queues.length > 1) checkCopies(routed);
    return routed;
  }

  #refuse({ exchange: name }: AmqpMessage): never {
    throw exchangeNotFound({ vhost: this.#publisher.vhost, name });
  }
}

/**
 * Like RabbitMQ's plugin, this negates `x-delay`, so that a message that is published again with its headers does not
 * wait again.
 */
export function copyFor({ message, delayed }: Pick<RoutedMessage, "message" | "delayed">, queue: AmqpQueue): Published {
  const delayMs = delayed.has(queue) ? delayMsOf(message) : 0;
  if (delayMs === 0) return { message, delayMs };
  const headers = withField(
    message.properties.headers,
    "x-delay",
    delayMs < 2 ** 31 ? { type: "I", value: -delayMs } : longField(-delayMs),
  );
  return { message: { ...message, properties: { ...message.properties, headers } }, delayMs };
}

/**
 * Publishes a single message, and charges the quotas. Returns whether it reached a queue.
 *
 * @throws QuireError as `MessageRouter.route`, or a queue's refusal
 */
export async function publishMessage(
  { amqp: { topology }, scheduler }: AmqpRouting,
  message: AmqpMessage,
  publisher: Publisher,
): Promise<boolean> {
  const { call } = publisher;
  await call.turn(usageOf(message));
  const routed = await new MessageRouter(topology, publisher).route(message, true);
  if (routed.refusal !== undefined) throw routed.refusal;
  const answers = await publishAll(
    routed.queues.map((queue) => [queue, [copyFor(routed, queue)]] as const),
    { call, lane: scheduler.of(call) },
  );
  for (const refusals of answers) for (const refusal of refusals.values()) throw refusal;
  return routed.queues.length > 0;
}

/** A message counts once, however many queues it reaches. */
export const usageOf = (message: AmqpMessage): Usage => ({
  requestsPerSecond: 1,
  recordsInPerSecond: 1,
  bytesInPerSecond: messageBytes(message),
});

function checkProperties({ properties: { expiration, userId, headers } }: AmqpMessage, user: string): void {
  if (expiration !== undefined && !(/^\+?\d+$/.test(expiration) && Number(expiration) <= queueLimits.ttlMs)) {
    throw preconditionFailed(
      `invalid expiration '${expiration}': use a whole number of milliseconds from 0 to ${queueLimits.ttlMs}`,
    );
  }
  if (userId !== undefined && userId !== user)
    throw preconditionFailed(`user_id property set to '${userId}' but authenticated user was '${user}'`);
  if (headers === undefined) return;
  for (const name of ["CC", "BCC"]) {
    if ((fieldOf(headers, name)?.type ?? "A") !== "A")
      throw preconditionFailed(`invalid message: the header ${name} must be an array of routing keys`);
  }
}

/** Refuses the message before any queue has it, and with a reason, which a nack cannot carry. */
function checkOptions(routed: RoutedMessage): void {
  for (const queue of routed.queues) {
    const refusal = queue.refusalOf?.(copyFor(routed, queue));
    if (refusal !== undefined) throw preconditionFailed(refusal.message);
  }
}

function checkCopies({ message, queues }: RoutedMessage): void {
  const [bytes, limit] = [
    queues.length * (decodedBytes(message.properties.headers) + decodedBytes(message.copies)),
    amqpLimits.copiedHeaderBytes,
  ];
  if (bytes > limit)
    throw preconditionFailed(
      `the headers need ${bytes} bytes of memory for ${queues.length} queues; ` +
        `the limit is ${limit}: send fewer headers`,
    );
}
