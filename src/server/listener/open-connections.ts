import type { Clock, Timer } from "../../base/ports.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";
import { runSliced, type Sliced, visitEach } from "../../base/scheduler/sliced.ts";
import type { ClientSession } from "./client-session.ts";
import { ConnectionRefusal } from "./connection-refusal.ts";
import type { ProtocolConnection } from "./listener.ts";
import type { ListenerLimits } from "./listener-limits.ts";

const INSPECT_MS = 1_000;
/**
 * A period counts this much for a stranger whose lane is behind. Its login may be what waits there, but so may an
 * endless stream of other requests.
 */
const WAITING_MS = INSPECT_MS / 10;

interface Stranger {
  readonly session: ClientSession;
  ageMs: number;
}

/**
 * The connections that share limits: those of fleets, or those of all other protocols on sockets. One timer checks them
 * all, and runs only while there are any.
 */
export class OpenConnections {
  readonly #clock: Clock;
  readonly #lane: Lane;
  readonly #limits: ListenerLimits;
  readonly #all = new Set<ProtocolConnection>();
  /** The connections that had no login when they were last seen, oldest first. */
  readonly #strangers = new Map<ProtocolConnection, Stranger>();
  /**
   * The strangers of a fleet that were not closed for newer ones, because they wait for the broker. The oldest are next
   * to be checked.
   */
  readonly #spared = new Map<ProtocolConnection, Stranger>();
  readonly #isFleet: boolean;
  #room: { readonly connections: number; readonly remedy: string };
  #inspection: Timer | undefined;
  #isInspecting = false;

  constructor(
    { clock, lane }: { readonly clock: Clock; readonly lane: Lane },
    limits: ListenerLimits,
    kind: "fleet" | "others",
  ) {
    this.#clock = clock;
    this.#lane = lane;
    this.#limits = limits;
    this.#isFleet = kind === "fleet";
    this.#room = { connections: limits.connections, remedy: "" };
  }

  limitTo(connections: number, remedy: string): void {
    this.#room = { connections, remedy: `; ${remedy}` };
  }

  /** Undefined if there is room for a further connection. */
  refusal(): ConnectionRefusal | undefined {
    const { connections, remedy } = this.#room;
    return this.#all.size < connections
      ? undefined
      : new ConnectionRefusal("too_many", `${connections} connections are open, which is the limit${remedy}`);
  }

  add(connection: ProtocolConnection, session: ClientSession): void {
    this.#all.add(connection);
    this.#inspection ??= this.#clock.every(INSPECT_MS, () => this.#beginInspection());
    if (!session.login.isStranger) return;
    const { strangers } = this.#limits;
    for (const [oldest, stranger] of this.#strangers) {
      if (this.#strangers.size < strangers) break;
      this.#strangers.delete(oldest);
      const { login } = stranger.session;
      if (this.#isFleet && login.isBeingChecked) this.#spared.set(oldest, stranger);
      else if (login.isStranger)
        oldest.close(new ConnectionRefusal("too_many", `${strangers} newer connections have not logged in either`));
    }
    this.#strangers.set(connection, { session, ageMs: 0 });
  }

  delete(connection: ProtocolConnection): void {
    this.#all.delete(connection);
    this.#strangers.delete(connection);
    this.#spared.delete(connection);
    if (this.#all.size > 0) return;
    this.#inspection?.cancel();
    this.#inspection = undefined;
  }

  /** Counts periods instead of reading the clock, so that a pause of this process is not blamed on the clients. */
  #beginInspection(): void {
    if (this.#isInspecting) return;
    this.#isInspecting = true;
    void runSliced(this.#lane, this.#inspect());
  }

  *#inspect(): Sliced<void> {
    let unsentBytes = 0;
    yield* visitEach(this.#all, (connection) => {
      unsentBytes += connection.unsentBytes;
    });
    const isOverBudget = unsentBytes > this.#limits.unsentBytes;
    yield* visitEach(this.#all, (connection) => connection.inspect(INSPECT_MS, this.#limits, isOverBudget));
    yield* this.#age(this.#strangers);
    yield* this.#age(this.#spared);
    this.#isInspecting = false;
  }

  *#age(strangers: Map<ProtocolConnection, Stranger>): Sliced<void> {
    const limits = this.#limits;
    for (const [connection, stranger] of strangers) {
      stranger.ageMs += stranger.session.lane.isBehind ? WAITING_MS : INSPECT_MS;
      if (!stranger.session.login.isStranger) strangers.delete(connection);
      else if (stranger.ageMs > limits.loginMs)
        connection.close(new ConnectionRefusal("login", `the client did not log in within ${limits.loginMs} ms`));
      yield;
    }
  }
}
