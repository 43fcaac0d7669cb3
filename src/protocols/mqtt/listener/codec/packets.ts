import type { Message } from "../../model/message.ts";
import type { SubscriptionRequest } from "../../model/subscription.ts";

/** The format of the packets: 4 is that of MQTT 3.1.1, which MQTT 3.1 shares. */
export type Version = 4 | 5;

/** What the protocol name and level of CONNECT select. */
export interface Dialect {
  readonly version: Version;
  /** MQTT 3.1 checks fewer flags, and has no Session Present. */
  readonly isMqtt31: boolean;
  /** Another broker. It must not get its own messages back, and needs the retain flags of the others. */
  readonly isBridge: boolean;
}

/** The first byte of each packet. Only that of PUBLISH has variable flags. */
export const Head = {
  connect: 0x10,
  connack: 0x20,
  publish: 0x30,
  puback: 0x40,
  pubrec: 0x50,
  pubrel: 0x62,
  pubcomp: 0x70,
  subscribe: 0x82,
  suback: 0x90,
  unsubscribe: 0xa2,
  unsuback: 0xb0,
  pingreq: 0xc0,
  pingresp: 0xd0,
  disconnect: 0xe0,
  auth: 0xf0,
} as const;

export const NO_BYTES: Buffer = Buffer.alloc(0);

export interface Connect {
  readonly kind: "connect";
  readonly dialect: Dialect;
  readonly clientId: string;
  readonly cleanStart: boolean;
  readonly keepAliveSeconds: number;
  /** Infinity for a persistent session of MQTT 3.1.1. */
  readonly sessionExpirySeconds: number;
  readonly receiveMax: number;
  readonly packetBytesMax: number;
  readonly aliasMax: number;
  readonly wantsProblems: boolean;
  readonly authenticationMethod: string | undefined;
  readonly will: { readonly message: Message; readonly delayMs: number } | undefined;
  readonly user: string;
  readonly password: string;
}

export interface Publish {
  readonly kind: "publish";
  /** Its name is empty if the alias stands for it. */
  readonly message: Message;
  readonly packetId: number;
  readonly alias: number | undefined;
}

export interface Ack {
  readonly kind: "puback" | "pubrec" | "pubrel" | "pubcomp";
  readonly packetId: number;
  readonly code: number;
}

export interface Subscribe {
  readonly kind: "subscribe";
  readonly packetId: number;
  readonly requests: readonly SubscriptionRequest[];
}

export interface Unsubscribe {
  readonly kind: "unsubscribe";
  readonly packetId: number;
  readonly filters: readonly string[];
}

export interface Disconnect {
  readonly kind: "disconnect";
  readonly code: number;
  readonly sessionExpirySeconds: number | undefined;
}

export type ClientPacket =
  Connect | Publish | Ack | Subscribe | Unsubscribe | Disconnect | { readonly kind: "pingreq" };
