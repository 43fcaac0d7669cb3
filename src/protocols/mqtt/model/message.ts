export type Qos = 0 | 1 | 2;

export type UserProperty = readonly [name: string, value: string];

/** The properties of MQTT 5 that travel from the publisher to the subscribers. */
export interface MessageProperties {
  /** The Payload Format Indicator. */
  readonly isUtf8?: boolean | undefined;
  /** The Message Expiry Interval that the publisher has given. */
  readonly expirySeconds?: number | undefined;
  readonly contentType?: string | undefined;
  readonly responseName?: string | undefined;
  readonly correlationData?: Buffer | undefined;
  /** In their order, with repetitions. */
  readonly user?: readonly UserProperty[] | undefined;
}

export interface Message {
  readonly name: string;
  readonly payload: Buffer;
  readonly qos: Qos;
  readonly retain: boolean;
  readonly properties: MessageProperties;
}

/** A message that was read from a topic. All its strings are valid in MQTT. */
export interface StoredMessage extends Message {
  /** The client id of the publisher. Empty for the record of another protocol. */
  readonly clientId: string;
  readonly offset: number;
  /** The record's timestamp, from which `expirySeconds` counts. */
  readonly timestampMs: number;
  /**
   * The exact time of expiry, if the writer has given one. `expirySeconds` then ends in the same second, or earlier.
   */
  readonly expiresAtMs?: number;
  /** Whether the record has headers that the message lacks. */
  readonly isShortened?: boolean;
  /** Whether an AMQP client has published it to `mqtt.exchange`. */
  readonly hasCrossed?: boolean;
}

export const NO_PROPERTIES: MessageProperties = {};

/** Returns the time at which a message expires, or Infinity. */
export const expiryOf = ({
  timestampMs,
  expiresAtMs = Number.POSITIVE_INFINITY,
  properties: { expirySeconds },
}: StoredMessage): number =>
  expirySeconds === undefined ? expiresAtMs : Math.min(expiresAtMs, timestampMs + expirySeconds * 1_000);
