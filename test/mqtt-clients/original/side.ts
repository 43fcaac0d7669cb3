import { setTimeout as sleep } from "node:timers/promises";
import type { IConnectPacket } from "mqtt-packet";
import { unreachable } from "../../../src/base/assert.ts";
import { connectPacket, publishPacket } from "../../protocols/mqtt/support/raw-client.ts";
import { Observations } from "./observations.ts";
import { type Bytes, type Connect, MATCH, type Payload, type Publish, type Step } from "./step.ts";
import { ignoreClosed, WatchedClient } from "./watched-client.ts";

const FILLING = Buffer.of(0, 0xff, 0x80, 0x0a, 0xc3);

export function payloadOf({ tag, bytes = tag.length }: Payload): Buffer {
  return Buffer.concat([Buffer.from(tag), Buffer.alloc(Math.max(0, bytes - tag.length), FILLING)]);
}

/** The clients of one match on one broker, or on the brokers of one cluster. */
export class Side implements Disposable {
  readonly observations: Observations;
  readonly #addresses: readonly string[];
  readonly #name: string;
  readonly #clients: WatchedClient[] = [];
  readonly #byRole = new Map<string, WatchedClient>();
  readonly #wills = new Map<string, { leftMs?: number }>();

  constructor(addresses: readonly string[], name: string, keepsOrder: boolean) {
    this.observations = new Observations(name, keepsOrder);
    this.#addresses = addresses;
    this.#name = name;
  }

  heldBy(role: string): number {
    return this.#byRole.get(role)?.heldCount ?? 0;
  }

  isOpen(role: string): boolean {
    return this.#byRole.get(role)?.raw.hasEnded === false;
  }

  /** Resolves when the broker has answered the step. Deliveries may follow. */
  async play(step: Step): Promise<void> {
    this.observations.beginStep();
    await this.#act(step).catch(ignoreClosed);
    if ("role" in step) await this.#byRole.get(step.role)?.sync();
  }

  /** Resolves when a broker with one thread has nothing more to send. */
  async drain(): Promise<void> {
    for (let count = -1; count !== this.observations.count;) {
      count = this.observations.count;
      await Promise.all(this.#clients.filter(({ raw }) => !raw.hasEnded).map((client) => client.sync()));
    }
  }

  /** An acknowledgement on its way would race with a takeover in the next step. */
  async finishAcknowledgements(): Promise<void> {
    await Promise.all(this.#clients.filter(({ isAhead }) => isAhead).map((client) => client.sync()));
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients) client.discard();
  }

  async #act(step: Step): Promise<unknown> {
    if (step.kind === "wait") return await sleep(step.ms);
    if (step.kind === "connect") return await this.#connect(step);
    if (step.kind === "try") return await this.#try(step);
    if (step.kind === "read statistic") return await this.#readStatistic(step);
    if (step.kind === "fall silent") return await (await this.#connect({ ...step, options: { keepalive: 1 } })).closed;
    const client = this.#byRole.get(step.role);
    if (client === undefined || client.raw.hasEnded) return undefined;
    const { raw } = client;
    switch (step.kind) {
      case "publish":
        return await this.#publish(client, step);
      case "subscribe": {
        const subscriptions = step.subscriptions.map((each) => ({ ...each, topic: this.#named(each.topic) }));
        const properties = step.identifier === undefined ? {} : { subscriptionIdentifier: step.identifier };
        return raw.send({ cmd: "subscribe", messageId: raw.nextId(), subscriptions, properties });
      }
      case "unsubscribe": {
        const unsubscriptions = step.filters.map((filter) => this.#named(filter));
        return raw.send({ cmd: "unsubscribe", messageId: raw.nextId(), unsubscriptions });
      }
      case "hold":
        client.holds = step.holds;
        return undefined;
      case "acknowledge":
        if (step.count === undefined) client.holds = undefined;
        return client.acknowledge(step.count);
      case "disconnect":
        Object.assign(this.#wills.get(step.role) ?? {}, { leftMs: performance.now() });
        if (step.packet === undefined) raw.socket.end();
        else raw.send({ cmd: "disconnect", ...step.packet });
        return await client.closed;
      default:
        return unreachable(step);
    }
  }

  #open(step: Omit<Connect, "kind">): WatchedClient {
    const address = this.#addresses[(step.broker - 1) % this.#addresses.length] ?? "";
    const client = new WatchedClient(address, step, this.observations, this.#byRole.get(step.role));
    this.#clients.push(client);
    return client;
  }

  async #connect(step: Omit<Connect, "kind">, client = this.#open(step)): Promise<WatchedClient> {
    const { role, version, options, will, isBridge } = step;
    const packet: IConnectPacket = connectPacket({
      protocolId: version === 3 ? "MQIsdp" : "MQTT",
      protocolVersion: version,
      keepalive: 300,
      ...options,
      clientId: this.#named(options?.clientId ?? `${MATCH}${role}`),
      ...(isBridge && { bridgeMode: true }),
    });
    this.#wills.delete(role);
    if (will !== undefined) {
      const { name, qos, retain = false, properties = {} } = will;
      packet.will = { topic: this.#named(name), payload: payloadOf(will), qos, retain, properties };
      this.#wills.set(role, this.observations.timingOf(will.tag, will));
    }
    this.#byRole.set(role, client);
    client.raw.send(packet);
    await client.raw.next("connack");
    return client;
  }

  async #publish(client: WatchedClient, step: Publish): Promise<void> {
    const { payloads, qos, retain = false, properties = {}, repeat } = step;
    const name = this.#named(step.name);
    const timings = payloads.map(({ tag }) => this.observations.timingOf(tag, step));
    const options = { qos, retain, properties };
    if (repeat === undefined)
      await Promise.all(payloads.map((each) => client.raw.publish(name, payloadOf(each), options)));
    else {
      const [payload = { tag: "" }] = payloads;
      const messageId = client.raw.nextId();
      client.raw.send(publishPacket(name, payloadOf(payload), { ...options, messageId }));
      await client.raw.next("pubrec", messageId);
      const { raw } = repeat.after === undefined ? client : await this.#connect(repeat.after);
      await raw.publish(name, payloadOf(repeat.payload ?? payload), { ...options, messageId, dup: true });
    }
    if (qos > 0) for (const timing of timings) timing.storedMs = performance.now();
  }

  async #try({ broker, version, bytes, areFirst }: Extract<Step, { kind: "try" }>): Promise<void> {
    const step = { role: "trier", broker, version, options: { clientId: `${MATCH}try${this.#clients.length}` } };
    const client = this.#open(step);
    client.isWatched = areFirst === true;
    if (!areFirst) await this.#connect(step, client);
    client.isWatched = true;
    client.raw.send(this.#encode(bytes));
    // A socket that closes with unread bytes is reset, and the client may then miss the last packet.
    if (areFirst) await client.raw.next("connack").catch(ignoreClosed);
    await client.sync();
    client.discard();
  }

  /** The values differ, so only their form is noted. */
  async #readStatistic({ broker, version, name }: Extract<Step, { kind: "read statistic" }>): Promise<void> {
    const step = { role: "monitor", broker, version };
    const client = this.#open(step);
    client.isWatched = false;
    await this.#connect(step, client);
    await client.raw.subscribe(name, { qos: 1 });
    const message = await client.raw.next("publish");
    const payload = String(message.payload).replaceAll(/\d+/g, "0");
    this.observations.addMessage({ to: "monitor", isGroup: false }, { ...message, payload }, "free");
    client.discard();
  }

  #encode(bytes: Bytes): Buffer {
    return Buffer.concat(
      bytes.flatMap((part) => {
        if (typeof part === "number") return Buffer.of(part);
        const content = typeof part === "string" ? Buffer.from(this.#named(part)) : this.#encode(part);
        const { length } = content;
        return [Buffer.from(typeof part === "string" ? [length >> 8, length & 0xff] : varintOf(length)), content];
      }),
    );
  }

  #named(text: string): string {
    return text.replaceAll(MATCH, this.#name);
  }
}

const varintOf = (value: number): number[] =>
  value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varintOf(value >> 7)];
