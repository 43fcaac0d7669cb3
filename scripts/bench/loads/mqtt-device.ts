/**
 * An MQTT 3.1.1 client that only counts. A library needs more CPU time for a message than the brokers do, and would be
 * the limit of every comparison.
 */
import { connect, type Socket } from "node:net";
import { generate } from "mqtt-packet";
import { splitAddress } from "../../../src/base/address.ts";
import { Head, NO_BYTES } from "../../../src/protocols/mqtt/listener/codec/packets.ts";
import type { Qos } from "../../../src/protocols/mqtt/model/message.ts";

const PAYLOAD = Buffer.alloc(100, "x");
/**
 * All devices share these, because a chunk is handled before the next one is read. An answer is never longer than its
 * packet.
 */
const input = Buffer.allocUnsafe(64 * 1_024);
const answers = Buffer.allocUnsafe(2 * input.length);
let answerBytes = 0;

export const encodeMessage = (name: string, qos: Qos, retain = false): Buffer =>
  generate({ cmd: "publish", topic: name, payload: PAYLOAD, qos, retain, dup: false, messageId: 1 });

interface DeviceOptions {
  readonly address: string;
  readonly clientId: string;
  readonly isLasting?: boolean;
  readonly localAddress?: string;
}

export class Device {
  isConnected = false;
  hadSession = false;
  subscriptions = 0;
  sent = 0;
  acknowledged = 0;
  received = 0;
  failure: Error | undefined;
  /** Called after each chunk of packets, and after a failure. */
  onChange = (): void => {};
  readonly #socket: Socket;
  #rest = NO_BYTES;

  constructor({ address, clientId, isLasting = false, ...local }: DeviceOptions) {
    this.#socket = connect({
      ...splitAddress(address),
      ...local,
      noDelay: true,
      onread: { buffer: input, callback: (bytes) => this.#read(bytes) },
    });
    this.#socket
      .on("error", ({ message }) => this.fail(message))
      .on("end", () => this.fail("the broker has closed the connection"));
    this.#socket.write(generate({ cmd: "connect", clientId, clean: !isLasting, keepalive: 0 }));
  }

  /** Replaces `onChange`. @throws Error if the connection fails first */
  until(condition: (device: this) => boolean): Promise<this> {
    return new Promise((resolve, reject) => {
      this.onChange = () => {
        if (this.failure !== undefined) reject(this.failure);
        else if (condition(this)) resolve(this);
      };
      this.onChange();
    });
  }

  connected(): Promise<this> {
    return this.until(({ isConnected }) => isConnected);
  }

  subscribe(filter: string, qos: Qos): Promise<this> {
    const before = this.subscriptions;
    this.#socket.write(generate({ cmd: "subscribe", messageId: 0xffff, subscriptions: [{ topic: filter, qos }] }));
    return this.until(({ subscriptions }) => subscriptions > before);
  }

  /** Sends packets of `encodeMessage` in one write. */
  publish(packets: readonly Buffer[]): void {
    const bytes = Buffer.concat(packets);
    let end = 0;
    for (const packet of packets) {
      end += packet.length;
      this.sent += 1;
      if (qosOf(packet[0] ?? 0) === 0) this.acknowledged += 1;
      else bytes.writeUInt16BE(1 + (this.sent % 0xfffe), end - PAYLOAD.length - 2);
    }
    this.#socket.write(bytes);
  }

  /** A reset frees the local port at once. Orderly closes would use up all ports within seconds. */
  drop(): void {
    if (!this.#socket.destroyed) this.#socket.resetAndDestroy();
  }

  #read(count: number): true {
    const bytes = this.#rest.length === 0 ? input : Buffer.concat([this.#rest, input.subarray(0, count)]);
    const end = this.#rest.length + count;
    let at = 0;
    answerBytes = 0;
    while (at + 2 <= end) {
      // The packets of these loads have lengths of one or two bytes.
      const first = bytes[at + 1] ?? 0;
      const body = at + (first < 0x80 ? 2 : 3);
      const next = body + (first < 0x80 ? first : first - 0x80 + 0x80 * (bytes[at + 2] ?? 0));
      if (next > end) break;
      this.#handle(bytes[at] ?? 0, bytes, body);
      at = next;
    }
    this.#rest = at === end ? NO_BYTES : Buffer.from(bytes.subarray(at, end));
    if (answerBytes > 0) this.#socket.write(Buffer.from(answers.subarray(0, answerBytes)));
    this.onChange();
    return true;
  }

  #handle(head: number, bytes: Buffer, body: number): void {
    const word = bytes.readUInt16BE(body);
    if ((head & 0xf0) === Head.publish) {
      if (qosOf(head) < 2) this.received += 1;
      if (qosOf(head) > 0) answer(qosOf(head) === 1 ? Head.puback : Head.pubrec, bytes.readUInt16BE(body + 2 + word));
    } else if (head === Head.puback || head === Head.pubcomp) this.acknowledged += 1;
    else if (head === Head.pubrec) answer(Head.pubrel, word);
    else if (head === Head.pubrel) {
      this.received += 1;
      answer(Head.pubcomp, word);
    } else if (head === Head.suback && bytes[body + 2] !== 0x80) this.subscriptions += 1;
    else if (head === Head.connack && (word & 0xff) === 0) {
      this.isConnected = true;
      this.hadSession = word > 0;
    } else this.fail(`the broker has refused it with a packet of type ${head >> 4} that begins with ${word}`);
  }

  fail(why: string): void {
    this.failure ??= new Error(`an MQTT client has failed: ${why}`);
    this.#socket.destroy();
    this.onChange();
  }
}

const qosOf = (head: number): number => (head >> 1) & 3;

function answer(head: number, packetId: number): void {
  answerBytes = answers.writeUInt16BE(packetId, answers.writeUInt16BE((head << 8) | 2, answerBytes));
}
