import assert from "node:assert/strict";
import { readBodySize, readProperties } from "../../../../src/protocols/amqp/listener/codec/content-header.ts";
import { FrameReader } from "../../../../src/protocols/amqp/listener/codec/frame-reader.ts";
import { FrameWriter } from "../../../../src/protocols/amqp/listener/codec/frame-writer.ts";
import {
  FRAME_END,
  type Frame,
  FrameType,
  PROTOCOL_HEADER,
} from "../../../../src/protocols/amqp/listener/codec/frames.ts";
import { readMethod } from "../../../../src/protocols/amqp/listener/codec/method-codec.ts";
import {
  type Content,
  type Domain,
  METHODS,
  type Method,
  type MethodKind,
} from "../../../../src/protocols/amqp/listener/codec/methods.ts";
import { amqpLimits } from "../../../../src/protocols/amqp/model/amqp-limits.ts";
import type { FieldTable } from "../../../../src/protocols/amqp/model/field-table.ts";
import type { MessageProperties } from "../../../../src/protocols/amqp/model/message.ts";
import type { ByteSocket } from "../../../../src/server/listener/socket-port.ts";

/** A method of the broker. Only a delivery, a get-ok and a return have content. */
export type Received<Kind extends MethodKind = MethodKind> = Method<Kind> & {
  readonly channel: number;
  readonly content?: Content;
};

/** Missing fields are 0, false or empty. */
export type Fields<Kind extends MethodKind> = Partial<Omit<Method<Kind>, "kind">>;

export interface OpenOptions extends Fields<"connection.tune-ok"> {
  readonly vhost?: string;
  readonly user?: string;
  readonly password?: string;
  /** Default: PLAIN with the user and the password, which are `guest` by default. */
  readonly login?: Fields<"connection.start-ok">;
  readonly capabilities?: readonly string[];
}

export interface PublishOptions extends Fields<"basic.publish"> {
  readonly properties?: MessageProperties;
}

/** The broker has closed the channel or the connection. The code is 0 if the socket has ended without a method. */
export class Closed extends Error {
  readonly replyCode: number;

  constructor({ replyCode, replyText }: { readonly replyCode: number; readonly replyText: string }) {
    super(`${replyCode} ${replyText}`);
    this.replyCode = replyCode;
  }
}

const EMPTY: Record<Domain, unknown> = {
  bit: false,
  octet: 0,
  short: 0,
  long: 0,
  longlong: 0,
  shortstr: "",
  longstr: Buffer.alloc(0),
  table: [],
};
const CAPABILITIES = ["authentication_failure_close", "consumer_cancel_notify", "connection.blocked"];

export function methodOf<Kind extends MethodKind>(kind: Kind, fields: Fields<Kind> = {}): Method<Kind> {
  const named = Object.entries<Domain>(METHODS[kind].fields).filter(([name]) => !name.startsWith("_"));
  return {
    kind,
    ...Object.fromEntries(named.map(([name, domain]) => [name, EMPTY[domain]])),
    ...fields,
  } as Method<Kind>;
}

export function encoded(write: (writer: FrameWriter) => void, frameMax: number = amqpLimits.frameBytes): Buffer {
  const writer = new FrameWriter(frameMax);
  write(writer);
  return Buffer.concat(writer.take());
}

export const methodFrame = <Kind extends MethodKind>(channel: number, kind: Kind, fields: Fields<Kind> = {}): Buffer =>
  encoded((writer) => writer.method(channel, methodOf(kind, fields)));

/** Frames any bytes. */
export function frameOf(type: number, channel: number, payload: Buffer): Buffer {
  const head = Buffer.alloc(7);
  head.writeUInt32BE(payload.length, head.writeUInt16BE(channel, head.writeUInt8(type)));
  return Buffer.concat([head, payload, Buffer.of(FRAME_END)]);
}

/**
 * A client on Quire's own codec, for a real or a simulated socket. It has no timers, and sends only what the test says:
 * no heartbeat, and no close-ok.
 */
export class RawClient {
  readonly socket: ByteSocket;
  /** The methods that nothing has taken yet. */
  readonly received: Received[] = [];
  /** Gets each method first. Returning true keeps it out of `received`. */
  onMethod: ((received: Received) => boolean) | undefined;
  heartbeats = 0;
  hasEnded = false;
  readonly #reader = new FrameReader(amqpLimits.frameBytes);
  #frameMax: number = amqpLimits.frameBytes;
  #incomplete: { readonly method: Received; header?: Buffer; readonly pieces: Buffer[]; missing: number } | undefined;
  #waiters: (() => void)[] = [];

  constructor(socket: ByteSocket) {
    this.socket = socket;
    socket.on("error", () => {});
    socket.on("data", (chunk: Buffer) => {
      this.#reader.add(chunk);
      for (let frame = this.#reader.next(); frame !== undefined; frame = this.#reader.next()) this.#take(frame);
      this.#wake();
    });
    const ended = (): void => {
      this.hasEnded = true;
      socket.destroy();
      this.#wake();
    };
    socket.on("end", ended).on("close", ended);
  }

  /** Performs the whole handshake, and returns the broker's `connection.start`. @throws Closed */
  async open({
    vhost = "/",
    user = "guest",
    password = "guest",
    login,
    capabilities = CAPABILITIES,
    ...tuning
  }: OpenOptions = {}) {
    this.write(PROTOCOL_HEADER);
    const start = await this.next(0, "connection.start");
    const clientProperties: FieldTable = [
      ["capabilities", { type: "F", value: capabilities.map((name) => [name, { type: "t", value: true }]) }],
    ];
    await this.call(
      0,
      "connection.start-ok",
      { clientProperties, mechanism: "PLAIN", response: Buffer.from(`\0${user}\0${password}`), ...login },
      "connection.tune",
    );
    this.#frameMax = tuning.frameMax || this.#frameMax;
    this.send(0, "connection.tune-ok", tuning);
    await this.call(0, "connection.open", { vhost }, "connection.open-ok");
    return start;
  }

  write(...parts: readonly Buffer[]): void {
    if (this.socket.writable) this.socket.write(Buffer.concat(parts));
  }

  send<Kind extends MethodKind>(channel: number, kind: Kind, fields: Fields<Kind> = {}): void {
    this.write(methodFrame(channel, kind, fields));
  }

  publish(channel: number, body: Buffer | string, { properties = {}, ...fields }: PublishOptions = {}): void {
    this.write(
      encoded(
        (writer) => writer.content(channel, methodOf("basic.publish", fields), { properties, body: Buffer.from(body) }),
        this.#frameMax,
      ),
    );
  }

  /** Sends a method, and waits for its reply. @throws Closed */
  call<Kind extends MethodKind, Reply extends MethodKind = `${Kind}-ok` & MethodKind>(
    channel: number,
    kind: Kind,
    fields: Fields<Kind> = {},
    reply = `${kind}-ok` as Reply,
  ): Promise<Received<Reply>> {
    this.send(channel, kind, fields);
    return this.next(channel, reply);
  }

  /**
   * Takes the channel's oldest method of one of these kinds, or waits for it.
   *
   * @throws Closed if the broker closes the channel or the connection instead
   */
  async next<Kind extends MethodKind>(channel: number, ...kinds: readonly Kind[]): Promise<Received<Kind>> {
    for (;;) {
      const at = this.received.findIndex((each) => each.channel === channel && kinds.includes(each.kind as Kind));
      if (at >= 0) return this.received.splice(at, 1)[0] as Received<Kind>;
      for (const each of this.received)
        if (each.kind === "connection.close" || (each.kind === "channel.close" && each.channel === channel))
          throw new Closed(each);
      if (this.hasEnded) throw new Closed({ replyCode: 0, replyText: "the socket has ended" });
      await new Promise<void>((resolve) => this.#waiters.push(resolve));
    }
  }

  close(): void {
    this.socket.destroy();
  }

  #wake(): void {
    for (const wake of this.#waiters.splice(0)) wake();
  }

  #take({ type, channel, bytes, start, end }: Frame): void {
    if (type === FrameType.heartbeat) this.heartbeats += 1;
    else if (type === FrameType.method) {
      assert.equal(this.#incomplete, undefined, "the broker sends the frames of a message together");
      const method = { ...readMethod(bytes, start, end), channel };
      if (["basic.deliver", "basic.get-ok", "basic.return"].includes(method.kind))
        this.#incomplete = { method, pieces: [], missing: 0 };
      else this.#add(method);
    } else this.#takeContent(bytes.subarray(start, end));
  }

  #takeContent(payload: Buffer): void {
    const message = this.#incomplete ?? assert.fail("content follows a method");
    if (message.header !== undefined) message.pieces.push(payload);
    message.missing += message.header === undefined ? readBodySize(payload) : -payload.length;
    message.header ??= payload;
    if (message.missing > 0) return;
    this.#incomplete = undefined;
    this.#add({
      ...message.method,
      content: { properties: readProperties(message.header), body: Buffer.concat(message.pieces) },
    });
  }

  #add(received: Received): void {
    if (this.onMethod?.(received) !== true) this.received.push(received);
  }
}
