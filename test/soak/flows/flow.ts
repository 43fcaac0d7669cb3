import type { Quire } from "quiremq";
import type { Delivery } from "../message-ledger.ts";

/**
 * The names through which the messages of a conversation pass. The group is always new.
 *
 * - `steady`: lasts for the whole run.
 * - `owner`: a visit with a new topic, which deletes everything afterwards.
 * - `guest`: a visit to a topic that stays. It leaves its group behind if the brokers let that expire.
 */
export interface Route {
  readonly kind: "steady" | "owner" | "guest";
  readonly topic: string;
  readonly group: string;
  /** Another group whose sender's messages this group gets too. It must be created before the first of them. */
  readonly copyOf?: string;
}

export interface Client {
  close(): Promise<unknown>;
}

export interface Sender extends Client {
  /** Resolves when the message is acknowledged. A sender is replaced after a failure. */
  send(key: string, body: string): Promise<unknown>;
}

export interface Receiver extends Client {
  /** Settles when the receiver has stopped, and must be replaced. */
  readonly ended: Promise<unknown>;
}

/** One way to pass messages, with the usual Node client of its protocol. Every function may be repeated. */
export interface Flow {
  readonly name: string;
  /** Whether the protocol promises the order of a key, also after a receiver is replaced. */
  readonly isOrdered: boolean;
  create(route: Route): Promise<unknown>;
  openSender(route: Route): Promise<Sender>;
  openReceiver(route: Route, receive: (delivery: Delivery) => void): Promise<Receiver>;
  remove(route: Route): Promise<unknown>;
}

export interface FlowContext {
  readonly admin: Quire;
  /** Returns the addresses for a protocol. Each call begins with a random broker. */
  addresses(protocol: "grpc" | "kafka" | "amqp" | "mqtt" | "rocketmq"): string[];
}

/** Returns the result of `open`. If that fails, the client is closed, because it would keep trying. */
export async function openOrClose<Opened>(close: () => Promise<unknown>, open: () => Promise<Opened>): Promise<Opened> {
  try {
    return await open();
  } catch (thrown) {
    await close();
    throw thrown;
  }
}
