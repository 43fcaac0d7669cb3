/** Checks the messages of a publisher, and finds their queues. */

import { hasDenials } from "../../../base/access/check-permissions.ts";
import { QuireError } from "../../../base/errors.ts";
import { queueLimits } from "../../../base/limits.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import { runSliced, type Sliced } from "../../../base/scheduler/sliced.ts";
import type { Usage } from "../../../server/security/quotas/meter.ts";
import type { SessionCall } from "../../../server/security/session-call.ts";
import { amqpLimits } from "../model/amqp-limits.ts";
import { onExchange } from "../model/amqp-permissions.ts";
import { describeObject, exchangeNotFound, preconditionFailed } from "../model/amqp-refusals.ts";
import { isHashing } from "../model/exchange-rules.ts";
import { fieldOf, longField, withField } from "../model/field-table.ts";
import type { AmqpMessage } from "../model/message.ts";
import { messageBytes } from "../model/message-bytes.ts";
import { delayMsOf } from "../model/message-delay.ts";
import { withHiddenBlindCopies } from "../model/routing-keys.ts";
import { decodedBytes } from "../model/table-codec.ts";
import type { AmqpQueue, Published } from "./amqp-queue.ts";
import type { AmqpRouting } from "./amqp-routing.ts";
import { nameOf } from "./crossing/convert.ts";
import type { SubscribersTarget, Target } from "./crossing/subscribers-target.ts";
import { publishAll } from "./publish-in-turns.ts";
import { mayImpersonate } from "./rights/may-impersonate.ts";
import { heldRefusal, publisherRefusal } from "./rights/publisher-refusal.ts";
import type { Origin, Route, TopologyView } from "./topology-port.ts";

export interface RoutedMessage {
  /** Each target once. */
  readonly queues: readonly Target[];
  /** See `Route`. */
  readonly delayed: ReadonlySet<Target>;
  /** Without `BCC`. */
  readonly message: AmqpMessage;
  /** Present if a rule stops the message on its way. It has no queues then. */
  readonly refusal?: QuireError;
  /** Whether the refusal is that of a suspended route, and no fault of the publisher. */
  readonly isHeld?: boolean;
  /** Set if the routing took several turns, and this broker may have missed a change at the first one. */
  readonly wasBehind?: boolean;
}

export interface Publisher {
  readonly vhost: string;
  /** The only value that the property `user-id` may have, unless the user may impersonate others. */
  readonly user: string;
  readonly call: SessionCall;
  readonly lane: Pick<Lane, "each">;
  /** They get the messages that pass their exchange. Absent if the publisher is one of them. */
  readonly subscribers?: SubscribersTarget | undefined;
  readonly origin?: Origin;
}

const QUEUES_PER_YIELD = 128;

/** Whether no header or property of the message affects its route or needs a check. */
const isPlain = ({ properties: { headers, expiration, priority, userId }, copies }: AmqpMessage): boolean =>
  !headers?.length && copies === undefined && expiration === undefined && !priority && userId === undefined;

/** A consistent-hash exchange may choose by any property. */
function dependsOnlyOnKey({ exchanges = [] }: Route): boolean {
  for (const exchange of exchanges) if (isHashing(exchange)) return false;
  return true;
}

/**
 * Routes the messages that arrive together. It checks the permission for each exchange once, and plain messages with
 * the same exchange and key share a route, so it must not be kept.
 */
export class MessageRouter {
  /** The bindings that all messages so far have examined. */
  work = 0;
  readonly #topology: TopologyView;
  readonly #publisher: Publisher;
  readonly #allowed = new Set<string>();
  #mayImpersonate: boolean | undefined;
  /** The last route that further plain messages can take. */
  #shared: { readonly routed: RoutedMessage; readonly isConfirmed: boolean } | undefined;

  constructor(topology: TopologyView, publisher: Publisher) {
    this.#topology = topology;
    this.#publisher = publisher;
  }

  /**
   * Returns a promise only if this broker must catch up first, or the route is too wide for one step.
   *
   * @param isConfirmed whether the publisher gets a confirm or commits. Its message must then miss no binding; the
   *   default exchange has none
   * @throws QuireError PERMISSION_DENIED, EXCHANGE_NOT_FOUND, PRECONDITION_FAILED, NOT_READY
   */
  route(message: AmqpMessage, isConfirmed = false): RoutedMessage | Promise<RoutedMessage> {
    if (this.#shared?.isConfirmed === isConfirmed && isPlain(message)) {
      const { queues, delayed, message: earlier } = this.#shared.routed;
      if (earlier.routingKey === message.routingKey && earlier.exchange === message.exchange)
        return { queues, delayed, message };
    }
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
    const routed = this.#routeInTurns(message, isConfirmed);
    // Most messages of devices may have no queue, and those with QoS 0 must not each wait for a missing controller.
    if (this.#publisher.origin !== undefined && !isConfirmed)
      return Promise.resolve(routed).then((found) => found ?? this.#refuse(message));
    if (!(routed instanceof Promise) && routed !== undefined && routed.queues.length > 0) return routed;
    const catchUp = () => this.#topology.catchUp(this.#publisher.call, isConfirmed);
    const again = async () => (await this.#routeInTurns(message, isConfirmed)) ?? this.#refuse(message);
    if (!(routed instanceof Promise)) return catchUp()?.then(again) ?? routed ?? this.#refuse(message);
    // That this broker is current at the end of a long walk says nothing about its beginning.
    return routed.then((late) => (late?.queues.length ? late : (catchUp()?.then(again) ?? again())));
  }

  #routeInTurns(
    message: AmqpMessage,
    isConfirmed: boolean,
  ): RoutedMessage | undefined | Promise<RoutedMessage | undefined> {
    const routing = this.#route(message, isConfirmed);
    const first = routing.next();
    if (first.done === true) return first.value;
    const wasBehind = !this.#topology.isCurrent;
    return runSliced(this.#publisher.lane, routing).then((routed) => {
      // The bindings may have changed during the walk.
      this.#shared = undefined;
      return routed && { ...routed, wasBehind };
    });
  }

  *#route(message: AmqpMessage, isConfirmed: boolean): Sliced<RoutedMessage | undefined> {
    const { vhost, call, subscribers, origin } = this.#publisher;
    const exchange = this.#topology.exchange({ vhost, name: message.exchange });
    if (exchange === undefined) return undefined;
    if (exchange.internal)
      throw new QuireError("PERMISSION_DENIED", `cannot publish to internal ${describeObject("exchange", exchange)}`);
    checkProperties(message);
    this.#checkUserId(message);
    const route = yield* this.#topology.route(exchange, message, origin);
    const { queues, delayed, work = 0 } = route;
    this.work += work;
    let refusal = heldRefusal(message, route, isConfirmed);
    if (refusal !== undefined) return { queues: [], delayed, message, refusal, isHeld: true };
    if (hasDenials(call.permissions))
      yield* inParts(queues, (part) => {
        refusal ??= publisherRefusal(this.#topology, message, { ...route, queues: part }, call.permissions);
      });
    if (refusal !== undefined) return { queues: [], delayed, message, refusal };
    const visible = withHiddenBlindCopies(message);
    const isTaken = subscribers?.takes(visible, route, call) ?? false;
    if (isTaken instanceof QuireError) return { queues: [], delayed, message, refusal: isTaken };
    const routed = { queues, delayed, message: isTaken ? { ...visible, hasCrossed: true } : visible };
    if (delayed.size > 0 || message.properties.priority) yield* inParts(queues, (part) => checkOptions(routed, part));
    if (queues.length > 1) checkCopies(routed);
    if (!isTaken && queues.length > 0 && delayed.size === 0 && isPlain(message) && dependsOnlyOnKey(route))
      this.#shared = { routed, isConfirmed };
    if (subscribers === undefined || !isTaken) return routed;
    const name = nameOf(message.routingKey);
    return { ...routed, queues: [...queues.filter((queue) => !subscribers.feeds(queue, name)), subscribers] };
  }

  #checkUserId({ properties: { userId } }: AmqpMessage): void {
    const { vhost, user, call } = this.#publisher;
    if (userId === undefined || userId === user) return;
    this.#mayImpersonate ??= mayImpersonate(call.permissions, vhost);
    if (!this.#mayImpersonate)
      throw preconditionFailed(`user_id property set to '${userId}' but authenticated user was '${user}'`);
  }

  #refuse({ exchange: name }: AmqpMessage): never {
    throw exchangeNotFound({ vhost: this.#publisher.vhost, name });
  }
}

/**
 * Like RabbitMQ's plugin, this negates `x-delay`, so that a message that is published again with its headers does not
 * wait again.
 */
export function copyFor({ message, delayed }: Pick<RoutedMessage, "message" | "delayed">, queue: Target): Published {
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
  { amqp: { topology, subscribers }, scheduler }: AmqpRouting,
  message: AmqpMessage,
  publisher: Omit<Publisher, "lane">,
): Promise<boolean> {
  const { call } = publisher;
  const lane = scheduler.of(call);
  await call.turn(usageOf(message));
  const routed = await new MessageRouter(topology, { ...publisher, lane, subscribers }).route(message, true);
  if (routed.refusal !== undefined) throw routed.refusal;
  const answers = await publishAll(
    routed.queues.map((queue) => [queue, [copyFor(routed, queue)]] as const),
    { call, lane },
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

/** Calls `check` at least once, and yields only between the parts of a long list. */
function* inParts(queues: readonly AmqpQueue[], check: (part: readonly AmqpQueue[]) => void): Sliced<void> {
  if (queues.length <= amqpLimits.routedCopiesPerStep) return check(queues);
  for (let at = 0; at < queues.length; at += QUEUES_PER_YIELD) {
    check(queues.slice(at, at + QUEUES_PER_YIELD));
    yield;
  }
}

function checkProperties({ properties: { expiration, headers } }: AmqpMessage): void {
  if (expiration !== undefined && !(/^\+?\d+$/.test(expiration) && Number(expiration) <= queueLimits.ttlMs)) {
    throw preconditionFailed(
      `invalid expiration '${expiration}': use a whole number of milliseconds from 0 to ${queueLimits.ttlMs}`,
    );
  }
  if (headers === undefined) return;
  for (const name of ["CC", "BCC"]) {
    if ((fieldOf(headers, name)?.type ?? "A") !== "A")
      throw preconditionFailed(`invalid message: the header ${name} must be an array of routing keys`);
  }
}

/** Refuses the message before any queue has it, and with a reason, which a nack cannot carry. */
function checkOptions(routed: RoutedMessage, queues: readonly AmqpQueue[]): void {
  for (const queue of queues) {
    const refusal = queue.refusalOf?.(copyFor(routed, queue));
    if (refusal !== undefined) throw preconditionFailed(refusal.message);
  }
}

function checkCopies({ message, queues }: RoutedMessage): void {
  const bytes = queues.length * (decodedBytes(message.properties.headers) + decodedBytes(message.copies));
  const limit = amqpLimits.copiedHeaderBytes;
  if (bytes > limit)
    throw preconditionFailed(
      `the headers need ${bytes} bytes of memory for ${queues.length} queues; ` +
        `the limit is ${limit}: send fewer headers`,
    );
}
