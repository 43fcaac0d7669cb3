import { unreachable } from "../../../../base/assert.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { describeObject, preconditionFailed } from "../../model/amqp-refusals.ts";
import type { AmqpMessage } from "../../model/message.ts";
import type { AmqpQueue } from "../../service/amqp-queue.ts";
import { REPLY_TO, type ReplyAddress } from "../../service/temporary/temporary-port.ts";
import type { Method } from "../codec/methods.ts";
import { AmqpException } from "../reply-codes.ts";
import type {
  Barrier,
  ChannelPort,
  ConsumingMethod,
  ConsumingPart,
  Handled,
  TakenSettlements,
} from "./channel-port.ts";
import { Consumer, type ConsumerHost } from "./consuming/consumer.ts";
import { Deliveries } from "./consuming/deliveries.ts";
import { Getters } from "./consuming/getters.ts";
import { SharedPrefetch } from "./consuming/shared-prefetch.ts";
import { queueNamed } from "./queue-named.ts";

/** The consumers, gets and acknowledgements of one channel. The README of `consuming/` has the rules. */
export class Consuming implements ConsumingPart {
  readonly #port: ChannelPort;
  readonly #deliveries: Deliveries;
  readonly #getters: Getters;
  readonly #shared: SharedPrefetch;
  readonly #host: ConsumerHost;
  readonly #byTag = new Map<string, Consumer>();
  /** Includes the cancelled consumers that have unsettled deliveries. */
  readonly #open = new Set<Consumer>();
  /** The consumers whose sources must learn of their room, in the order of the offers. */
  readonly #changed = new Set<Consumer>();
  #hasSharedChanged = false;
  #isTurnEndDue = false;
  /** The limit of each later consumer. */
  #prefetch = 0;
  #replies: { readonly tag: string; readonly address: ReplyAddress } | undefined;

  constructor(port: ChannelPort) {
    this.#port = port;
    this.#deliveries = new Deliveries(port);
    this.#getters = new Getters(port, this.#deliveries);
    this.#shared = new SharedPrefetch(port.routing.clock, () => {
      this.#hasSharedChanged = true;
      this.#endTurnSoon();
    });
    this.#host = {
      port,
      deliveries: this.#deliveries,
      shared: this.#shared,
      roomChanged: (consumer) => {
        this.#changed.add(consumer);
        this.#endTurnSoon();
      },
      cancelled: ({ tag }) => this.#byTag.delete(tag),
      closed: (consumer) => {
        if (this.#open.delete(consumer)) port.connection.consumers -= 1;
      },
    };
  }

  get status(): ConsumingPart["status"] {
    return {
      consumers: this.#byTag.size + Number(this.#replies !== undefined),
      prefetch: this.#prefetch,
      sharedPrefetch: this.#shared.limit,
      unacknowledged: this.#deliveries.unacknowledgedCount,
    };
  }

  get replyAddress(): string | undefined {
    return this.#replies?.address.name;
  }

  handle(method: ConsumingMethod): Handled {
    switch (method.kind) {
      case "basic.ack":
        return void this.#deliveries.settle(method.deliveryTag, method.multiple, "ack");
      case "basic.nack":
        return void this.#deliveries.settle(method.deliveryTag, method.multiple, method.requeue ? "requeue" : "reject");
      case "basic.reject":
        return void this.#deliveries.settle(method.deliveryTag, false, method.requeue ? "requeue" : "reject");
      case "basic.qos":
        return void this.#setQos(method);
      case "basic.consume":
        return method.queue === REPLY_TO ? void this.#consumeReplies(method) : this.#consume(method);
      case "basic.cancel":
        return this.#cancel(method);
      case "basic.get":
        return this.#get(method);
      case "basic.recover":
      case "basic.recover-async":
        return void this.#recover(method);
      default:
        return unreachable(method);
    }
  }

  beginTransaction(): void {
    this.#deliveries.beginTransaction();
  }

  takeSettlements(): TakenSettlements {
    return this.#deliveries.takeSettlements();
  }

  flush(): void {
    this.#deliveries.settlements.flush();
    this.#offer();
  }

  drained(): void {
    this.#hasSharedChanged = true;
    this.#endTurn();
  }

  settled(barrier: Barrier = "all"): Promise<void> | undefined {
    if (barrier === "all") this.#deliveries.written();
    return this.#deliveries.settlements.settled(barrier);
  }

  close(): Promise<void> | undefined {
    this.#closeReplies();
    this.#deliveries.close();
    this.#getters.close();
    const settled = (): Promise<void> | undefined => this.#deliveries.settlements.settled();
    if (this.#open.size === 0) return settled();
    return this.#port.connection.lane.each(this.#open, (consumer) => consumer.close()).then(settled);
  }

  /** As in RabbitMQ, a limit for each consumer removes the shared one. */
  #setQos({ prefetchSize, prefetchCount, global }: Method<"basic.qos">): void {
    if (prefetchSize !== 0) throw new AmqpException("NOT_IMPLEMENTED", `prefetch_size!=0 (${prefetchSize})`);
    if (!global) this.#prefetch = prefetchCount;
    this.#port.send({ kind: "basic.qos-ok" });
    this.#shared.limit = global ? prefetchCount : 0;
    if (!global && this.#port.connection.hasLivePrefetch)
      for (const consumer of this.#byTag.values()) consumer.setPrefetch(prefetchCount);
  }

  async #consume(method: Method<"basic.consume">): Promise<void> {
    const tag = this.#newTag(method);
    const queue = await this.#useQueue(method);
    if (queue.kind === "stream") this.#checkStream(queue, method);
    if (method.arguments.length > 0) this.#port.routing.amqp.ignored.checkConsumer(queue, method.arguments);
    const consumer = new Consumer(this.#host, { queue, method, tag, prefetch: this.#prefetch });
    await consumer.subscribe();
    this.#open.add(consumer);
    this.#port.connection.consumers += 1;
    this.#byTag.set(tag, consumer);
    if (!method.noWait) this.#port.send({ kind: "basic.consume-ok", consumerTag: tag });
    consumer.start();
  }

  #checkStream({ spec }: AmqpQueue, { noAck }: Method<"basic.consume">): void {
    const stream = `stream ${describeObject("queue", spec)}`;
    if (this.#prefetch === 0 && this.#shared.limit === 0)
      throw preconditionFailed(`consumer prefetch count is not set for ${stream}; use basic.qos`, spec);
    if (noAck) throw new AmqpException("NOT_IMPLEMENTED", `automatic acknowledgement not supported by ${stream}`);
  }

  #consumeReplies(method: Method<"basic.consume">): void {
    const tag = this.#newTag(method);
    if (!method.noAck) throw preconditionFailed("reply consumer cannot acknowledge");
    if (this.#replies !== undefined) throw preconditionFailed("reply consumer already set");
    const { routing, vhost } = this.#port;
    this.#replies = {
      tag,
      address: routing.amqp.temporary.openReplyAddress(vhost, (message) => this.#sendReply(tag, message)),
    };
    if (!method.noWait) this.#port.send({ kind: "basic.consume-ok", consumerTag: tag });
  }

  /** Replies have no queue in which they could wait, so they are dropped for a client that is far behind. */
  #sendReply(consumerTag: string, message: AmqpMessage): void {
    if (this.#port.unsentBytes <= amqpLimits.unreadReplyBytes)
      this.#deliveries.sendMessage(message, false, { consumerTag });
  }

  #closeReplies(): void {
    this.#replies?.address.close();
    this.#replies = undefined;
  }

  #newTag({ consumerTag: tag }: Method<"basic.consume">): string {
    if (this.#byTag.has(tag) || this.#replies?.tag === tag)
      throw new AmqpException("NOT_ALLOWED", `attempt to reuse consumer tag '${tag}'`);
    const { consumersPerChannel: max, consumersPerConnection: totalMax } = amqpLimits;
    if (this.#port.connection.consumers >= totalMax) {
      throw new AmqpException(
        "NOT_ALLOWED",
        `reached maximum (${totalMax}) of consumers per connection; open another connection`,
      );
    }
    if (this.#open.size >= max)
      throw new AmqpException("NOT_ALLOWED", `reached maximum (${max}) of consumers per channel; open another channel`);
    return tag === ""
      ? `amq.ctag-${Buffer.from(this.#port.routing.random.uuid().replaceAll("-", ""), "hex").toString("base64url")}`
      : tag;
  }

  /** An unknown tag is not an error, because the queue may have cancelled the consumer a moment earlier. */
  async #cancel({ consumerTag, noWait }: Method<"basic.cancel">): Promise<void> {
    if (this.#replies?.tag === consumerTag) this.#closeReplies();
    this.#deliveries.settlements.flush();
    await this.#byTag.get(consumerTag)?.cancel();
    if (!noWait) this.#port.send({ kind: "basic.cancel-ok", consumerTag });
  }

  async #get(method: Method<"basic.get">): Promise<void> {
    await this.#getters.get(await this.#useQueue(method), method.noAck);
    if (method.noAck) this.#endTurnSoon();
  }

  #recover({ kind, requeue }: Method<"basic.recover" | "basic.recover-async">): void {
    if (!requeue) throw new AmqpException("NOT_IMPLEMENTED", "requeue=false");
    this.#deliveries.requeueAll();
    if (kind === "basic.recover") this.#port.send({ kind: "basic.recover-ok" });
  }

  async #useQueue({ kind, queue }: Method<"basic.consume" | "basic.get">): Promise<AmqpQueue> {
    const port = this.#port;
    await port.settled(kind === "basic.get" ? "skipsAcks" : "all");
    return port.routing.amqp.topology.useQueue(queueNamed(port, queue), "read", port.request(kind));
  }

  #endTurnSoon(): void {
    if (this.#isTurnEndDue) return;
    this.#isTurnEndDue = true;
    this.#port.routing.clock.soon(() => {
      this.#isTurnEndDue = false;
      this.#endTurn();
    });
  }

  /** The output of the turn has reached the socket by now, unless the client lags. */
  #endTurn(): void {
    if (!this.#port.isCongested) this.#deliveries.written();
    this.flush();
  }

  #offer(): void {
    if (!this.#hasSharedChanged && this.#changed.size === 0) return;
    const consumers = [...(this.#hasSharedChanged ? this.#byTag.values() : this.#changed)];
    this.#hasSharedChanged = false;
    this.#changed.clear();
    for (const consumer of consumers) consumer.offer();
    this.#rotate(consumers);
  }

  /**
   * The first consumer goes last next time, because a queue that fills the socket at once would otherwise starve the
   * others.
   */
  #rotate([first, second]: readonly Consumer[]): void {
    if (first === undefined || second === undefined || this.#byTag.get(first.tag) !== first) return;
    this.#byTag.delete(first.tag);
    this.#byTag.set(first.tag, first);
  }
}
