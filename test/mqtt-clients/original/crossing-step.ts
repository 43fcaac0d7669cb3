/**
 * The steps of a comparison with the MQTT plugin of RabbitMQ, and what a broker answers. The subject needs AMQP, so it
 * is in test/protocols/together/original.
 */
import type { Connect, Publish, SeenMessage, SeenPacket } from "./step.ts";

/** A value in an AMQP table, with the letter of its type. */
export interface Field {
  readonly type: string;
  readonly value?: unknown;
}

export interface AmqpPublish {
  readonly kind: "AMQP publish";
  readonly broker: number;
  readonly key: string;
  readonly tag: string;
  readonly bytes?: number;
  readonly mandatory: boolean;
  readonly properties: {
    readonly deliveryMode?: number;
    readonly contentType?: string;
    readonly correlationId?: string;
    readonly expiration?: string;
    readonly headers?: readonly (readonly [name: string, value: Field])[];
  };
}

export type CrossingStep =
  | AmqpPublish
  | { readonly kind: "MQTT publish"; readonly connect: Connect; readonly publish: Publish }
  /** Connects with a will, and closes the socket. */
  | { readonly kind: "will"; readonly connect: Connect }
  /** A new MQTT client subscribes to the filters. */
  | { readonly kind: "device"; readonly connect: Connect; readonly filters: readonly string[]; readonly qos: 0 | 1 }
  /** The device is offline while the message is published. */
  | { readonly kind: "absence"; readonly role: string; readonly publish: AmqpPublish }
  | { readonly kind: "unsubscribe"; readonly role: string; readonly filter: string }
  /** A new queue with a consumer is bound with the keys. */
  | {
      readonly kind: "queue";
      readonly role: string;
      readonly broker: number;
      readonly keys: readonly string[];
      readonly isDurable: boolean;
    };

export interface Device {
  readonly filters: readonly string[];
  readonly messages: readonly SeenMessage[];
}

export interface CrossingAnswer {
  readonly packets: readonly SeenPacket[];
  /** The confirms and returns of AMQP. */
  readonly methods: readonly string[];
  readonly devices: readonly Device[];
  readonly queues: readonly { readonly keys: readonly string[]; readonly deliveries: readonly object[] }[];
}
