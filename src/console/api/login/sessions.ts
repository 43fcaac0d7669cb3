import type { Clock, Logger, Random, Timer } from "../../../base/ports.ts";
import { HttpError } from "../api-error.ts";
import type { SharedClient } from "../shared-client.ts";
import { Visitor } from "../visitor.ts";
import { digestOf } from "./credentials.ts";

const HOUR_MS = 3_600_000;
/** An open page sends requests while it is visible. */
const IDLE_MS_MAX = HOUR_MS;
const LIFETIME_MS_MAX = 12 * HOUR_MS;
/**
 * Above these numbers, a login ends the session that was unused for the longest time. One user therefore cannot
 * displace all others.
 */
const SESSIONS_MAX = 100;
const SESSIONS_PER_USER_MAX = 10;

export const sessionEnded = (): HttpError => new HttpError(401, "the session has ended; log in again");

interface Session {
  readonly visitor: Visitor;
  readonly address: string;
  readonly endMs: number;
  timer: Timer | undefined;
}

/** The sessions of one console. They exist only in its memory, as do their credentials. */
export class Sessions {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #logger: Logger;
  /** The keys are the digests of the ids. The session that was used last comes last. */
  readonly #sessions = new Map<string, Session>();

  constructor({ clock, random, logger }: { readonly clock: Clock; readonly random: Random; readonly logger: Logger }) {
    this.#clock = clock;
    this.#random = random;
    this.#logger = logger;
  }

  /** Returns the secret id of a new session, which owns `client`. */
  begin({ user, address }: { readonly user: string; readonly address: string }, client: SharedClient): string {
    const all = [...this.#sessions.values()].map(({ visitor }) => visitor);
    const own = all.filter((visitor) => visitor.user === user);
    const displaced = own.length >= SESSIONS_PER_USER_MAX ? own[0] : all.length >= SESSIONS_MAX ? all[0] : undefined;
    if (displaced !== undefined) void this.end(displaced, "too many sessions");
    // Two UUIDs have 244 random bits.
    const id = (this.#random.uuid() + this.#random.uuid()).replaceAll("-", "");
    const visitor = new Visitor({ key: digestOf(id), user }, client);
    this.#keep({ visitor, address, endMs: this.#clock.monotonicMs() + LIFETIME_MS_MAX, timer: undefined });
    this.#logger.info({ user, address }, "a user has logged in");
    return id;
  }

  /** Returns the visitor of a session, which counts as a use of the session. */
  find(id: string): Visitor | undefined {
    const session = this.#sessions.get(digestOf(id));
    if (session !== undefined) this.#keep(session);
    return session?.visitor;
  }

  /** Ends the session of a visitor, with its requests and its client. Does nothing if the visitor has no session. */
  async end(visitor: Visitor, cause: string): Promise<void> {
    const session = this.#sessions.get(visitor.key);
    if (session === undefined) return;
    this.#sessions.delete(visitor.key);
    session.timer?.cancel();
    this.#logger.info({ user: visitor.user, address: session.address, cause }, "a session has ended");
    await visitor.end(sessionEnded());
  }

  async close(): Promise<void> {
    await Promise.all([...this.#sessions.values()].map(({ visitor }) => this.end(visitor, "the console closes")));
  }

  #keep(session: Session): void {
    const { visitor, endMs } = session;
    this.#sessions.delete(visitor.key);
    this.#sessions.set(visitor.key, session);
    session.timer?.cancel();
    session.timer = this.#clock.after(
      Math.max(0, Math.min(IDLE_MS_MAX, endMs - this.#clock.monotonicMs())),
      () => void this.end(visitor, "time limit"),
    );
  }
}
