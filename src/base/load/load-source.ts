/** Who causes the load, as brokers, the client and the console describe it. */

/** A user, a connection or a kind of background work, with its rates in the last seconds. */
export interface LoadSource {
  /** A connection also counts for its user. */
  readonly kind: "user" | "connection" | "background";
  /**
   * The name of the user, the id of the connection, or the kind of background work. Clients without a login are the
   * user with the empty name, and work that brokers do for many clients together is the user `(brokers)`.
   */
  readonly name: string;
  /** The time of its work on the event loop, as a share of one core. */
  readonly busy: number;
  /** Operations per second, such as small appends to one partition. Their syncs and replication are not in `busy`. */
  readonly operations: number;
  /** The share of the time in which its work waited for a turn. It is a sum over connections and brokers. */
  readonly waiting: number;
  /** Only for a connection. */
  readonly client?: LoadClient | undefined;
}

/** The client of a busy connection. The fields are those of `ConnectionDescription`. */
export interface LoadClient {
  readonly nodeId: number;
  readonly protocol: string;
  readonly address: string;
  readonly clientId: string;
  /** The user whose work this is. Empty without a login. */
  readonly user: string;
}

export interface ClusterLoad {
  /** The busiest come first: up to 20 users, up to 20 connections, and all background work that has run. */
  readonly sources: readonly LoadSource[];
  /** The node ids of the brokers that did not answer. Their load is missing. */
  readonly unreportedBrokers: readonly number[];
}

/** Returns a name that can be shown, also for the clients without a login. */
export const shownUser = (user: string): string => (user === "" ? "(no login)" : user);
