/** The connections of clients, as brokers, the client and the console describe them. */
import type { CredentialKind } from "../access/access.ts";
import type { DisplayName } from "../topics/display-name.ts";

/** A topic that a connection reads, or a group in which it takes part. */
export interface ConnectionSubscription {
  /**
   * `group` is a consumer group, and `queue` a queue group. With `keyedWrites`, the connection writes keys to
   * partitions of its own choice, so a growth of the topic cannot keep their order.
   */
  readonly kind: "topic" | "group" | "kafkaGroup" | "queue" | "keyedWrites";
  /** Empty for a consumer group and a Kafka group. */
  readonly topic: string;
  /** Empty for a topic. */
  readonly group: string;
  /** In a list: the name of the queue group, or else of the topic, if it has one. */
  readonly display?: DisplayName;
}

/** Whether one of the names of a subscription passes a test. */
export const subscriptionContains = (
  { topic, group, display }: ConnectionSubscription,
  has: (text: string) => boolean,
): boolean => has(topic) || has(group) || (display !== undefined && has(display.name));

/** Amounts per second, over the last five to ten seconds. Bytes include those of the protocol. */
export interface ConnectionRates {
  /** From the client. */
  readonly bytesIn: number;
  /** To the client. */
  readonly bytesOut: number;
  /** A message of the client on a stream counts as a request. */
  readonly requests: number;
}

/** The connection of a client to one broker. */
export interface ConnectionDescription extends ConnectionRates {
  /** Unique in the cluster, also across restarts, for example `2-k3f9xa-17`. */
  readonly id: string;
  readonly nodeId: number;
  /** `grpc`, or the name of another listener, such as `kafka`. */
  readonly protocol: string;
  /** The client's `host:port`, as the broker sees it. */
  readonly address: string;
  readonly tls: boolean;
  /** The user who has logged in last. Undefined if nobody has. */
  readonly user: string | undefined;
  readonly credential: CredentialKind | undefined;
  /**
   * Up to ten users who have logged in before `user`, the latest first. A proxy can use one gRPC connection for several
   * users.
   */
  readonly otherUsers: readonly string[];
  /** The name that the client gives itself, or an empty text. Nobody checks it. */
  readonly clientId: string;
  /** The first word of the user agent of a gRPC client, such as `quiremq/0.4`. */
  readonly userAgent?: string;
  /** When the connection was opened, in milliseconds since 1970. */
  readonly openedMs: number;
  /** For how many milliseconds it has been open. */
  readonly openMs: number;
  /** At most 100. Each is listed while its stream is open, or for about a minute after its last request. */
  readonly subscriptions: readonly ConnectionSubscription[];
  readonly hasMoreSubscriptions: boolean;
}

/** A connection must match all fields that are given. */
export interface ConnectionSelection {
  readonly id?: string | undefined;
  readonly nodeId?: number | undefined;
  /** Also matches `otherUsers`. */
  readonly user?: string | undefined;
  readonly protocol?: string | undefined;
  readonly clientId?: string | undefined;
  /** A topic that the connection reads, has `keyedWrites` to, or on whose queue group it works. */
  readonly topic?: string | undefined;
  /** A part of the id, the protocol, the address, a user, the client id or a subscription, in any case. */
  readonly contains?: string | undefined;
}

/** In the order of the numbers of `ConnectionOrder` in connection.proto. */
export const CONNECTION_ORDERS = ["age", "traffic", "bytesIn", "bytesOut", "requests"] as const;

/** The oldest or the busiest connection comes first. `traffic` is the sum of `bytesIn` and `bytesOut`. */
export type ConnectionOrder = (typeof CONNECTION_ORDERS)[number];
