import { QuireError } from "../../../../../base/errors.ts";
import { onAbort } from "../../../../../base/on-abort.ts";
import type { Clock, Timer } from "../../../../../base/ports.ts";
import type { Peer } from "../edge.ts";
import { pullLimits } from "./pull-limits.ts";
import { type ConnectionMemory, PullMemory } from "./pull-memory.ts";
import type { QueueCursor, Room } from "./queue-cursor.ts";

export type KeptCursor = Pick<QueueCursor, "heldBytes" | "onRead" | "close">;

/** The place of one cursor. It belongs to a pull from `take` to `release`. */
export interface Slot<Cursor> extends Room {
  cursor: Cursor | undefined;
  release(): void;
}

interface Idle<Cursor> {
  readonly key: string;
  readonly cursor: Cursor;
  readonly connection: Connection<Cursor>;
  readonly sinceMs: number;
  bytes: number;
}

interface Account<Cursor> {
  readonly limits: { readonly cursors: number; readonly bytes: number };
  /** The one that has waited longest comes first. */
  readonly idle: Set<Idle<Cursor>>;
  pulls: number;
  bytes: number;
}

interface Connection<Cursor> extends Account<Cursor> {
  readonly memory: ConnectionMemory;
  readonly byKey: Map<string, Idle<Cursor>>;
}

/**
 * The cursors of a broker between two pulls. They are only a cache: a pull without one opens another. Pulls that
 * overlap therefore have a cursor each, and never wait for one another.
 */
export class Cursors<Cursor extends KeptCursor = QueueCursor> {
  readonly #clock: Clock;
  readonly #broker: Account<Cursor> = { limits: pullLimits.broker, idle: new Set(), pulls: 0, bytes: 0 };
  readonly #memory = new PullMemory();
  #sweeps: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @throws QuireError THROTTLED if all cursors that the limits allow belong to pulls */
  take(peer: Pick<Peer, "state">, key: string): Slot<Cursor> {
    const connection = peer.state(this.#connect);
    const accounts = [connection, this.#broker];
    const full = accounts.find(({ pulls, limits }) => pulls >= limits.cursors);
    if (full !== undefined) throw tooManyPulls(full === connection ? "connection" : "broker", full.pulls);
    const idle = connection.byKey.get(key);
    if (idle !== undefined) this.#remove(idle);
    for (const account of accounts) account.pulls += 1;
    this.#trim(connection);
    const { memory } = connection;
    const charge = memory.newCharge();
    charge(idle?.cursor.heldBytes ?? 0);
    const slot: Slot<Cursor> = {
      cursor: idle?.cursor,
      memory,
      charge,
      portionBytes: () => {
        const free = Math.min(freeBytesOf(connection, memory), freeBytesOf(this.#broker, this.#memory));
        return Math.max(pullLimits.portionBytesMin, Math.min(Math.floor(free / 16), pullLimits.portionBytesMax));
      },
      release: () => {
        for (const account of accounts) account.pulls -= 1;
        if (slot.cursor !== undefined) this.#keep(connection, key, slot.cursor);
        charge(0);
      },
    };
    return slot;
  }

  readonly #connect = ({ closed }: Peer): Connection<Cursor> => {
    const { connection: limits } = pullLimits;
    const memory = this.#memory.connect();
    const connection: Connection<Cursor> = { limits, memory, idle: new Set(), byKey: new Map(), pulls: 0, bytes: 0 };
    onAbort(closed, () => {
      for (const idle of connection.idle) this.#end(idle);
    });
    return connection;
  };

  #keep(connection: Connection<Cursor>, key: string, cursor: Cursor): void {
    const other = connection.byKey.get(key);
    if (other !== undefined) this.#end(other);
    const idle = { key, cursor, connection, sinceMs: this.#clock.monotonicMs(), bytes: 0 };
    connection.byKey.set(key, idle);
    connection.idle.add(idle);
    this.#broker.idle.add(idle);
    this.#sweeps ??= this.#clock.after(pullLimits.idleMs, this.#sweep);
    cursor.onRead = () => {
      this.#count(idle, cursor.heldBytes);
      this.#trim(connection);
    };
    cursor.onRead();
  }

  #count(idle: Idle<Cursor>, bytes: number): void {
    idle.connection.bytes += bytes - idle.bytes;
    this.#broker.bytes += bytes - idle.bytes;
    idle.bytes = bytes;
  }

  #trim(connection: Connection<Cursor>): void {
    for (const account of [connection, this.#broker]) {
      const { idle: all, limits } = account;
      const hasTooMany = (): boolean => all.size + account.pulls > limits.cursors;
      if (!hasTooMany() && account.bytes <= limits.bytes) continue;
      for (const idle of all) {
        if (hasTooMany() || idle.bytes > 0) this.#end(idle);
        if (!hasTooMany() && account.bytes <= limits.bytes) break;
      }
    }
  }

  readonly #sweep = (): void => {
    const { idle: all } = this.#broker;
    const beforeMs = this.#clock.monotonicMs() - pullLimits.idleMs;
    for (const idle of all) if (idle.sinceMs <= beforeMs) this.#end(idle);
    this.#sweeps = all.size === 0 ? undefined : this.#clock.after(pullLimits.idleMs, this.#sweep);
  };

  #end(idle: Idle<Cursor>): void {
    this.#remove(idle);
    idle.cursor.close();
  }

  #remove(idle: Idle<Cursor>): void {
    idle.cursor.onRead = () => {};
    this.#count(idle, 0);
    idle.connection.byKey.delete(idle.key);
    idle.connection.idle.delete(idle);
    this.#broker.idle.delete(idle);
  }
}

const freeBytesOf = <Cursor>({ limits, bytes }: Account<Cursor>, running: { readonly bytes: number }): number =>
  limits.bytes - bytes - running.bytes;

const tooManyPulls = (where: string, pulls: number): QuireError =>
  new QuireError("THROTTLED", `${pulls} pulls are in progress on this ${where}, which is the limit; try again later`, {
    details: { limit: pulls },
    retryAfterMs: 1_000,
  });
