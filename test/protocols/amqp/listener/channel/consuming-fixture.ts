import type { QuireError } from "../../../../../src/base/errors.ts";
import { noOpMetrics } from "../../../../../src/base/ports.ts";
import type {
  Barrier,
  ChannelPort,
  ConsumingMethod,
} from "../../../../../src/protocols/amqp/listener/channel/channel-port.ts";
import { Consuming } from "../../../../../src/protocols/amqp/listener/channel/consuming.ts";
import type { ContentMethod, Method } from "../../../../../src/protocols/amqp/listener/codec/methods.ts";
import { replyOf } from "../../../../../src/protocols/amqp/listener/reply-codes.ts";
import { expectsLivePrefetch } from "../../../../../src/protocols/amqp/listener/server-properties.ts";
import { amqpLimits } from "../../../../../src/protocols/amqp/model/amqp-limits.ts";
import type { AmqpMessage } from "../../../../../src/protocols/amqp/model/message.ts";
import type { QueueRules } from "../../../../../src/protocols/amqp/model/topology.ts";
import type {
  Delivery,
  DeliverySource,
  Getter,
  QueueConsumer,
  Subscription,
} from "../../../../../src/protocols/amqp/service/amqp-queue.ts";
import { IgnoredSettings } from "../../../../../src/protocols/amqp/service/ignored-settings.ts";
import { ListedConsumers } from "../../../../../src/protocols/amqp/service/listed-consumers.ts";
import { ownSessionCall } from "../../../../../src/server/routing/streams/own-session-call.ts";
import { FakeClock, settle } from "../../../../support/fake-clock.ts";
import { immediateLane } from "../../../../support/immediate-lane.ts";
import { recordingLogger } from "../../../../support/recording-logger.ts";

export const messageOf = (body: string, properties = {}): AmqpMessage => ({
  exchange: "",
  routingKey: "",
  properties,
  body: Buffer.from(body),
});

const bodies = (deliveries: readonly Delivery[]): string => deliveries.map(({ message }) => message.body).join(",");

/** A queue that delivers when it is offered room, and records what its sources are asked to do. */
export class FakeQueue {
  kind = "stored";
  rules: Partial<QueueRules> = {};
  readonly spec;
  readonly ready: Delivery[] = [];
  readonly calls: string[] = [];
  consumer: QueueConsumer | undefined;
  /** A distant queue uses an offer only in `pump`. */
  isDistant = false;
  /** Delays the results of settlements. */
  settling = Promise.resolve();
  isHurried = false;

  constructor(name: string) {
    this.spec = { vhost: "/", name };
  }

  fill(count: number): this {
    for (let at = 1; at <= count; at++)
      this.ready.push({ message: messageOf(`${this.spec.name}${at}`), redelivered: false });
    return this;
  }

  pump(): void {
    const some = this.ready.splice(0, this.consumer?.room ?? 0);
    if (some.length > 0) this.consumer?.deliver(some);
  }

  async consume(consumer: QueueConsumer): Promise<Subscription> {
    this.consumer = consumer;
    return {
      ...this.#source(),
      offer: () => void (this.isDistant || this.pump()),
      cancel: async () => void this.calls.push("cancel"),
    };
  }

  getter(): Getter {
    const get = async () => {
      const delivery = this.ready.shift();
      return delivery && { delivery, remaining: this.ready.length };
    };
    return { ...this.#source(), get };
  }

  #source(): DeliverySource {
    return {
      settle: (deliveries, disposition) => {
        this.calls.push(`${disposition} ${bodies(deliveries)}`);
        return this.settling;
      },
      hurry: () => {
        this.isHurried = true;
      },
      close: async () => void this.calls.push("close"),
    };
  }
}

/** One channel with the fake queues `a`, `b` and `c`. */
export function openChannel({ capabilities = ["consumer_cancel_notify"], clientProduct = "", product = "Quire" } = {}) {
  const clock = new FakeClock();
  const queues = { a: new FakeQueue("a"), b: new FakeQueue("b"), c: new FakeQueue("c") };
  const sent: string[] = [];
  const warnings: string[] = [];
  const client = {
    failure: "",
    unsentBytes: 0,
    reply: undefined as ((message: AmqpMessage) => void) | undefined,
    withdraw: (_: QuireError): void => {},
  };
  const call = {
    ...ownSessionCall(),
    whenWithdrawn: (_: unknown, withdraw: typeof client.withdraw) => Object.assign(client, { withdraw }) && (() => {}),
  };
  const openReplyAddress = (_: string, reply: typeof client.reply) => {
    client.reply = reply;
    return { name: "address", close: () => (client.reply = undefined) };
  };
  const amqp = {
    topology: { useQueue: async ({ name }: { name: keyof typeof queues }) => queues[name] },
    temporary: { openReplyAddress, consumers: new ListedConsumers() },
    ignored: new IgnoredSettings(recordingLogger(warnings)),
  };
  const port = {
    ...{ id: 1, vhost: "/", logger: recordingLogger(warnings), metrics: noOpMetrics },
    routing: { clock, amqp, random: { uuid: () => crypto.randomUUID() } },
    connection: {
      address: "client:1",
      capabilities: new Set(capabilities),
      frameMax: 4_096,
      hasLivePrefetch: expectsLivePrefetch(clientProduct, { product, version: "4.2.0" }),
      consumers: 0,
      lane: immediateLane,
    },
    get isOpen() {
      return client.failure === "";
    },
    get isCongested(): boolean {
      return this.unsentBytes > amqpLimits.unsentDeliveryBytes;
    },
    get unsentBytes(): number {
      return client.failure === "" ? client.unsentBytes : Number.POSITIVE_INFINITY;
    },
    request: () => ({ call }),
    consumerCall: () => call,
    settled: (barrier?: Barrier) => consuming.settled(barrier),
    send: ({ kind }: Method) => sent.push(kind.slice("basic.".length)),
    sendContent: (method: ContentMethod, { body }: AmqpMessage) =>
      sent.push(`${"deliveryTag" in method && method.deliveryTag}:${body}`),
    fail: (error: unknown) => (client.failure ||= replyOf(error).replyText),
  };
  const consuming: Consuming = new Consuming(port as unknown as ChannelPort);
  /** Returns what the client has received since the last call. */
  const received = async (): Promise<string> => {
    await settle();
    return sent.splice(0).join(" ");
  };
  /** Handles methods that arrive together. */
  const run = async (...methods: ConsumingMethod[]): Promise<string> => {
    try {
      for (const method of methods) await consuming.handle(method);
    } catch (thrown) {
      port.fail(thrown);
    }
    consuming.flush();
    return received();
  };
  return { ...queues, connection: port.connection, consuming, clock, client, warnings, run, received };
}

export const qos = (prefetchCount: number, global = false): ConsumingMethod => ({
  kind: "basic.qos",
  prefetchSize: 0,
  prefetchCount,
  global,
});
export const consume = (queue: string, options: Partial<Method<"basic.consume">> = {}): ConsumingMethod => ({
  ...{
    kind: "basic.consume",
    queue,
    consumerTag: queue,
    noLocal: false,
    noAck: false,
    exclusive: false,
    noWait: true,
    arguments: [],
  },
  ...options,
});
export const cancel = (consumerTag: string): ConsumingMethod => ({ kind: "basic.cancel", consumerTag, noWait: false });
export const get = (queue: string, noAck = false): ConsumingMethod => ({ kind: "basic.get", queue, noAck });
export const ack = (deliveryTag: number, multiple = false): ConsumingMethod => ({
  kind: "basic.ack",
  deliveryTag,
  multiple,
});
export const nack = (deliveryTag: number, requeue: boolean, multiple = false): ConsumingMethod => ({
  kind: "basic.nack",
  deliveryTag,
  multiple,
  requeue,
});
