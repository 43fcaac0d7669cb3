import { KIB, limits, MIB } from "../../base/limits.ts";
import { STRANGER_CONNECTIONS_MAX } from "../../wire/server/stranger-limits.ts";

/**
 * The limits of all protocols on sockets together. The ports for fleets count their connections and unsent bytes
 * separately.
 */
export interface ListenerLimits {
  readonly connections: number;
  /** The number of connections that must log in and have not done so. A further one closes the oldest. */
  readonly strangers: number;
  /** The time for a login. It includes the delays after failed logins. */
  readonly loginMs: number;
  /** A connection is closed after this time without a request in progress, or without progress of its responses. */
  readonly idleMs: number;
  /** The time from the length of a request to its last byte. */
  readonly requestMs: number;
  /** The size of the requests of all connections, from their first byte until they are handled. See `RequestBudget`. */
  readonly unfinishedBytes: number;
  /** The size of the unsent responses of all connections above which memory counts as short. */
  readonly unsentBytes: number;
  /**
   * While memory is short, a connection is closed after this time without reading its responses, or without a further
   * byte of its request.
   */
  readonly stalledMs: number;
}

/**
 * A request of this size never waits for memory, so heartbeats pass. It is also the limit before a login, which a JWT
 * with many roles fits.
 */
export const SMALL_REQUEST_BYTES = 32 * KIB;

export const listenerLimits: ListenerLimits = {
  connections: limits.connectionsPerServer,
  strangers: STRANGER_CONNECTIONS_MAX,
  loginMs: 30_000,
  // Kafka's default. Java clients close their idle connections a minute earlier.
  idleMs: 600_000,
  requestMs: 30_000,
  unfinishedBytes: 64 * MIB,
  unsentBytes: 256 * MIB,
  stalledMs: 5_000,
};

/**
 * Marks a port for many small clients that may all connect at once. All such ports of a broker have the same settings,
 * and share their limits.
 */
export interface FleetSettings {
  readonly connectionsMax: number;
  /** Admits clients without credentials under the rules of this user. If it is empty, `auth.mode` decides. */
  readonly anonymousUser: string;
}

export const fleetLimits = {
  /** Connections whose credentials wait for their check do not count, because the queues of the logins limit them. */
  strangers: 5_000,
  /** The system lowers it to its own limit, which is `net.core.somaxconn` on Linux. */
  listenBacklog: 65_535,
  tlsQueue: { connections: 5_000, waitMs: 60_000 },
  /** The share of the process's file descriptors for devices. The logs and the other ports need the rest. */
  descriptorShare: 0.75,
  /** The same for one port, including the connections before and in their TLS handshakes. */
  descriptorShareWithHandshakes: 0.8,
} as const;
