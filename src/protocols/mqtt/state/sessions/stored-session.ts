import { mqttLimits } from "../../model/mqtt-limits.ts";
import type { Grant } from "../../model/subscription.ts";
import type { BacklogQueue } from "./backlog-queue.ts";
import type { Subscriber, Subscription } from "./match-list.ts";
import type { ConnectionId, InflightMessage, Scan, Will } from "./steps.ts";

export interface Connection extends ConnectionId {
  readonly epoch: number;
  /** The number of in-flight messages that the backlog may fill. */
  readonly window: number;
  /** Set if a message gets one packet id for each Subscription Identifier. Its copies may exceed the window. */
  readonly splitsOverlaps?: true;
  /** Whether the session existed before. */
  readonly isPresent: boolean;
  /** An earlier connection may have sent the in-flight messages up to this serial. */
  readonly repeatsThrough: number;
  /** Whether the connection has cancelled the will of an earlier one. */
  readonly owesWill: boolean;
  /** Set after a refused message, which later ones must not overtake. */
  isRefused?: true;
  /**
   * The id of the last `subscribe` request. Its repetition has a later cut, whose retained messages would precede older
   * ones of the backlog.
   */
  lastSubscribe?: number;
}

/** A shared subscription. Its group is at the coordinator of its filter. */
export interface Share {
  grant: Grant;
  /** The serial of the last adopted shared delivery. */
  adopted: number;
}

const NO_SUBSCRIPTIONS: readonly Subscription[] = [];
/** A session with more subscriptions keeps them in a map. */
const LISTED_MAX = 16;

export const packetIdOf = (serial: number): number => ((serial - 1) % mqttLimits.storedPacketIdMax) + 1;

/**
 * A session at its coordinator. Collections are undefined while they are empty, because a broker may have a million
 * sessions.
 */
export class StoredSession implements Subscriber {
  readonly clientId: string;
  /** The epoch in which the session began. */
  readonly serial: number;
  /** Empty for a client without a login. */
  user = "";
  /** 0 for a session that ends with its connection. */
  expiryMs = 0;
  /** When the last connection began or ended. */
  sinceMs = 0;
  lost = 0;
  lastInflightSerial = 0;
  connection: Connection | undefined;
  will: Will | undefined;
  shares: Map<string, Share> | undefined;
  /** By packet id, in the order of their serials. */
  inflightMessages: Map<number, InflightMessage> | undefined;
  /** The serials of the pending publishes that wait for PUBREL, by packet id. */
  received: Map<number, number> | undefined;
  /** By filter. The backlog waits for them, because a retained message must not follow a newer one. */
  scans: Map<string, Scan> | undefined;
  /** Only while the session is large and online. */
  queue: BacklogQueue | undefined;
  #subscriptions: readonly Subscription[] | Map<string, Subscription> = NO_SUBSCRIPTIONS;

  constructor(clientId: string, serial: number) {
    this.clientId = clientId;
    this.serial = serial;
  }

  get isOnline(): boolean {
    return this.connection !== undefined;
  }

  get endMs(): number {
    return this.isOnline ? Number.POSITIVE_INFINITY : this.sinceMs + this.expiryMs;
  }

  /** When the will must be sent or the session ends. */
  get dueMs(): number {
    return this.isOnline || this.will === undefined
      ? this.endMs
      : Math.min(this.endMs, this.sinceMs + this.will.delayMs);
  }

  /** Without the shared ones, oldest first. */
  get subscriptions(): Iterable<Subscription> {
    const all = this.#subscriptions;
    return all instanceof Map ? all.values() : all;
  }

  /** Counts the shared ones too. */
  get subscriptionCount(): number {
    const all = this.#subscriptions;
    return (all instanceof Map ? all.size : all.length) + (this.shares?.size ?? 0);
  }

  /** All subscriptions, also the shared ones. */
  get grants(): [filter: string, grant: Grant][] {
    const grants = Array.from(this.subscriptions, ({ list, grant }): [string, Grant] => [list.filter, grant]);
    for (const [filter, { grant }] of this.shares ?? []) grants.push([filter, grant]);
    return grants;
  }

  /** Anybody may take a session that has no user, so that a fleet can begin to log in. */
  isOpenTo(user: string): boolean {
    return this.user === "" || this.user === user;
  }

  subscriptionOf(filter: string): Subscription | undefined {
    const all = this.#subscriptions;
    return all instanceof Map ? all.get(filter) : all.find(({ list }) => list.filter === filter);
  }

  addSubscription(subscription: Subscription): void {
    const all = this.#subscriptions;
    if (all instanceof Map) all.set(subscription.list.filter, subscription);
    else if (all.length < LISTED_MAX) this.#subscriptions = all.concat(subscription);
    else this.#subscriptions = new Map([...all, subscription].map((each) => [each.list.filter, each]));
  }

  removeSubscription(subscription: Subscription): void {
    const all = this.#subscriptions;
    if (all instanceof Map) all.delete(subscription.list.filter);
    else this.#subscriptions = all.toSpliced(all.indexOf(subscription), 1);
    this.queue?.delete(subscription);
  }
}
