import { connect } from "node:net";
import { crc32 } from "node:zlib";
import { splitAddress } from "../../../../src/base/address.ts";
import type { MessageProperties } from "../../../../src/protocols/amqp/model/message.ts";
import type { AmqpPublish, CrossingAnswer, CrossingStep } from "../../../mqtt-clients/original/crossing-step.ts";
import { payloadOf, Side } from "../../../mqtt-clients/original/side.ts";
import { type Connect, MATCH, type Step } from "../../../mqtt-clients/original/step.ts";
import { until } from "../../../support/until.ts";
import { RawClient, type Received } from "../../amqp/support/raw-client.ts";

export interface Listeners {
  readonly mqtt: readonly string[];
  readonly amqp: readonly string[];
}

type StepOf<Kind> = Extract<CrossingStep, { kind: Kind }>;

const exchange = "amq.topic";
/** Every receiver also gets this name. A marker follows each message, and shows that nothing more is on its way. */
const MARKER = `marker/x/x/${MATCH}`;

/** The MQTT and AMQP clients of one match on RabbitMQ, or on the brokers of one cluster. */
export class CrossingSide implements AsyncDisposable {
  readonly #addresses: readonly string[];
  readonly #name: string;
  readonly #mqtt: Side;
  readonly #amqp = new Map<string, RawClient>();
  readonly #devices = new Map<string, { readonly connect: Connect; filters: readonly string[] }>();
  readonly #queues = new Map<string, StepOf<"queue"> & { readonly received: Received<"basic.deliver">[] }>();
  #methods: string[] = [];

  constructor({ mqtt, amqp }: Listeners, name: string) {
    this.#addresses = amqp;
    this.#name = name;
    this.#mqtt = new Side(mqtt, name, false);
  }

  /** Returns all that the step causes. */
  async play(step: CrossingStep): Promise<CrossingAnswer> {
    if (step.kind === "device") await this.#addDevice(step);
    else if (step.kind === "queue") await this.#addQueue(step);
    else if (step.kind === "unsubscribe") await this.#unsubscribe(step);
    else if (step.kind === "will") await this.#sendWill(step);
    else if (step.kind === "MQTT publish") await this.#publishMqtt(step);
    else if (step.kind === "absence") await this.#publishInAbsence(step);
    else await this.#publishAmqp(step);
    return this.#takeAnswer();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#mqtt[Symbol.dispose]();
    for (const [queue, { broker, isDurable }] of this.#queues)
      if (isDurable) await (await this.#client(broker)).call(1, "queue.delete", { queue });
    for (const client of this.#amqp.values()) client.close();
  }

  async #addDevice({ connect, filters, qos }: StepOf<"device">): Promise<void> {
    await this.#playUnnoted(connect);
    const subscriptions = [...filters, MARKER].map((topic) => ({ topic, qos }));
    await this.#mqtt.play({ kind: "subscribe", role: connect.role, subscriptions });
    this.#devices.set(connect.role, { connect, filters });
  }

  async #unsubscribe({ role, filter }: StepOf<"unsubscribe">): Promise<void> {
    const device = this.#devices.get(role);
    if (device === undefined) return;
    device.filters = device.filters.filter((each) => each !== filter);
    await this.#mqtt.play({ kind: "unsubscribe", role, filters: [filter] });
  }

  async #addQueue(step: StepOf<"queue">): Promise<void> {
    const client = await this.#client(step.broker);
    const queue = `${this.#name}.${step.role}`;
    await client.call(1, "queue.declare", { queue, durable: step.isDurable, exclusive: !step.isDurable });
    this.#queues.set(queue, { ...step, received: [] });
    for (const key of [...step.keys, MARKER.replaceAll("/", ".")])
      await client.call(1, "queue.bind", { queue, exchange, routingKey: this.#named(key) });
    await client.call(1, "basic.consume", { queue, consumerTag: queue, noAck: true });
  }

  async #publishMqtt({ connect, publish }: StepOf<"MQTT publish">): Promise<void> {
    await this.#playUnnoted(connect);
    await this.#mqtt.play(publish);
    // A refused message may have ended the connection.
    if (!this.#mqtt.isOpen(connect.role)) await this.#playUnnoted(connect);
    const marker = { ...publish, name: MARKER, retain: false, properties: {}, payloads: [{ tag: "marker" }] };
    await this.#playUnnoted(marker);
    await this.#untilQueuesHave("marker");
    await this.#playUnnoted({ kind: "disconnect", role: connect.role, packet: {} });
  }

  /** A will has the marker's name, because no marker can follow it on its connection. */
  async #sendWill({ connect: { will, ...connect } }: StepOf<"will">): Promise<void> {
    await this.#playUnnoted({ ...connect, ...(will && { will: { ...will, name: MARKER } }) });
    await this.#playUnnoted({ kind: "disconnect", role: connect.role });
    await this.#untilQueuesHave(will?.tag ?? "");
  }

  async #publishInAbsence({ role, publish }: StepOf<"absence">): Promise<void> {
    const connect = this.#devices.get(role)?.connect;
    if (connect === undefined) return;
    await this.#playUnnoted({ kind: "disconnect", role, packet: {} });
    await this.#publishAmqp(publish, () => this.#playUnnoted(connect));
  }

  async #publishAmqp(step: AmqpPublish, beforeMarker?: () => Promise<void>): Promise<void> {
    const { key, mandatory, tag } = step;
    const client = await this.#client(step.broker);
    const headers = step.properties.headers?.map(([name, field]) => {
      const isCopies = name === "CC" || name === "BCC";
      const keys = () => [{ type: "S", value: Buffer.from(this.#named(String(field.value))) }];
      return [name, isCopies ? { type: "A", value: keys() } : field];
    });
    const properties = { ...step.properties, ...(headers && { headers }) } as MessageProperties;
    const messageExpiryInterval = Math.ceil(Number(properties.expiration) / 1_000);
    this.#mqtt.observations.timingOf(tag, { name: key, qos: 1, properties: { messageExpiryInterval } });
    client.publish(1, payloadOf(step), { exchange, routingKey: this.#named(key), mandatory, properties });
    this.#methods.push((await client.next(1, "basic.ack", "basic.nack")).kind);
    await beforeMarker?.();
    const routingKey = this.#named(MARKER).replaceAll("/", ".");
    client.publish(1, `marker ${tag}`, { exchange, routingKey, properties: { deliveryMode: 2 } });
    await client.next(1, "basic.ack");
    await this.#untilQueuesHave(`marker ${tag}`);
    await until(() => {
      const marked = this.#mqtt.observations.look().messages.filter((each) => each.tag === `marker ${tag}`);
      return this.#devices.keys().every((role) => marked.some(({ to }) => to === role) || !this.#mqtt.isOpen(role));
    }, "every device has the marker");
    await this.#mqtt.finishAcknowledgements();
  }

  #untilQueuesHave(tag: string): Promise<void> {
    const hasIt = ({ content }: Received): boolean => content?.body.toString("utf8", 0, tag.length) === tag;
    return until(
      () => this.#queues.values().every(({ received }) => received.some(hasIt)),
      `every queue has the message "${tag}"`,
    );
  }

  /** Leaves out the packets of a step that only serves the comparison. */
  async #playUnnoted(step: Step): Promise<void> {
    const { observations } = this.#mqtt;
    observations.notesPackets = false;
    await this.#mqtt.play(step);
    observations.notesPackets = true;
  }

  #takeAnswer(): CrossingAnswer {
    const { observations } = this.#mqtt;
    const seen = observations.look();
    observations.forget(seen);
    // The tags of AMQP messages begin with "a". Messages between MQTT clients are compared with Mosquitto.
    const crossed = seen.messages.filter(({ tag }) => tag.startsWith("a"));
    const methods = this.#methods;
    this.#methods = [];
    return {
      // RabbitMQ acknowledges messages in the order in which their queues confirm them.
      packets: seen.packets.toSorted((a, b) => Number(a["messageId"] ?? 0) - Number(b["messageId"] ?? 0)),
      methods,
      devices: Array.from(this.#devices, ([role, { filters }]) => ({
        filters,
        messages: crossed.filter(({ to }) => to === role).map(withUserRecord),
      })),
      queues: Array.from(this.#queues.values(), ({ keys, received }) => ({
        keys,
        deliveries: received
          .splice(0)
          .filter(({ content }) => !content?.body.toString("utf8", 0, 6).startsWith("marker"))
          .map((delivery) => this.#plainDelivery(delivery)),
      })),
    };
  }

  #plainDelivery({ exchange, routingKey, redelivered, content }: Received<"basic.deliver">): object {
    const { headers = [], ...properties } = content?.properties ?? {};
    // The fields of a table have no order.
    const fields = headers.map(([name, field]) => [name, field.type === "A" ? "a list" : { ...field }]);
    return {
      exchange,
      routingKey: routingKey.replaceAll(this.#name, MATCH),
      redelivered,
      checksum: crc32(content?.body ?? ""),
      properties,
      headers: Object.fromEntries(fields),
    };
  }

  async #client(broker: number): Promise<RawClient> {
    const address = this.#addresses[(broker - 1) % this.#addresses.length] ?? "";
    const known = this.#amqp.get(address);
    if (known !== undefined) return known;
    const client = new RawClient(connect({ ...splitAddress(address), noDelay: true }));
    this.#amqp.set(address, client);
    client.onMethod = (method) => {
      if (method.kind === "basic.deliver") this.#queues.get(method.consumerTag)?.received.push(method);
      if (method.kind === "basic.return") this.#methods.push(`basic.return ${method.replyCode}`);
      return method.kind === "basic.deliver" || method.kind === "basic.return";
    };
    await client.open({ channelMax: 1, frameMax: 131_072 });
    await client.call(1, "channel.open");
    await client.call(1, "confirm.select");
    return client;
  }

  #named(text: string): string {
    return text.replaceAll(MATCH, this.#name);
  }
}

/** Headers have no order, so the user properties that they become are compared by name. */
function withUserRecord<Message extends { readonly properties: Readonly<Record<string, unknown>> }>(message: Message) {
  const { userProperties = [], ...properties } = message.properties;
  return { ...message, properties, user: Object.fromEntries(userProperties as [string, unknown][]) };
}
