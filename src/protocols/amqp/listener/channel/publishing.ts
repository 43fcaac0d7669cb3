/** `basic.publish` with its returns and confirms, and the methods of `confirm` and `tx`. */

import { unreachable } from "../../../../base/assert.ts";
import { QuireError } from "../../../../base/errors.ts";
import { metricsOf } from "../../../../base/metrics/metrics-of.ts";
import type { Counter } from "../../../../base/ports.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { amqpMetrics } from "../../model/amqp-metrics.ts";
import { preconditionFailed } from "../../model/amqp-refusals.ts";
import type { AmqpMessage } from "../../model/message.ts";
import { MessageRouter, type RoutedMessage, usageOf } from "../../service/publish.ts";
import type { RabbitmqCounters } from "../../service/rabbitmq-counters.ts";
import type { Method } from "../codec/methods.ts";
import { AmqpException, REPLY_CODES } from "../reply-codes.ts";
import type { ChannelPort, Handled, PublishingMethod, PublishingPart } from "./channel-port.ts";
import { Confirms } from "./confirms.ts";
import { PublishBatcher, type Refusal } from "./publish-batcher.ts";
import { Transaction } from "./transaction.ts";

const DIRECT_REPLY_TO = "amq.rabbitmq.reply-to";
/** The tag of a message that was published before `confirm.select`. */
const NO_TAG = 0;

type Outcome = "routed" | "returned" | "dropped" | "refused";

export class Publishing implements PublishingPart {
  readonly #port: ChannelPort;
  readonly #batcher: PublishBatcher;
  readonly #counters: Partial<Record<Outcome, Counter>> = {};
  readonly #rabbitmq: RabbitmqCounters | undefined;
  #hasPublished = false;
  #confirms: Confirms | undefined;
  #transaction: Transaction | undefined;
  /** Serves the messages until the next `flush`. */
  #batch: { readonly call: SessionCall; readonly router: MessageRouter } | undefined;

  constructor(port: ChannelPort) {
    this.#port = port;
    this.#rabbitmq = port.routing.amqp.counters;
    this.#batcher = new PublishBatcher(port, {
      finished: (tag, refusal) => this.#finished(tag, refusal),
      flush: () => this.#confirms?.flush(),
    });
  }

  get status(): PublishingPart["status"] {
    return {
      confirms: this.#confirms !== undefined,
      isTransactional: this.#transaction !== undefined,
      unconfirmed: this.#confirms?.unconfirmed ?? 0,
      hasPublished: this.#hasPublished,
    };
  }

  publish({ mandatory, immediate }: Method<"basic.publish">, given: AmqpMessage): Handled {
    if (immediate) throw new AmqpException("NOT_IMPLEMENTED", "immediate=true");
    if (this.#rabbitmq !== undefined) this.#countReceived(this.#rabbitmq, given);
    const message = this.#withReplyAddress(given);
    const { call } = this.#begin();
    const turn = call.isLimited() ? call.turn(usageOf(message)) : undefined;
    if (turn === undefined) return this.#route(message, mandatory);
    this.#port.hold(turn);
    return turn.then(() => this.#route(message, mandatory));
  }

  #route(message: AmqpMessage, mandatory: boolean): Handled {
    const { call, router } = this.#begin();
    const routed = router.route(message, (this.#confirms ?? this.#transaction) !== undefined);
    // The batcher counts only the copies, and a message can examine many bindings for few of them.
    if (router.work >= amqpLimits.examinedBindingsPerStep) this.#port.hold(this.#port.connection.lane.turn());
    if (!(routed instanceof Promise)) return this.#accept(routed, mandatory);
    return routed.then(
      (late) => {
        this.#accept(late, mandatory);
        this.#batcher.flush(call);
        this.#confirms?.flush();
      },
      (thrown: unknown) => this.#notRouted(thrown),
    );
  }

  /** A broker without a controller nacks the message. Any other failure closes the channel. */
  #notRouted(thrown: unknown): void {
    if (this.#confirms === undefined || !(thrown instanceof QuireError) || thrown.reason !== "NOT_READY") throw thrown;
    this.#count("refused");
    this.#confirms.nack(this.#confirms.next());
    this.#confirms.flush();
  }

  handle(method: PublishingMethod): Handled {
    switch (method.kind) {
      case "confirm.select":
        if (this.#transaction !== undefined) throw preconditionFailed("cannot switch from tx to confirm mode");
        this.#confirms ??= new Confirms(this.#port);
        return method.noWait ? undefined : this.#answer("confirm.select-ok");
      case "tx.select":
        if (this.#confirms !== undefined) throw preconditionFailed("cannot switch from confirm to tx mode");
        if (this.#transaction === undefined) this.#port.parts.consuming.beginTransaction();
        this.#transaction ??= new Transaction(this.#port);
        return this.#answer("tx.select-ok");
      case "tx.commit":
        return this.#commit(this.#openTransaction);
      case "tx.rollback":
        this.#openTransaction.rollback();
        return this.#answer("tx.rollback-ok");
      default:
        return unreachable(method);
    }
  }

  flush(): void {
    if (this.#batch === undefined) return;
    const { call } = this.#batch;
    this.#batch = undefined;
    this.#batcher.flush(call);
    this.#confirms?.flush();
  }

  settled(): Promise<void> | undefined {
    this.flush();
    return this.#batcher.settled();
  }

  close(): Promise<void> | undefined {
    this.#transaction?.discard();
    return this.settled();
  }

  get #openTransaction(): Transaction {
    if (this.#transaction === undefined) throw preconditionFailed("channel is not transactional");
    return this.#transaction;
  }

  #begin(): { readonly call: SessionCall; readonly router: MessageRouter } {
    if (this.#batch !== undefined) return this.#batch;
    const { routing, vhost, connection } = this.#port;
    const call = this.#port.publishCall();
    this.#batch = {
      call,
      router: new MessageRouter(routing.amqp.topology, {
        vhost,
        user: connection.user,
        call,
        lane: connection.lane,
        subscribers: routing.amqp.subscribers,
      }),
    };
    return this.#batch;
  }

  #withReplyAddress(message: AmqpMessage): AmqpMessage {
    if (message.properties.replyTo !== DIRECT_REPLY_TO) return message;
    const replyTo = this.#port.parts.consuming.replyAddress;
    if (replyTo === undefined)
      throw preconditionFailed(`fast reply consumer does not exist; consume ${DIRECT_REPLY_TO} on this channel first`);
    return { ...message, properties: { ...message.properties, replyTo } };
  }

  #accept(routed: RoutedMessage, isMandatory: boolean): undefined {
    if (routed.refusal !== undefined) return this.#deny(routed.refusal);
    const isRouted = routed.queues.length > 0;
    this.#count(isRouted ? "routed" : isMandatory ? "returned" : "dropped");
    if (this.#rabbitmq !== undefined) this.#countRouted(this.#rabbitmq, routed, isMandatory);
    if (this.#transaction !== undefined) return void this.#transaction.add(routed, isMandatory);
    const tag = this.#confirms?.next() ?? NO_TAG;
    if (isRouted) return void this.#batcher.add(routed, tag);
    if (isMandatory) this.#return(routed.message);
    this.#confirms?.ack(tag);
    return undefined;
  }

  /** Without confirms, only a close shows the publisher the refusal. */
  #deny(refusal: QuireError): undefined {
    this.#count("refused");
    if (this.#confirms === undefined) throw refusal;
    this.#confirms.nack(this.#confirms.next());
  }

  #finished(tag: number, refusal: Refusal | undefined): void {
    if (refusal !== undefined) this.#count("refused");
    else if (tag !== NO_TAG) this.#rabbitmq?.confirmed.add();
    if (tag !== NO_TAG) return refusal === undefined ? this.#confirms?.ack(tag) : this.#confirms?.nack(tag);
    // The message has come after the deletion, so it is as unroutable as the next one.
    if (refusal?.queue.wasDeletedEmpty === true) return;
    // Without confirms, only a close shows the publisher a loss. A length limit drops messages on purpose, and a
    // temporary queue promises nothing.
    if (refusal !== undefined && refusal.error.reason !== "QUEUE_FULL" && refusal.queue.kind !== "temporary")
      this.#port.fail(refusal.error, "basic.publish");
  }

  async #commit(transaction: Transaction): Promise<void> {
    // The messages from before `tx.select` come first.
    await this.settled();
    for (const message of await transaction.commit()) this.#return(message);
    this.#answer("tx.commit-ok");
  }

  #return(message: AmqpMessage): void {
    const { exchange, routingKey } = message;
    this.#port.sendContent(
      { kind: "basic.return", replyCode: REPLY_CODES.NO_ROUTE, replyText: "NO_ROUTE", exchange, routingKey },
      message,
    );
  }

  #answer(kind: "confirm.select-ok" | `tx.${"select" | "commit" | "rollback"}-ok`): undefined {
    this.#port.send({ kind });
    return undefined;
  }

  #countReceived(counters: RabbitmqCounters, { body }: AmqpMessage): void {
    this.#hasPublished = true;
    counters.received.add();
    counters.bodyBytes.record(body.length);
    if (this.#confirms !== undefined) counters.receivedToConfirm.add();
  }

  #countRouted(counters: RabbitmqCounters, { queues }: RoutedMessage, isMandatory: boolean): void {
    counters.routed.add(queues.length);
    if (queues.length > 0) return;
    counters[isMandatory ? "returned" : "dropped"].add();
    if (this.#confirms !== undefined) counters.confirmed.add();
  }

  #count(outcome: Outcome): void {
    const counter =
      this.#counters[outcome] ??
      metricsOf(this.#port.metrics, amqpMetrics).counter("quire_amqp_published_total", { outcome });
    this.#counters[outcome] = counter;
    counter.add();
  }
}
