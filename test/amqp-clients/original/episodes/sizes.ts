/** The handshake, and messages around the limits of frames and bodies. */
import { PROTOCOL_HEADER } from "../../../../src/protocols/amqp/listener/codec/frames.ts";
import { textField } from "../../../../src/protocols/amqp/model/field-table.ts";
import type { MessageProperties } from "../../../../src/protocols/amqp/model/message.ts";
import { headerFrameBytes } from "../../../../src/protocols/amqp/model/message-bytes.ts";
import { encodeTable } from "../../../../src/protocols/amqp/model/table-codec.ts";
import { plainTable } from "../comparable.ts";
import { padded } from "../renamed.ts";
import { type QueueKind, queueKind, type Script } from "./scene.ts";

const FRAME_BYTES = 131_072;
const FRAME_OVERHEAD_BYTES = 8;
const BODY_BYTES_MAX = 16 * 2 ** 20;

export interface Handshake {
  readonly mechanism: string;
  readonly frameMax: number;
  readonly channelMax: number;
  readonly heartbeat: number;
  readonly vhost: string;
  readonly channel: number;
}

export const handshake: Script<Handshake> = {
  draw(dice) {
    const channelMax = dice.oneIn(3) ? dice.of(0, 1, dice.around(2_047)) : 10;
    return {
      mechanism: dice.oneIn(10) ? "OTHER" : dice.of("PLAIN", "AMQPLAIN"),
      frameMax: dice.oneIn(2) ? dice.of(0, dice.around(dice.of(4_096, 8_192, FRAME_BYTES))) : FRAME_BYTES,
      channelMax,
      heartbeat: dice.of(0, 60, 65_535),
      vhost: dice.oneIn(6) ? dice.of("", "missing") : "/",
      channel: Math.max(1, dice.around(channelMax)),
    };
  },
  async run(scene, { mechanism, vhost, channel, ...tuning }) {
    const client = scene.dial();
    client.write(PROTOCOL_HEADER);
    const { serverProperties, mechanisms, locales, ...start } = await client.next(0, "connection.start");
    const offered = { mechanisms: String(mechanisms).split(" ").sort(), locales: String(locales) };
    scene.seen["start"] = { ...start, ...offered, serverProperties: plainTable(serverProperties) };
    const table = encodeTable(["LOGIN", "PASSWORD"].map((name) => [name, textField("guest")]));
    const response = mechanism === "AMQPLAIN" ? table : Buffer.from("\0guest\0guest");
    client.send(0, "connection.start-ok", { mechanism, response, locale: "en_US" });
    scene.note("answers", await client.next(0, "connection.tune"));
    client.send(0, "connection.tune-ok", tuning);
    scene.note("answers", await client.call(0, "connection.open", { vhost }));
    scene.note("answers", await client.call(channel, "channel.open"));
    scene.note("answers", await client.call(channel, "channel.flow", { active: true }));
    scene.note("answers", await client.call(0, "connection.close"));
  },
};

export interface Sizes {
  readonly kind: QueueKind | "stream";
  readonly frameMax: number;
  readonly bodyBytes: number;
  /** The size of the frame with the properties. */
  readonly headerBytes: number | undefined;
  /** The size of the routing key, of each text property, and of a header's name. */
  readonly textBytes: number;
}

export const sizes: Script<Sizes> = {
  draw(dice) {
    const frameMax = dice.of(8_192, 10_001, FRAME_BYTES);
    const frames = dice.around(dice.of(1, 1, 2, 9) * (frameMax - FRAME_OVERHEAD_BYTES));
    return {
      kind: dice.oneIn(4) ? "stream" : queueKind(dice),
      frameMax,
      bodyBytes: dice.oneIn(15) ? dice.around(BODY_BYTES_MAX) : dice.of(0, 1, frames, frames, frames),
      // RabbitMQ would exceed the consumer's frame size with the headers that it adds.
      headerBytes: dice.oneIn(3)
        ? frameMax + (frameMax < FRAME_BYTES ? dice.of(-1, 0, 1, 8, 9) : dice.of(-500, 9))
        : undefined,
      textBytes: dice.of(1, 254, 255),
    };
  },
  async run(scene, { kind, frameMax, bodyBytes, headerBytes, textBytes }) {
    const [publisher, consumer] = [await scene.connect({ frameMax }), await scene.connect()];
    const queue = await scene.declare(consumer, "queue", kind);
    const text = padded("k", textBytes);
    const exchange = scene.name("exchange");
    await consumer.call(1, "exchange.declare", { exchange, type: "topic" });
    await consumer.call(1, "queue.bind", { queue, exchange, routingKey: text });
    await consumer.call(1, "basic.qos", { prefetchCount: 1 });
    await consumer.call(1, "basic.consume", { queue, consumerTag: text });
    const texts = { contentType: text, correlationId: text, replyTo: text, messageId: text, type: text, appId: text };
    const filled = (bytes: number): MessageProperties => ({
      ...texts,
      headers: [[text, textField("h".repeat(bytes))]],
    });
    const properties = filled(headerBytes === undefined ? 0 : headerBytes - headerFrameBytes(filled(0)));
    await scene.publish(publisher, Buffer.alloc(bodyBytes, "0123456"), { exchange, routingKey: text, properties });
    scene.noteDelivery(await consumer.next(1, "basic.deliver"), properties);
  },
};
