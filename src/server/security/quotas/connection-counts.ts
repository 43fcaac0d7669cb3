import type { Account } from "./accounts.ts";
import type { Meter } from "./meter.ts";
import type { Excess } from "./quota-reports.ts";

/** Each call on a connection can name another client id. The connection counts for the most recent ones. */
const ACCOUNTS_PER_CONNECTION_MAX = 32;
const RETRY_AFTER_MS = 1_000;

export interface CountedConnection {
  /** The client's `host:port`. */
  readonly address: string;
  /**
   * Connections with the same identity count as one, because the newer one replaces the other. Default: the address.
   */
  readonly identity?: string | undefined;
  /** Calls `closed` once, when the connection has closed. */
  whenClosed(closed: () => void): void;
}

/**
 * Counts a connection for a client from its first call until it closes. Before that call, the broker does not know
 * whose connection it is.
 */
export class ConnectionCounts {
  /** By identity. */
  readonly #counted = new Map<string, { readonly accounts: Set<Account>; readonly addresses: Set<string> }>();

  /**
   * Returns the limit that one more connection would exceed. A connection that counts already exceeds none, even after
   * the limit was lowered.
   */
  excess({ client, connectionLimits }: Meter, { address, identity = address }: CountedConnection): Excess | undefined {
    const full = connectionLimits.find(({ quota, account }) => account.wouldExceed(quota.connections, identity));
    return full && { client, quota: full.quota, limit: "connections", delayMs: RETRY_AFTER_MS };
  }

  add({ connectionLimits }: Meter, connection: CountedConnection): void {
    if (connectionLimits.length === 0) return;
    const { address, identity = address } = connection;
    const counted = this.#counted.get(identity) ?? { accounts: new Set<Account>(), addresses: new Set<string>() };
    const { accounts, addresses } = counted;
    for (const { account } of connectionLimits) {
      accounts.delete(account);
      accounts.add(account);
      account.connections.add(identity);
    }
    for (const oldest of accounts) {
      if (accounts.size <= ACCOUNTS_PER_CONNECTION_MAX) break;
      accounts.delete(oldest);
      oldest.connections.delete(identity);
    }
    if (addresses.has(address)) return;
    addresses.add(address);
    this.#counted.set(identity, counted);
    connection.whenClosed(() => {
      addresses.delete(address);
      if (addresses.size > 0) return;
      this.#counted.delete(identity);
      for (const account of accounts) account.connections.delete(identity);
    });
  }
}
