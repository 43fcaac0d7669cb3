/**
 * What the MQTT listener and the sessions give each other. The listener knows packets, and the sessions know the
 * cluster.
 */
import type { QuireError } from "../../../base/errors.ts";
import type { SessionCall } from "../../../server/security/session-call.ts";
import type { Message, Qos, StoredMessage } from "../model/message.ts";
import type { SubscriptionRequest } from "../model/subscription.ts";

export interface SessionRequest {
  /** Not empty, and at most `mqttLimits.clientIdBytes`. */
  readonly clientId: string;
  readonly cleanStart: boolean;
  /** How long the session outlives its connection, at most `mqtt.sessionExpiryMsMax`. */
  readonly expiryMs: number;
  /** The lower of the client's Receive Maximum and `mqtt.inflightMax`. */
  readonly inflightMax: number;
  /** The setting `mqtt.queuedMax`. */
  readonly queuedMax: number;
  readonly will: { readonly message: Message; readonly delayMs: number } | undefined;
  /** Lasts as long as the connection. The session checks its permissions, and charges its quotas. */
  readonly call: SessionCall;
}

export interface Delivery {
  /** The same object for all subscribers of a broker that keep up, so its encoding can be shared. */
  readonly message: StoredMessage;
  readonly qos: Qos;
  readonly retain: boolean;
  /** 0 with QoS 0. */
  readonly packetId: number;
  readonly isDuplicate: boolean;
  readonly identifiers: readonly number[];
  /** The remaining Message Expiry Interval. */
  readonly expirySeconds: number | undefined;
}

/** A connection. The session calls it only between `start` and `close`. */
export interface SessionClient {
  /** Whether the client reads too slowly. It then gets no PUBLISH until `Session.drained`. */
  readonly isCongested: boolean;
  /** False for MQTT 3.1.1. */
  readonly takesProperties: boolean;
  /** Sends PUBLISH. Returns false, and sends nothing, if the packet would exceed the client's Maximum Packet Size. */
  deliver(delivery: Delivery): boolean;
  /** Sends PUBREL. */
  release(packetId: number): void;
  /**
   * The connection must call `close`, and disconnect. The reason is MEMBER_FENCED after a takeover, BUFFER_FULL for a
   * slow subscriber, CANCELLED if an administrator has deleted the session, and any other for trouble in the cluster.
   */
  end(why: QuireError): void;
}

export interface SessionClosing {
  /**
   * `postpone` is for a broker that stops or sends its clients away: the will is sent only if the client does not
   * return within `mqttLimits.graceMs`.
   */
  readonly will: "send" | "discard" | "postpone";
  /** The Session Expiry Interval of a DISCONNECT. */
  readonly expiryMs?: number | undefined;
}

/**
 * The callbacks of a session may be called before their method returns. After `end` or `close`, they may never be
 * called.
 */
export interface Session {
  /** The flag Session Present. */
  readonly isPresent: boolean;
  /** Call it after writing CONNACK. */
  start(): void;
  /**
   * Stores a message whose name is valid by `nameProblem`. Recognises a repeated message with QoS 2. Messages finish in
   * any order, so the caller orders their acknowledgements. An error is a final refusal, and the message is not stored:
   * PERMISSION_DENIED, INVALID_NAME, RECORD_TOO_LARGE or QUOTA_EXCEEDED. Every other failure ends the session, so that
   * the client sends the message again.
   */
  publish(message: Message, packetId: number, done: (refusal?: QuireError) => void): void;
  /** Ask after each `publish`. While the promise is pending, pass on no further message. It never rejects. */
  backlog(): Promise<void> | undefined;
  /** Handles PUBREL. Send PUBCOMP in `done`. A stored session reports every id as known. */
  release(packetId: number, done: (wasKnown: boolean) => void): void;
  /** `refusal` is a PUBREC with a reason code of 0x80 or more. Returns false if no delivery waits for this packet. */
  acknowledge(packet: "puback" | "pubrec" | "refusal" | "pubcomp", packetId: number): boolean;
  /**
   * Send SUBACK in `done`; the messages of the subscriptions follow it. Until then, pass on no PUBLISH, SUBSCRIBE or
   * UNSUBSCRIBE, but do pass on acknowledgements. An error is PERMISSION_DENIED, INVALID_NAME or QUOTA_EXCEEDED.
   *
   * @param packets the number of joined packets, which a quota counts. Default: 1
   */
  subscribe(
    requests: readonly SubscriptionRequest[],
    done: (outcomes: readonly (Qos | QuireError)[]) => void,
    packets?: number,
  ): void;
  /** Like `subscribe`. */
  unsubscribe(filters: readonly string[], done: (haveExisted: readonly boolean[]) => void): void;
  /** Call it for each PINGREQ. */
  pinged(): void;
  /** Call it when `isCongested` has become false. */
  drained(): void;
  /**
   * Resolves when the messages and acknowledgements that were passed on are stored, or have failed. Never rejects. Only
   * the first call counts.
   */
  close(closing: SessionClosing): Promise<void>;
}

/** The packets of all connections since the start of the broker, without the bytes of TLS and WebSocket. */
export type WireTraffic = Record<"packetsIn" | "packetsOut" | "bytesIn" | "bytesOut", number>;

export interface Sessions {
  /** The listener counts here. */
  readonly wire: WireTraffic;
  /** Returns the size up to which a PUBLISH of this client fits into a record of every mapped topic. */
  storablePacketBytes(request: Pick<SessionRequest, "clientId" | "cleanStart" | "expiryMs">): number;
  /**
   * Handles CONNECT. Abort the signal if the client goes meanwhile, and close a session that is returned nevertheless.
   *
   * @throws QuireError PERMISSION_DENIED for the will or for the session of another user; INVALID_NAME and
   *   RECORD_TOO_LARGE for the will; QUOTA_EXCEEDED; others for trouble in the cluster
   */
  open(request: SessionRequest, client: SessionClient, signal: AbortSignal): Promise<Session>;
}
