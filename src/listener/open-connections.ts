import type { Clock, Timer } from "../base/ports.js";
import type { ClientSession } from "./client-session.js";
import { ConnectionRefusal } from "./connection-refusal.js";
import type { ProtocolConnection } from "./listener.js";
import type { ListenerLimits } from "./listener-limits.js";

const INSPECT_MS = 1_000;

/** The connections of all protocols on sockets. One timer checks them all, and runs only while there are any. */
export class OpenConnections {
  readonly #clock: Clock;
  readonly #limits: ListenerLimits;
  readonly #all = new Set<ProtocolConnection>();
  /** The connections that had no login when they were last seen, oldest first. */
  readonly #strangers = new Map<ProtocolConnection, { readonly session: ClientSession; ageMs: number }>();
  #inspection: Timer | undefined;

  constructor(clock: Clock, limits: ListenerLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** Undefined if there is room for a further connection. */
  refusal(): ConnectionRefusal | undefined {
    const { connections } = this.#limits;
    return this.#all.size < connections ? undefined : new ConnectionRefusal("too_many", `${connections} connections are open, which is the limit`);
  }

  add(connection: ProtocolConnection, session: ClientSession): void {
    this.#all.add(connection);
    this.#inspection ??= this.#clock.every(INSPECT_MS, () => this.#inspect());
    if (!session.login.isStranger) return;
    const { strangers } = this.#limits;
    for (const [oldest, stranger] of this.#strangers) {
      if (this.#strangers.size < strangers) break;
      this.#strangers.delete(oldest);
      if (stranger.session.login.isStranger) oldest.close(new ConnectionRefusal("too_many", `${strangers} newer connections have not logged in either`));
    }
    this.#strangers.set(connection, { session, ageMs: 0 });
  }

  delete(connection: ProtocolConnection): void {
    this.#all.delete(connection);
    this.#strangers.delete(connection);
    if (this.#all.size > 0) return;
    this.#inspection?.cancel();
    this.#inspection = undefined;
  }

  /** Counts periods instead of reading the clock, so that a pause of this process is not blamed on the clients. */
  #inspect(): void {
    const limits = this.#limits;
    let unsentBytes = 0;
    for (const connection of this.#all) unsentBytes += connection.unsentBytes;
    for (const connection of this.#all) connection.inspect(INSPECT_MS, limits, unsentBytes > limits.unsentBytes);
    for (const [connection, stranger] of this.#strangers) {
      stranger.ageMs += INSPECT_MS;
      if (!stranger.session.login.isStranger) this.#strangers.delete(connection);
      else if (stranger.ageMs > limits.loginMs) connection.close(new ConnectionRefusal("login", `the client did not log in within ${limits.loginMs} ms`));
    }
  }
}
