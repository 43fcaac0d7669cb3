import type { AmqpQueueDescription } from "../model/descriptions.ts";
import type { BindingSpec, ExchangeSpec, PolicySpec, VhostSpec } from "../model/topology.ts";

/** Replaces the AMQP table of an object with JSON, such as `{ "x-message-ttl": 60000 }`. */
type WithJson<Spec> = Omit<Spec, "arguments" | "authors"> & { readonly arguments: Readonly<Record<string, unknown>> };

/** Makes all but the named fields optional. */
type Given<Fields, Name extends keyof Fields> = Pick<Fields, Name> & {
  readonly [Other in Exclude<keyof Fields, Name>]?: Fields[Other] | undefined;
};

/** The AMQP objects by their kind, as lists return them. */
export interface AmqpObjects {
  /** The number of exchanges leaves out the built-in ones. */
  readonly vhost: VhostSpec & Readonly<Record<"policies" | "exchanges" | "queues" | "bindings", number>>;
  readonly policy: Omit<PolicySpec, "authors">;
  /** `bindings` counts those that have it as their source. */
  readonly exchange: WithJson<ExchangeSpec> & { readonly bindings: number };
  readonly queue: WithJson<AmqpQueueDescription>;
  readonly binding: WithJson<BindingSpec>;
}

/** An existing topic and queue group, whose unfinished jobs become the messages of a queue. A stream has no group. */
export interface AmqpQueueStorage {
  readonly topic: string;
  readonly group?: string | undefined;
  /** Whether the topic is deleted with the queue. Default: false. */
  readonly ownsTopic?: boolean | undefined;
}

/**
 * By default, an object is in the virtual host `/` and durable, an exchange is `direct`, and a binding leads to a
 * queue.
 */
export interface AmqpDeclarations {
  readonly vhost: VhostSpec;
  readonly policy: Given<AmqpObjects["policy"], "name" | "pattern" | "definition">;
  readonly exchange: Given<WithJson<ExchangeSpec>, "name">;
  readonly queue: Given<
    Pick<AmqpObjects["queue"], "vhost" | "name" | "durable" | "autoDelete" | "arguments"> & {
      readonly attach: AmqpQueueStorage;
    },
    "name"
  >;
  readonly binding: Given<WithJson<BindingSpec>, "source" | "destination">;
}

/** The fields that identify an object. */
export type AmqpNames = Pick<AmqpDeclarations, "vhost" | "binding"> &
  Readonly<Record<"policy" | "exchange" | "queue", { readonly vhost?: string | undefined; readonly name: string }>>;

/** One queue or exchange in detail. */
export interface AmqpDetails<Kind extends "queue" | "exchange"> {
  readonly object: Kind extends "queue" ? AmqpObjects["queue"] : Omit<AmqpObjects["exchange"], "bindings">;
  readonly policy: AmqpObjects["policy"] | undefined;
  /** The result of the arguments, the policy and the defaults, such as `{ "max-length": 1000 }`. */
  readonly effective: Readonly<Record<string, unknown>>;
  /** At most 100 of the bindings that have the object as their destination. */
  readonly incoming: readonly AmqpObjects["binding"][];
  readonly incomingTotal: number;
}

export interface AmqpNewMessage {
  /** Default: `/`. */
  readonly vhost?: string | undefined;
  /** Default: the default exchange, which routes to the queue that the routing key names. */
  readonly exchange?: string | undefined;
  readonly routingKey?: string | undefined;
  /** With the names of RabbitMQ's HTTP API, such as `{ content_type: "text/plain", headers: { tenant: 7 } }`. */
  readonly properties?: Readonly<Record<string, unknown>> | undefined;
  readonly body: string | Uint8Array;
}

export interface AmqpGotMessage {
  readonly exchange: string;
  readonly routingKey: string;
  /** See `AmqpNewMessage`. */
  readonly properties: Readonly<Record<string, unknown>>;
  /** At most the first 1,000,000 of `bodyBytes`. */
  readonly body: Uint8Array;
  readonly bodyBytes: number;
  readonly redelivered: boolean;
  /** The number of ready messages behind it. */
  readonly remaining: number;
}

export interface AmqpMoved {
  readonly moved: number;
  /** Whether the queue has run out of ready messages. */
  readonly isDrained: boolean;
  /** Why the next message stays in its queue, for example because the destination is full. */
  readonly refusal: string | undefined;
}
