/** The steps of a comparison with Mosquitto, and what a broker answers. */
import type { IConnectPacket, IDisconnectPacket, IPublishPacket, ISubscription } from "mqtt-packet";
import type { Qos } from "../../../src/protocols/mqtt/model/message.ts";

/** Stands for the name of the match in MQTT topics, filters and client ids. Both have the same length. */
export const MATCH = "{the match}";

/** 3 is MQTT 3.1, and 4 is MQTT 3.1.1. */
export type Version = 3 | 4 | 5;

/** The bytes of a packet: a number is a byte, a string has its length in front, and so has a list. */
export type Bytes = readonly (number | string | Bytes)[];

/** A payload begins with its tag, and binary filling follows. An empty tag is an empty payload. */
export interface Payload {
  readonly tag: string;
  readonly bytes?: number;
}

export interface Content {
  readonly name: string;
  readonly qos: Qos;
  readonly retain?: boolean;
  readonly properties?: IPublishPacket["properties"] & { readonly willDelayInterval?: number };
}

/** The packet that a subscriber leaves unanswered until a step `acknowledge`. */
export type Held = "publish" | "pubrel";

export interface Connect {
  readonly kind: "connect";
  /** Connections with the same role have the same client id. */
  readonly role: string;
  /** The node id of Quire's broker. */
  readonly broker: number;
  readonly version: Version;
  readonly options?: Partial<Pick<IConnectPacket, "clientId" | "clean" | "keepalive" | "username" | "properties">>;
  readonly isBridge?: boolean;
  readonly will?: Content & Payload;
  readonly holds?: Held;
  /** The members of a shared subscription count as one receiver, because the standard lets a broker choose. */
  readonly group?: string;
}

export interface Publish extends Content {
  readonly kind: "publish";
  readonly role: string;
  /** They are sent without waiting for each other. */
  readonly payloads: readonly Payload[];
  /** Sends a message with QoS 2 again before its PUBREL, perhaps on a new connection or with another payload. */
  readonly repeat?: { readonly after?: Connect; readonly payload?: Payload };
}

export interface Subscribe {
  readonly kind: "subscribe";
  readonly role: string;
  readonly subscriptions: readonly ISubscription[];
  readonly identifier?: number;
}

type Action =
  | Connect
  | Publish
  | Subscribe
  | { readonly kind: "unsubscribe"; readonly role: string; readonly filters: readonly string[] }
  | { readonly kind: "hold"; readonly role: string; readonly holds: Held }
  /** Without a count, it answers all held packets and holds no further ones. */
  | { readonly kind: "acknowledge"; readonly role: string; readonly count?: number }
  /** Without a packet, it only closes the socket. */
  | { readonly kind: "disconnect"; readonly role: string; readonly packet?: Omit<IDisconnectPacket, "cmd"> }
  /** Sends any bytes on a connection of their own, behind a valid CONNECT unless they are the first. */
  | (Pick<Connect, "broker" | "version"> & { readonly kind: "try"; readonly bytes: Bytes; readonly areFirst?: boolean })
  /** Connects with a keep-alive of one second, and waits for the end. */
  | (Omit<Connect, "kind"> & { readonly kind: "fall silent" })
  /** Takes the first message for a name below `$SYS`. */
  | (Pick<Connect, "broker" | "version"> & { readonly kind: "read statistic"; readonly name: string })
  | { readonly kind: "wait"; readonly ms: number };

export type Step = Action & {
  /** Names an unusual case, for reports and for the rows of differences. */
  readonly about?: string;
  /** The last step waits a moment for packets that only one broker sends. */
  readonly isLast?: boolean;
};

export interface SeenMessage {
  /** The role or group. */
  readonly to: string;
  readonly name: string;
  readonly tag: string;
  readonly qos: number;
  readonly dup: boolean;
  readonly retain: boolean;
  readonly properties: Readonly<Record<string, unknown>>;
  readonly [further: string]: unknown;
}

/** Any packet but the PUBLISH and PUBREL of a delivery. The end of a connection has the `cmd` "end". */
export interface SeenPacket {
  readonly to: string;
  readonly cmd: string;
  readonly [further: string]: unknown;
}

/** All that the clients of a match have received during a step. */
export interface Answer {
  readonly packets: readonly SeenPacket[];
  readonly messages: readonly SeenMessage[];
  /** The receiver and the tag for each PUBREL. */
  readonly releases: readonly string[];
}
