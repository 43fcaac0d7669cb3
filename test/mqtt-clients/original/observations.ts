import { crc32 } from "node:zlib";
import type { IPublishPacket, Packet } from "mqtt-packet";
import { type Answer, type Content, MATCH, type SeenMessage, type SeenPacket } from "./step.ts";

/** The clocks of both brokers count whole seconds. */
const ROUNDING_SECONDS = 1;

interface Timing {
  readonly expirySeconds: number | undefined;
  readonly delaySeconds: number | undefined;
  readonly sentMs: number;
  /** When the broker certainly had the message. */
  storedMs?: number;
  /** When the connection of a will began to end. */
  leftMs?: number;
}

/** Replaces the objects without a prototype, which `mqtt-packet` makes, and keeps the order of user properties. */
const plainProperties = ({ userProperties, ...others }: { readonly userProperties?: object } = {}) => ({
  ...others,
  ...(userProperties && { userProperties: Object.entries(userProperties) }),
});

/** What the clients of one match receive from one broker, with ids and times replaced by their meaning. */
export class Observations {
  /** While it is false, only deliveries are noted. */
  notesPackets = true;
  readonly #name: string;
  readonly #keepsOrder: boolean;
  readonly #timings = new Map<string, Timing>();
  readonly #packets: SeenPacket[] = [];
  readonly #messages: (SeenMessage & { readonly lane: string })[] = [];
  readonly #releases: string[] = [];
  #stepMs = 0;

  /** @param keepsOrder whether live messages with QoS 1 and 2 keep their order across MQTT topics */
  constructor(name: string, keepsOrder: boolean) {
    this.#name = name;
    this.#keepsOrder = keepsOrder;
  }

  get count(): number {
    return this.#packets.length + this.#messages.length + this.#releases.length;
  }

  beginStep(): void {
    this.#stepMs = performance.now();
  }

  /** Call it before a message or a will is sent. */
  timingOf(tag: string, { properties }: Content): Timing {
    const timing = {
      expirySeconds: properties?.messageExpiryInterval,
      delaySeconds: properties?.willDelayInterval,
      sentMs: performance.now(),
    };
    this.#timings.set(tag, timing);
    return timing;
  }

  addPacket(to: string, packet: Packet | { readonly cmd: "end" }): void {
    if (!this.notesPackets) return;
    // The parser gives every packet the fields of a PUBLISH.
    const { length: _, topic: _topic, payload: _payload, properties, ...fields } = packet as IPublishPacket;
    const plain: Record<string, unknown> = plainProperties(properties);
    for (const text of ["assignedClientIdentifier", "reasonString"]) if (text in plain) plain[text] = "a text";
    this.#packets.push({ to, ...fields, properties: plain });
  }

  /** @param packetId whether the id is free, or is that of an unfinished delivery */
  addMessage(receiver: { to: string; isGroup: boolean }, packet: IPublishPacket, packetId: string): void {
    const { qos, dup, retain } = packet;
    const payload = Buffer.from(packet.payload);
    const name = packet.topic.replaceAll(this.#name, MATCH);
    const tag = tagOf(packet);
    const timing = this.#timings.get(tag);
    const properties: Record<string, unknown> = plainProperties(packet.properties);
    const { messageExpiryInterval: seconds, responseTopic } = packet.properties ?? {};
    if (timing !== undefined && seconds !== undefined && this.#hasCountedDown(timing, seconds))
      properties["messageExpiryInterval"] = "the rest";
    if (responseTopic !== undefined) properties["responseTopic"] = responseTopic.replaceAll(this.#name, MATCH);
    const isEarly = performance.now() < (timing?.leftMs ?? 0) + (timing?.delaySeconds ?? 0) * 1_000;
    // The timers of delayed wills have no order.
    const isOrdered = this.#keepsOrder && qos > 0 && !retain && !timing?.delaySeconds;
    this.#messages.push({
      lane: `${receiver.to} ${receiver.isGroup ? tag : isOrdered ? "" : name}`,
      to: receiver.to,
      name,
      tag,
      bytes: payload.length,
      checksum: crc32(payload),
      qos,
      dup,
      retain,
      packetId,
      properties,
      ...(timing?.leftMs !== undefined && { isEarly }),
    });
  }

  addRelease(to: string, tag: string | undefined): void {
    this.#releases.push(`${to} ${tag ?? "unknown"}`);
  }

  /** Sorts whatever has no defined order: receivers, kinds of packets, lanes, and the copies of one message. */
  look(): Answer {
    const all = this.#messages;
    const placeOf = ({ lane, tag }: (typeof all)[number]): number =>
      all.findIndex((other) => other.lane === lane && other.tag === tag);
    const copyOf = ({ name, properties, qos, retain, dup }: SeenMessage): string =>
      [name, properties["subscriptionIdentifier"], qos, retain, dup].join();
    return {
      packets: this.#packets.toSorted((a, b) => compare(`${a.to} ${a.cmd}`, `${b.to} ${b.cmd}`)),
      messages: all
        .toSorted((a, b) => compare(a.lane, b.lane) || placeOf(a) - placeOf(b) || compare(copyOf(a), copyOf(b)))
        .map(({ lane: _, ...message }) => message),
      releases: this.#releases.toSorted(),
    };
  }

  /** Keeps what has arrived since that answer for the next step. */
  forget({ packets, messages, releases }: Answer): void {
    this.#packets.splice(0, packets.length);
    this.#messages.splice(0, messages.length);
    this.#releases.splice(0, releases.length);
  }

  #hasCountedDown({ expirySeconds = Number.NaN, sentMs, storedMs = this.#stepMs }: Timing, seconds: number): boolean {
    const waited = expirySeconds - seconds;
    const waitedMin = Math.max(0, Math.floor((this.#stepMs - storedMs) / 1_000) - ROUNDING_SECONDS);
    return waited >= waitedMin && waited <= (performance.now() - sentMs) / 1_000 + ROUNDING_SECONDS;
  }
}

export const tagOf = ({ payload }: IPublishPacket): string => payload.slice(0, 40).toString().split("\0")[0] ?? "";

const compare = (a: string, b: string): number => Number(a > b) - Number(a < b);
