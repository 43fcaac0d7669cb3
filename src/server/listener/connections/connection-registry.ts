import {
  type ConnectionDescription,
  type ConnectionSelection,
  subscriptionContains,
} from "../../../base/connections/connection-description.ts";
import { connectionNotFound, formatConnectionId, parseConnectionId } from "../../../base/connections/connection-id.ts";
import {
  type ConnectionPlace,
  type ConnectionQuery,
  comparePlaces,
  rankOf,
  type SelectedConnections,
} from "../../../base/connections/connection-query.ts";
import { QuireError } from "../../../base/errors.ts";
import { connectionLimits } from "../../../base/limits.ts";
import type { Clock, Random, Timer } from "../../../base/ports.ts";
import type { Lane, Scheduler } from "../../../base/scheduler/scheduler.ts";
import type { LocalConnections } from "../../routing/connections.ts";
import { TrafficBook } from "../../routing/traffic/traffic-book.ts";
import { type AcceptedConnection, ClientConnection, type ConnectionHost } from "./client-connection.ts";

export interface ConnectionRegistryOptions {
  readonly nodeId: number;
  readonly clock: Clock;
  readonly lane: Lane;
  readonly random: Random;
  readonly scheduler: Scheduler;
  /** Gets the counts of records. Default: one that nobody reads. */
  readonly book?: TrafficBook;
}

interface Candidate extends ConnectionPlace {
  readonly connection: ClientConnection;
}

/** An id contains a random text of this length for each start of the broker, so it never names another connection. */
const RUN_LENGTH = 6;

/**
 * The open connections of all clients of one broker. One timer samples their counters, and runs only while there is a
 * connection.
 *
 * The path of the records pays an increment and two comparisons for each request. Sockets count their bytes anyway, and
 * rates are computed only for a list.
 */
export class ConnectionRegistry implements LocalConnections {
  readonly #options: ConnectionRegistryOptions;
  readonly #bySerial = new Map<number, ClientConnection>();
  readonly #host: ConnectionHost;
  #newestSerial = 0;
  #run: string | undefined;
  #timer: Timer | undefined;

  constructor(options: ConnectionRegistryOptions) {
    this.#options = options;
    this.#host = {
      clock: options.clock,
      book: options.book ?? new TrafficBook({ clock: options.clock, lane: () => options.lane }),
      openLane: (user, connection) => options.scheduler.client(user, this.idOf(connection)),
    };
  }

  /** Lists a connection until `remove` is called. */
  add(accepted: AcceptedConnection): ClientConnection {
    const { clock } = this.#options;
    this.#newestSerial += 1;
    const connection = new ClientConnection(this.#newestSerial, accepted, this.#host);
    this.#bySerial.set(connection.serial, connection);
    this.#timer ??= clock.every(connectionLimits.sampleMs, () => this.#sample());
    return connection;
  }

  /** Idempotent. */
  remove(connection: ClientConnection): void {
    connection.closeLanes();
    this.#bySerial.delete(connection.serial);
    if (this.#bySerial.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /**
   * Keeps at most twice `countMax` candidates, and describes only the page, because a broker can have 100,000
   * connections. A page continues after a place and not after a count, so connections that close meanwhile shift
   * nothing.
   */
  list({ selection, order, after, countMax, named }: ConnectionQuery): SelectedConnections {
    const { nodeId, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const matches = connectionMatcher(selection, (connection) => this.idOf(connection), named);
    const first: Candidate[] = [];
    let worst: Candidate | undefined;
    let total = 0;
    let following = 0;
    for (const connection of this.#bySerial.values()) {
      if (!matches(connection)) continue;
      total += 1;
      const candidate = {
        rank: rankOf(order, connection.openedMs, connection.rates(nowMs)),
        nodeId,
        serial: connection.serial,
        connection,
      };
      if (after !== undefined && comparePlaces(candidate, after) <= 0) continue;
      following += 1;
      if (worst !== undefined && comparePlaces(candidate, worst) > 0) continue;
      if (first.push(candidate) < 2 * countMax) continue;
      first.sort(comparePlaces).length = countMax;
      worst = first.at(-1);
    }
    const page = first.sort(comparePlaces).slice(0, countMax);
    return {
      connections: page.map(({ connection }) => this.#describe(connection, nowMs)),
      hasMore: following > countMax,
      total,
    };
  }

  /** Returns undefined if the connection is not open. */
  find(id: string): ConnectionDescription | undefined {
    const connection = this.#withId(id);
    return connection && this.#describe(connection, this.#options.clock.monotonicMs());
  }

  close(id: string): ConnectionDescription {
    const { nodeId, clock } = this.#options;
    const connection = this.#withId(id);
    if (connection === undefined) throw connectionNotFound(id);
    const description = this.#describe(connection, clock.monotonicMs());
    this.remove(connection);
    // Clients of every release treat this reason like a lost connection: they connect again, and know that writes in
    // flight may have succeeded.
    connection.accepted.close(
      new QuireError("BROKER_UNREACHABLE", `an administrator has closed this connection (${id})`, {
        details: { nodeId },
      }),
    );
    return description;
  }

  #withId(id: string): ClientConnection | undefined {
    const connection = this.#bySerial.get(parseConnectionId(id).serial);
    return connection !== undefined && this.idOf(connection) === id ? connection : undefined;
  }

  #sample(): void {
    const { clock, lane } = this.#options;
    this.#host.book.advance();
    void lane.each(this.#bySerial.values(), (connection) => connection.sample(clock.monotonicMs()));
  }

  #describe(connection: ClientConnection, nowMs: number): ConnectionDescription {
    return { id: this.idOf(connection), nodeId: this.#options.nodeId, ...connection.describe(nowMs) };
  }

  idOf({ serial }: ClientConnection): string {
    const { nodeId, random } = this.#options;
    this.#run ??= random
      .below(36 ** RUN_LENGTH)
      .toString(36)
      .padStart(RUN_LENGTH, "0");
    return formatConnectionId({ nodeId, run: this.#run, serial });
  }
}

type Matcher = (connection: ClientConnection) => boolean;

/** Returns the test of a selection. It ignores `nodeId`, because all connections of a registry have the same broker. */
function connectionMatcher(
  selection: ConnectionSelection,
  idOf: (connection: ClientConnection) => string,
  named: ConnectionQuery["named"] = (subscription) => subscription,
): Matcher {
  const { id, user, protocol, clientId, topic, contains } = selection;
  const search = contains === undefined ? undefined : searchFor(contains, idOf, named);
  return (connection) =>
    (id === undefined || idOf(connection) === id) &&
    (protocol === undefined || connection.accepted.protocol === protocol) &&
    (clientId === undefined || connection.clientId === clientId) &&
    (user === undefined || connection.users.includes(user)) &&
    (topic === undefined || connection.subscriptions.some((subscription) => subscription.topic === topic)) &&
    (search === undefined || search(connection));
}

/**
 * Returns a search that ignores case. Unlike `toLowerCase`, an expression copies no text. It contains only the escaped
 * characters of `part`.
 */
function searchFor(
  part: string,
  idOf: (connection: ClientConnection) => string,
  named: NonNullable<ConnectionQuery["named"]>,
): Matcher {
  const pattern = new RegExp(RegExp.escape(part), "i");
  const has = (text: string): boolean => pattern.test(text);
  return (connection) =>
    has(connection.clientId) ||
    has(connection.accepted.address) ||
    has(connection.accepted.protocol) ||
    connection.users.some(has) ||
    connection.subscriptions.some((subscription) => subscriptionContains(named(subscription), has)) ||
    has(idOf(connection));
}
