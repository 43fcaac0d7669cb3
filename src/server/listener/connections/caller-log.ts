import type { ConnectionSubscription } from "../../../base/connections/connection-description.ts";
import type { SubscriptionLog } from "../../../base/connections/subscription-log.ts";
import type { ScopedName } from "../../../base/queues/served-queue.ts";
import type { ReaderLog, ReaderOptions } from "../../../base/traffic/traffic-log.ts";
import type { PartyLog } from "../../routing/traffic/party-log.ts";
import type { SubscriptionTable } from "./subscription-table.ts";

export interface LoggedConnection {
  readonly subscriptions: SubscriptionTable;
  openLog(user: string, clientId: string): PartyLog;
}

/**
 * Notes the subscriptions and the records of one user and client id on a connection. The gRPC clients of one process
 * can share a connection, so a call keeps the log with which it has begun.
 */
export class CallerLog implements SubscriptionLog {
  readonly user: string;
  readonly clientId: string;
  readonly #connection: LoggedConnection;
  /** Created on first use, because many connections are idle. */
  #party: PartyLog | undefined;

  constructor(connection: LoggedConnection, { user, clientId }: Pick<CallerLog, "user" | "clientId">) {
    this.#connection = connection;
    this.user = user;
    this.clientId = clientId;
  }

  hold(subscription: ConnectionSubscription): () => void {
    const unlist = this.#connection.subscriptions.hold(subscription);
    const release = this.#open().hold(subscription);
    return () => {
      unlist();
      release();
    };
  }

  touch(subscription: ConnectionSubscription): void {
    this.#connection.subscriptions.touch(subscription);
    this.#open().touch(subscription);
  }

  wrote(topic: string, records: number, exchange?: ScopedName): void {
    this.#open().wrote(topic, records, exchange);
  }

  fetched(topic: string, partition: number, nextOffset: number, records: number): void {
    this.#open().fetched(topic, partition, nextOffset, records);
  }

  openReader(topic: string, options?: ReaderOptions): ReaderLog {
    return this.#open().openReader(topic, options);
  }

  /** A client that polls no longer counts as connected. */
  close(): void {
    if (this.#party !== undefined) this.#party.isOpen = false;
  }

  #open(): PartyLog {
    this.#party ??= this.#connection.openLog(this.user, this.clientId);
    return this.#party;
  }
}
