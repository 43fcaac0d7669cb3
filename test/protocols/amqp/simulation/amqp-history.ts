/**
 * What the AMQP clients of a run have sent and received. Clients record an action before they send it, because they may
 * die. Times are those of the world.
 */

/** The stored queue that gets the dead letters of all others. */
export const DEAD = "dead";

export interface Publish {
  readonly id: string;
  /** Each session has one channel. */
  readonly session: string;
  /** Increases within a session. */
  readonly sequence: number;
  readonly routingKey: string;
  /** The stored queues to which the key is bound. */
  readonly targets: readonly string[];
  readonly body: string;
  readonly sentMs: number;
  readonly transaction?: Transaction;
  /** The time of its ack or its commit-ok. */
  confirmedMs?: number;
  /** Set with `confirmedMs`: the brokers to which the publisher's broker had a working link. */
  contacts?: readonly number[];
}

export interface Transaction {
  readonly id: string;
  /** Without a commit-ok, no message then shows its outcome. */
  readonly onlyAcknowledges: boolean;
  /** `open` includes a transaction that was rolled back. */
  state: "open" | "committing" | "committed";
}

export interface Delivery {
  readonly queue: string;
  readonly id: string;
  readonly body: string;
  readonly session: string;
  readonly redelivered: boolean;
  /** The time at which the client gave the credit for it. No broker has sent it earlier. */
  readonly askedMs: number;
  readonly receivedMs: number;
  /** The newest entry of `x-death`. */
  readonly death?: { readonly queue: string; readonly reason: string };
  result?: "ack" | "requeue" | "reject";
  /** The transaction that contains its ack. */
  transaction?: Transaction;
  /** The time of the close-ok or commit-ok that followed its ack. */
  settledMs?: number;
}

/** A temporary queue whose consumer has received everything that was in it at `untilMs`. */
export interface Subscription {
  readonly queue: string;
  readonly routingKey: string;
  readonly owner: number;
  readonly boundMs: number;
  readonly untilMs: number;
}

/** A session had the lock from its declare-ok until it sent the last request that used the queue successfully. */
export interface LockHold {
  readonly session: string;
  readonly fromMs: number;
  untilMs: number;
}

export interface Reply {
  /** The id of the request. */
  readonly id: string;
  readonly session: string;
}

export interface StoredQueue {
  readonly name: string;
  /** The reasons for which the queue itself may give up a message. */
  readonly deathReasons: readonly string[];
  /**
   * Whether one consumer at a time gets messages. Otherwise a message that one of them never got can reach another one
   * late.
   */
  readonly isOrdered: boolean;
}

export class AmqpHistory {
  readonly queues: readonly StoredQueue[];
  readonly publishes = new Map<string, Publish>();
  /** In the order of their arrival. */
  readonly deliveries: Delivery[] = [];
  readonly subscriptions: Subscription[] = [];
  readonly holds: LockHold[] = [];
  readonly sentReplies: Reply[] = [];
  readonly receivedReplies: Reply[] = [];
  /** The errors that no fault explains. */
  readonly wrongCloses: { readonly session: string; readonly error: string }[] = [];

  constructor(queues: readonly StoredQueue[]) {
    this.queues = queues;
  }
}
