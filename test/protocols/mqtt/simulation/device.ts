import type { Duplex } from "node:stream";
import type { IPublishPacket, Packet } from "mqtt-packet";
import type { Timer } from "../../../../src/base/ports.ts";
import type { Qos } from "../../../../src/protocols/mqtt/model/message.ts";
import type { SimProcess } from "../../../../src/testing/kernel/sim-process.ts";
import type { Complain } from "../../../simulation/checkers/violation.ts";
import { connectPacket, type PacketOf, publishPacket, RawClient } from "../support/raw-client.ts";
import { Inbox } from "./inbox.ts";
import type { Content, MessageLedger, Published, Subscribed } from "./message-ledger.ts";

export const ALL_NAMES = "data/#";

export interface DevicePlan {
  readonly clientId: string;
  /** Default: 5. */
  readonly version?: 4 | 5;
  /** Each connection has a session of its own. Such a device only subscribes. */
  readonly isClean?: boolean;
  /** For a `MessageLedger`, the filter is `ALL_NAMES`, or shares it. */
  readonly subscribes?: { readonly filter: string; readonly qos: 1 | 2 };
  /** Adds a second subscription for all names, with an identifier. Only for a persistent session with MQTT 5. */
  readonly overlaps?: boolean;
  /** Gives each connection a will with QoS 2, on the device's first name. */
  readonly willDelaySeconds?: number;
  /** The unfinished messages in each direction. */
  readonly window: number;
  /** The delay of each acknowledgement. A server can exceed the Receive Maximum only meanwhile. */
  readonly answerMs: number;
  /** The device leaves a broker that owes an answer for this long. */
  readonly patienceMs: number;
}

export interface DevicePorts {
  readonly process: SimProcess;
  /** Chooses a broker. Connections count from 1. */
  dial(connection: number): Duplex;
}

const RECONNECT_MS = 100;
const [SUBSCRIBE_ID, OVERLAP_ID] = [0xffff, 0xfffe];
const NO_EXPIRY = 0xffff_ffff;

const packetOf = ({ name, payload, qos, retain, expirySeconds }: Content, messageId: number): IPublishPacket =>
  publishPacket(name, payload, {
    qos,
    retain,
    messageId,
    ...(expirySeconds !== undefined && { properties: { messageExpiryInterval: expirySeconds } }),
  });

/**
 * A client that follows the standard. Its session survives its connections and its process. It always uses the lowest
 * free packet id.
 */
export class Device {
  readonly plan: DevicePlan;
  /** The payloads that its program has got. */
  readonly received: string[] = [];
  connections = 0;
  isConnected = false;
  /** Called after each packet. */
  onChange: () => void = () => {};
  readonly #ledger: MessageLedger;
  readonly #inbox: Inbox;
  readonly #unsent: Content[] = [];
  readonly #unfinished = new Map<number, { readonly message: Published; awaits: "puback" | "pubrec" | "pubcomp" }>();
  #ports: DevicePorts | undefined;
  #client: RawClient | undefined;
  #timer: Timer | undefined;
  #subscription: Subscribed | undefined;
  #overlap: Subscribed | undefined;
  #will: Published | undefined;
  #hasSession = false;
  #isSubscribed = false;
  #isPinging = false;
  #messages = 0;

  constructor(plan: DevicePlan, ledger: MessageLedger) {
    this.plan = plan;
    this.#ledger = ledger;
    this.#inbox = new Inbox(
      { receiveMax: plan.version === 4 ? 0xffff : plan.window, isShared: this.#isShared },
      this.#complain,
    );
  }

  /** Whether it is connected, and all its exchanges are complete. */
  get isIdle(): boolean {
    return !this.#isWaiting && this.#inbox.unfinished === 0;
  }

  get unsent(): number {
    return this.#unsent.length;
  }

  willOf(connection: number): string {
    return `${this.plan.clientId} will ${connection}`;
  }

  /** Stays connected until `stop`. The former socket stays open, like one whose end has not reached its broker. */
  connect(ports = this.#ports as DevicePorts): RawClient {
    const { clientId, version = 5, isClean = false, window, willDelaySeconds } = this.plan;
    this.#detach();
    const client = new RawClient(ports.dial(++this.connections), version);
    [this.#ports, this.#client] = [ports, client];
    const isCurrent = (): boolean => this.#client === client && ports.process.isAlive;
    client.socket.on("close", () => isCurrent() && this.reconnect());
    client.onPacket = (packet) => {
      if (isCurrent()) this.#handle(packet);
      return true;
    };
    const [name, payload] = [this.#name(0), this.willOf(this.connections)];
    const will = { topic: name, payload, qos: 2, properties: { willDelayInterval: willDelaySeconds ?? 0 } } as const;
    if (willDelaySeconds !== undefined)
      this.#will = this.#ledger.publish({
        name,
        payload,
        qos: 2,
        retain: false,
        connection: this.connections,
        isWill: true,
      });
    const properties = { sessionExpiryInterval: isClean ? 0 : NO_EXPIRY, receiveMaximum: window };
    this.#send(
      connectPacket({
        protocolVersion: version,
        clientId,
        clean: isClean,
        keepalive: 30,
        properties,
        ...(this.#will && { will }),
      }),
    );
    this.#watch();
    return client;
  }

  /** Closes the socket after the packets that were sent. */
  stop({ saysGoodbye = false } = {}): void {
    if (saysGoodbye) this.#send({ cmd: "disconnect" });
    const socket = this.#client?.socket;
    if (this.isConnected) socket?.end();
    else socket?.destroy();
    this.#detach();
  }

  reconnect({ afterMs = RECONNECT_MS, saysGoodbye = false } = {}): void {
    this.stop({ saysGoodbye });
    this.#timer = this.#ports?.process.clock.after(afterMs, () => this.connect());
  }

  /** Returns the payload. */
  publish(qos: Qos, { name = 0, retain = false } = {}): string {
    const payload = `${this.plan.clientId} message ${++this.#messages}`;
    this.enqueue({ name: this.#name(name), payload, qos, retain });
    return payload;
  }

  enqueue(content: Content): void {
    this.#unsent.push(content);
    if (!this.#isWaiting && content.qos > 0) this.#watch();
    this.#sendUnsent();
  }

  get #isShared(): boolean {
    return this.plan.subscribes?.filter.startsWith("$share/") === true;
  }

  get #isWaiting(): boolean {
    return (
      !this.isConnected || this.#unfinished.size > 0 || (this.plan.subscribes !== undefined && !this.#isSubscribed)
    );
  }

  readonly #complain: Complain = (invariant, actual) =>
    this.#ledger.complain(invariant, `${this.plan.clientId}, connection ${this.connections}: ${actual}`);

  #name(number: number): string {
    return `data/${this.plan.clientId}/${number}`;
  }

  #detach(): void {
    this.#timer?.cancel();
    [this.#client, this.isConnected, this.#isPinging] = [undefined, false, false];
    if (!this.plan.isClean) return;
    this.#ledger.endSession(this.plan.clientId);
    [this.#subscription, this.#isSubscribed, this.#hasSession] = [undefined, false, false];
  }

  #watch(): void {
    this.#timer?.cancel();
    this.#timer = this.#ports?.process.clock.after(this.plan.patienceMs, () => {
      if (this.#isWaiting || this.#isPinging) return this.reconnect();
      this.#isPinging = true;
      this.#send({ cmd: "pingreq" });
      this.#watch();
    });
  }

  #handle(packet: Packet): void {
    this.#log("gets", packet);
    const { cmd, messageId = 0 } = packet;
    if (cmd === "connack") this.#connected(packet);
    else if (cmd === "publish") this.#receive(packet);
    else if (cmd === "puback" || cmd === "pubrec" || cmd === "pubcomp") this.#acknowledged(packet);
    else if (cmd === "pingresp") this.#isPinging = false;
    else if (cmd === "suback") this.#granted(packet);
    else if (cmd === "pubrel") {
      this.#inbox.release(messageId);
      this.#answer("pubcomp", messageId);
    }
    this.onChange();
  }

  #connected({ reasonCode, returnCode, sessionPresent }: PacketOf<"connack">): void {
    const { clientId, subscribes, isClean } = this.plan;
    if ((reasonCode ?? returnCode) !== 0) return this.reconnect();
    if (sessionPresent ? isClean : this.#hasSession)
      this.#complain("exactly the persistent sessions are present", `Session Present is ${sessionPresent}`);
    if (sessionPresent) this.#ledger.count("resumed sessions");
    if (this.#will !== undefined) this.#will.acknowledgedAt = this.#ledger.now();
    [this.isConnected, this.#hasSession] = [true, true];
    this.#inbox.connected(sessionPresent);
    this.#watch();
    for (const [messageId, { message, awaits }] of this.#unfinished) {
      message.hasCopies = message.qos === 1;
      this.#ledger.count("repeated packets of devices");
      this.#send(awaits === "pubcomp" ? { cmd: "pubrel", messageId } : { ...packetOf(message, messageId), dup: true });
    }
    this.#sendUnsent();
    if (subscribes === undefined || this.#isSubscribed) return;
    this.#subscription = this.#ledger.subscribe(this.#isShared ? subscribes.filter : clientId, subscribes.qos);
    this.#send({
      cmd: "subscribe",
      messageId: SUBSCRIBE_ID,
      subscriptions: [{ topic: subscribes.filter, qos: subscribes.qos }],
    });
    if (!this.plan.overlaps) return;
    this.#overlap = this.#ledger.subscribe(`the overlap of ${clientId}`, subscribes.qos);
    this.#send({
      cmd: "subscribe",
      messageId: OVERLAP_ID,
      subscriptions: [{ topic: "data/+/+", qos: subscribes.qos }],
      properties: { subscriptionIdentifier: 1 },
    });
  }

  #granted({ granted, messageId }: PacketOf<"suback">): void {
    const subscription = messageId === OVERLAP_ID ? this.#overlap : this.#subscription;
    if (subscription === undefined || granted[0] !== subscription.qos)
      return this.#complain("a subscription is granted", `SUBACK ${granted}`);
    this.#ledger.granted(subscription);
    this.#isSubscribed = !this.plan.overlaps || messageId === OVERLAP_ID;
  }

  #sendUnsent(): void {
    while (this.isConnected && this.#unfinished.size < this.plan.window) {
      const next = this.#unsent.shift();
      if (next === undefined) return;
      const { qos } = next;
      const message = this.#ledger.publish({ ...next, connection: this.connections, isWill: false });
      let messageId = 1;
      while (this.#unfinished.has(messageId)) messageId += 1;
      if (qos > 0) this.#unfinished.set(messageId, { message, awaits: qos === 1 ? "puback" : "pubrec" });
      this.#send(packetOf(next, messageId));
    }
  }

  #acknowledged({ cmd, messageId = 0, reasonCode = 0 }: PacketOf<"puback" | "pubrec" | "pubcomp">): void {
    const [oldestId, sent] = [...this.#unfinished].find(([, { awaits }]) => awaits === cmd) ?? [];
    // A repeated PUBREL finds no id.
    if (sent === undefined || oldestId !== messageId || (reasonCode >= 0x80 && cmd !== "pubcomp"))
      return this.#complain(
        "messages are acknowledged once, in their order",
        `${cmd} ${messageId} with code ${reasonCode}`,
      );
    if (cmd !== "pubcomp") this.#ledger.acknowledged(sent.message);
    sent.awaits = "pubcomp";
    if (cmd === "pubrec") this.#send({ cmd: "pubrel", messageId });
    else this.#unfinished.delete(messageId);
    this.#watch();
    this.#sendUnsent();
  }

  #receive(packet: IPublishPacket): void {
    const { topic: name, qos, retain, dup, messageId = 0 } = packet;
    const payload = String(packet.payload);
    const subscription = packet.properties?.subscriptionIdentifier === undefined ? this.#subscription : this.#overlap;
    if (subscription === undefined) return this.#complain("only a subscriber gets messages", payload);
    if (dup) this.#ledger.count("deliveries with DUP");
    if (this.#inbox.publish(packet, this.#ledger.hasCopies(payload))) {
      this.received.push(payload);
      this.#ledger.deliver(subscription, { name, payload, qos, retain, dup });
    }
    if (qos > 0) this.#answer(qos === 1 ? "puback" : "pubrec", messageId);
  }

  #answer(cmd: "puback" | "pubrec" | "pubcomp", messageId: number): void {
    const client = this.#client;
    this.#ports?.process.clock.after(this.plan.answerMs, () => {
      if (this.#client !== client) return;
      this.#inbox.answered(cmd, messageId);
      this.#send({ cmd, messageId });
      this.onChange();
    });
  }

  #send(packet: Packet): void {
    this.#log("sends", packet);
    this.#client?.send(packet);
  }

  #log(verb: string, packet: Packet): void {
    const content = packet.cmd === "publish" ? packet.payload : "reasonCode" in packet && packet.reasonCode;
    this.#ports?.process.world.log(
      this.plan.clientId,
      () => `connection ${this.connections} ${verb} ${packet.cmd} ${packet.messageId ?? ""} ${content || ""}`,
    );
  }
}
