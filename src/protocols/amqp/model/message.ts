import type { FieldTable } from "./field-table.ts";

/**
 * The properties of class `basic`, in their order on the wire. An absent property differs from an empty one. Texts are
 * those of short-text.ts.
 */
export interface MessageProperties {
  contentType?: string;
  contentEncoding?: string;
  headers?: FieldTable;
  deliveryMode?: number;
  priority?: number;
  correlationId?: string;
  replyTo?: string;
  /** Milliseconds, in decimal digits. */
  expiration?: string;
  messageId?: string;
  /** Seconds since 1970. */
  timestamp?: bigint;
  type?: string;
  userId?: string;
  appId?: string;
  clusterId?: string;
}

export interface AmqpMessage {
  /** Empty for the default exchange. */
  readonly exchange: string;
  readonly routingKey: string;
  readonly properties: Readonly<MessageProperties>;
  readonly body: Buffer;
  /** Whether a broker has written the header `x-death`, and not a client. */
  readonly isDeadLetter?: boolean;
  /** Whether the message has come from MQTT or gone to it, through `mqtt.exchange`. Consumers do not see this. */
  readonly hasCrossed?: boolean;
  /**
   * The `CC` and `BCC` that route a dead letter of the message, if they differ from its headers. Consumers do not get
   * them.
   */
  readonly copies?: FieldTable;
  /** Whether the message lacks the key of its record, or the end of a header's name. */
  readonly isShortened?: boolean;
}
