import type { Account } from "./accounts.js";
import type { Meter } from "./meter.js";
import type { Excess } from "./quota-reports.js";

/** Each call on a connection can name another client id. The connection counts for the most recent ones. */
const ACCOUNTS_PER_CONNECTION_MAX = 32;
const RETRY_AFTER_MS = 1_000;

export interface CountedConnection {
  /** The client's `host:port`. */
  readonly address: string;
  /** Calls `closed` once, when the connection has closed. */
  whenClosed(closed: () => void): void;
}

/** Counts a connection for a client from its first call until it closes. Before that call, the broker does not know whose connection it is. */
export class ConnectionCounts {
  /** By address. */
  readonly #accounts = new Map<string, Set<Account>>();

  /** Returns the limit that one more connection would exceed. A connection that counts already exceeds none, even after the limit was lowered. */
  excess({ client, connectionLimits }: Meter, address: string): Excess | undefined {
    const full = connectionLimits.find(({ quota, account: { connections } }) => !connections.has(address) && connections.size >= quota.connections);
    return full && { client, quota: full.quota, limit: "connections", delayMs: RETRY_AFTER_MS };
  }

  add({ connectionLimits }: Meter, connection: CountedConnection): void {
    if (connectionLimits.length === 0) return;
    const { address } = connection;
    const known = this.#accounts.get(address);
    const accounts = known ?? new Set();
    for (const { account } of connectionLimits) {
      accounts.delete(account);
      accounts.add(account);
      account.connections.add(address);
    }
    for (const oldest of accounts) {
      if (accounts.size <= ACCOUNTS_PER_CONNECTION_MAX) break;
      accounts.delete(oldest);
      oldest.connections.delete(address);
    }
    if (known !== undefined) return;
    this.#accounts.set(address, accounts);
    connection.whenClosed(() => {
      this.#accounts.delete(address);
      for (const account of accounts) account.connections.delete(address);
    });
  }
}
