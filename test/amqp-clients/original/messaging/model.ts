import type { Method } from "../../../../src/protocols/amqp/listener/codec/methods.ts";
import { fieldOf, stringOf } from "../../../../src/protocols/amqp/model/field-table.ts";
import type { Received } from "../../../protocols/amqp/support/raw-client.ts";
import { CHANNELS, connectionOf, type Names, type Operation } from "./operation.ts";

export interface QueueModel {
  readonly declaration: Method<"queue.declare">;
  readonly isQuorum: boolean;
  /** The connection of an exclusive queue. */
  readonly owner: number | undefined;
  /** The number of bindings that were made before the queue. */
  readonly bindingsBefore: number;
  ready: number;
}

interface Held {
  readonly tag: number;
  readonly queue: string;
  /** Whether an open transaction has settled it. */
  /** Identifies the consumer. Undefined for a get. */
  readonly consumer: object | undefined;
  isSettled: boolean;
}

export class ChannelModel {
  mode: "plain" | "confirm" | "tx" = "plain";
  prefetch = 0;
  consumer: Method<"basic.consume"> | undefined;
  /** The unacknowledged deliveries. */
  held: Held[] = [];

  /** The queues that the channel consumes, or whose messages it holds. */
  get queues(): string[] {
    return [...this.held, ...(this.consumer === undefined ? [] : [this.consumer])].map(({ queue }) => queue);
  }
}

/**
 * What the generator knows. It follows RabbitMQ's answers and predicts nothing, so it is not a third implementation.
 */
export class Model {
  readonly queues = new Map<string, QueueModel>();
  readonly exchanges = new Map<string, Method<"exchange.declare">>();
  readonly channels = Array.from({ length: CHANNELS }, () => new ChannelModel());
  /** Every binding that was made, including those that are gone. */
  readonly bindings: Method<"queue.bind" | "exchange.bind">[] = [];
  readonly #names: Names;

  constructor(names: Names) {
    this.#names = names;
  }

  channel(channel: number): ChannelModel {
    return this.channels[channel] as ChannelModel;
  }

  /** Takes the direct answer to an operation. */
  answered({ channel, method }: Operation, received: readonly Received[]): void {
    const has = (...kinds: readonly string[]): boolean => received.some(({ kind }) => kinds.includes(kind));
    if (has("connection.close", "connection.close-ok")) {
      for (const each of this.channels.keys())
        if (connectionOf(each) === connectionOf(channel)) this.channels[each] = new ChannelModel();
    } else if (has("channel.close", "channel.close-ok")) this.channels[channel] = new ChannelModel();
    else this.#succeeded(channel, method);
  }

  /** Takes all that an operation has caused. */
  settled({ method }: Operation, received: readonly Received[], found: ReadonlyMap<string, number>): void {
    for (const each of received) {
      const channel = this.channel(each.channel);
      const source = each.kind === "basic.get-ok" && method.kind === "basic.get" ? method : channel.consumer;
      if (each.kind === "basic.cancel") channel.consumer = undefined;
      if ((each.kind === "basic.deliver" || each.kind === "basic.get-ok") && source?.noAck === false) {
        const consumer = each.kind === "basic.deliver" ? source : undefined;
        channel.held.push({ tag: each.deliveryTag, queue: source.queue, consumer, isSettled: false });
      }
    }
    for (const objects of [this.queues, this.exchanges])
      for (const name of objects.keys()) if (!found.has(name)) objects.delete(name);
    for (const [name, queue] of this.queues) queue.ready = found.get(name) ?? 0;
  }

  #succeeded(at: number, method: Method): void {
    const channel = this.channel(at);
    if (method.kind === "queue.declare" && !method.passive) this.#declared(at, method);
    else if (method.kind === "exchange.declare" && !method.passive) this.exchanges.set(method.exchange, method);
    else if (method.kind === "exchange.delete") this.exchanges.delete(method.exchange);
    else if (method.kind === "queue.bind" || method.kind === "exchange.bind") this.bindings.push(method);
    else if (method.kind === "confirm.select") channel.mode = "confirm";
    else if (method.kind === "tx.select") channel.mode = "tx";
    else if (method.kind === "basic.qos") channel.prefetch = method.prefetchCount;
    else if (method.kind === "basic.consume") channel.consumer = method;
    else if (method.kind === "basic.cancel" && method.consumerTag === channel.consumer?.consumerTag)
      channel.consumer = undefined;
    else settle(channel, method);
  }

  #declared(channel: number, declaration: Method<"queue.declare">): void {
    const name = declaration.queue || this.#names.serverNamed;
    const isQuorum = stringOf(fieldOf(declaration.arguments, "x-queue-type")) === "quorum";
    const owner = declaration.exclusive ? connectionOf(channel) : undefined;
    if (!this.queues.has(name))
      this.queues.set(name, { declaration, isQuorum, owner, bindingsBefore: this.bindings.length, ready: 0 });
  }
}

function settle(channel: ChannelModel, method: Method): void {
  if (method.kind === "basic.recover") channel.held = channel.held.filter(({ isSettled }) => isSettled);
  if (method.kind === "tx.rollback") for (const each of channel.held) each.isSettled = false;
  if ("deliveryTag" in method) {
    const isMultiple = "multiple" in method && method.multiple;
    const last = isMultiple && method.deliveryTag === 0 ? Number.POSITIVE_INFINITY : method.deliveryTag;
    for (const each of channel.held) each.isSettled ||= isMultiple ? each.tag <= last : each.tag === last;
  }
  if (channel.mode !== "tx" || method.kind === "tx.commit")
    channel.held = channel.held.filter(({ isSettled }) => !isSettled);
}
