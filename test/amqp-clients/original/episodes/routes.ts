/** Streams, consistent hashing and direct reply-to. */
import { type Field, type FieldValue, longField, textField } from "../../../../src/protocols/amqp/model/field-table.ts";
import type { MessageProperties } from "../../../../src/protocols/amqp/model/message.ts";
import type { RawClient } from "../../../protocols/amqp/support/raw-client.ts";
import { messageProperties } from "../random-values.ts";
import { type QueueKind, queueKind, type Script } from "./scene.ts";

export interface Stream {
  readonly before: readonly MessageProperties[];
  readonly offset: FieldValue | undefined;
  readonly prefetchCount: number;
  readonly noAck: boolean;
  readonly settlement: "basic.ack" | "basic.nack" | "basic.reject";
}

/** Reads a stream from an offset up to a message that is published after the start. */
export const stream: Script<Stream> = {
  draw(dice) {
    const before = Array.from({ length: dice.below(4) }, () => {
      const { userId: _, ...properties } = messageProperties(dice, () => "nowhere");
      return properties;
    });
    return {
      before,
      offset: dice.of<FieldValue | undefined>(
        undefined,
        textField(dice.of("first", "first", "last", "next")),
        textField(dice.of("1h", "7D", "1Y", "0s", "soon", "")),
        { type: dice.of("b", "I"), value: dice.below(before.length + 1) },
        longField(dice.below(before.length + 1)),
        { type: "T", value: dice.of(0n, 1_700_000_000n) },
      ),
      prefetchCount: dice.oneIn(15) ? 0 : dice.of(1, 2, 100),
      noAck: dice.oneIn(15),
      settlement: dice.oneIn(5) ? dice.of("basic.nack", "basic.reject") : "basic.ack",
    };
  },
  async run(scene, { before, offset, prefetchCount, noAck, settlement }) {
    const [publisher, consumer] = [await scene.connect(), await scene.connect()];
    const queue = await scene.declare(publisher, "stream", "stream");
    // Each message is confirmed alone, so RabbitMQ's last chunk is the last message.
    for (const [at, properties] of before.entries())
      await scene.publish(publisher, `m${at}`, { routingKey: queue, properties });
    await consumer.call(1, "basic.qos", { prefetchCount });
    const table: Field[] = offset === undefined ? [] : [["x-stream-offset", offset]];
    await consumer.call(1, "basic.consume", { queue, consumerTag: "reader", noAck, arguments: table });
    await scene.publish(publisher, "end", { routingKey: queue });
    for (let body = ""; body !== "end";) {
      const delivery = await consumer.next(1, "basic.deliver");
      consumer.send(1, settlement, { deliveryTag: delivery.deliveryTag });
      body = String(delivery.content?.body);
      scene.noteDelivery(delivery, before[Number(body.slice(1))] ?? {});
    }
    scene.note("answers", await consumer.call(1, "basic.cancel", { consumerTag: "reader" }));
  },
};

export interface Hashing {
  readonly table: Readonly<Record<string, string>>;
  readonly weights: readonly string[];
  /** Whether the first queue is unbound before the messages are published. */
  readonly unbinds: boolean;
}

const HASHED_VALUES = ["a", "b", "c", "d", "größe", ""];

/** The brokers choose different queues, so this compares how many queues get each message and each hashed value. */
export const hashing: Script<Hashing> = {
  draw: (dice) => ({
    table: dice.of<Hashing["table"]>(
      {},
      { "hash-header": "h" },
      { "hash-property": dice.of("message_id", "correlation_id", "timestamp", "type") },
      dice.oneIn(3) ? { "hash-header": "h", "hash-property": "message_id" } : {},
    ),
    weights: Array.from({ length: dice.below(4) }, () =>
      dice.oneIn(10) ? dice.of("0", "-1", "1.5", "one", "", "+2") : dice.of("1", "2", "10"),
    ),
    unbinds: dice.oneIn(3),
  }),
  async run(scene, { table, weights, unbinds }) {
    const [client, publisher] = [await scene.connect(), await scene.connect()];
    const exchange = scene.name("hash");
    const fields = Object.entries(table).map(([name, value]): Field => [name, textField(value)]);
    await client.call(1, "exchange.declare", { exchange, type: "x-consistent-hash", arguments: fields });
    const queues: string[] = [];
    for (const [at, routingKey] of weights.entries()) {
      const queue = await scene.declare(client, `queue${at}`, at === 1 ? "temporary" : "classic");
      await client.call(1, "queue.bind", { queue, exchange, routingKey });
      if (unbinds && at === 0) await client.call(1, "queue.unbind", { queue, exchange, routingKey });
      else queues.push(queue);
    }
    for (const round of [0, 1])
      for (const [at, value] of HASHED_VALUES.entries()) {
        // Everything that is not hashed changes in the second round.
        const of = (isHashed: boolean): string => (isHashed ? value : `${value}${round}`);
        const by = table["hash-property"];
        const properties: MessageProperties = {
          headers: [["h", textField(of("hash-header" in table))]],
          messageId: of(by === "message_id"),
          correlationId: of(by === "correlation_id"),
          timestamp: BigInt(by === "timestamp" ? at : at + 100 * round),
        };
        const routingKey = of(fields.length === 0);
        await scene.publish(publisher, value, { exchange, routingKey, properties, mandatory: true });
      }
    const contents: string[][] = [];
    for (const queue of queues) contents.push(await drain(client, queue));
    scene.seen["copies"] = HASHED_VALUES.map((value) =>
      contents.map((bodies) => bodies.filter((body) => body === value).length).filter((count) => count > 0),
    );
  },
};

async function drain(client: RawClient, queue: string): Promise<string[]> {
  client.send(1, "basic.get", { queue, noAck: true });
  const { content } = await client.next(1, "basic.get-ok", "basic.get-empty");
  return content === undefined ? [] : [String(content.body), ...(await drain(client, queue))];
}

interface Reply {
  readonly kind: QueueKind;
  readonly consumes: "noAck" | "ack" | "twice" | "never";
  readonly mandatory: boolean;
}

const REPLY_TO = "amq.rabbitmq.reply-to";

export const reply: Script<Reply> = {
  draw: (dice) => ({
    kind: queueKind(dice),
    consumes: dice.oneIn(3) ? dice.of("ack", "twice", "never") : "noAck",
    mandatory: dice.oneIn(2),
  }),
  async run(scene, { kind, consumes, mandatory }) {
    const [server, client] = [await scene.connect(), await scene.connect()];
    const queue = await scene.declare(server, "requests", kind);
    await server.call(1, "basic.consume", { queue, consumerTag: "server", noAck: true });
    for (const consumerTag of { noAck: ["a"], ack: ["a"], twice: ["a", "b"], never: [] }[consumes])
      await client.call(1, "basic.consume", { queue: REPLY_TO, consumerTag, noAck: consumes !== "ack" });
    await scene.publish(client, "request", { routingKey: queue, properties: { replyTo: REPLY_TO } });
    const address = (await server.next(1, "basic.deliver")).content?.properties.replyTo ?? "";
    scene.seen["hasPrefix"] = address.startsWith(`${REPLY_TO}.`);
    await scene.publish(server, "reply", { routingKey: address, mandatory, properties: { correlationId: "1" } });
    const delivery = await client.next(1, "basic.deliver");
    scene.note("replies", { ...delivery, routingKey: delivery.routingKey.replace(address, "the address") });
    const declared = await server.call(1, "queue.declare", { queue: address, passive: true });
    scene.note("answers", { ...declared, queue: declared.queue.replace(address, "the address") });
  },
};
