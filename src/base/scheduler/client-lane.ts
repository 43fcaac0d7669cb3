import type { Account } from "./account.ts";
import type { AppendWindow, EndAppend } from "./append-window.ts";
import { type Lane, type LaneParts, ScheduledLane } from "./lane.ts";
import { Share } from "./share.ts";
import type { Admission, AdmissionSource } from "./work-window.ts";

/** The lane of a connection. */
export interface ClientLane extends Lane {
  readonly user: string;
  /**
   * Calls `start` when the window of appends has room. Use it through `AppendPlace`, behind the point where the batches
   * of a partition are merged, so that a longer wait makes larger entries.
   *
   * @param hasBegun whether the append could not wait. The client's next one then waits in its place
   */
  append(start: (end: EndAppend) => void, hasBegun: boolean): void;
  /** Returns undefined if the client may write more, or else a promise of that moment. Read no writes until then. */
  appendBacklog(): Promise<void> | undefined;
  /** Removes the connection from the accounts. Its waiting and later work still runs. */
  close(): void;
}

/** What the connections of a user share. */
export interface UserParts {
  readonly user: string;
  readonly appendWindow: AppendWindow;
  readonly appends: Share<Admission>;
  /** The shares of the connections that are no longer new. */
  readonly settled: Pick<LaneParts, "steps" | "admissions">;
  /** The steps that come before those of clients. */
  readonly urgent: Pick<Share<unknown>, "hasItems">;
  readonly closed: (lane: ConnectionLane) => void;
}

/** The number of partitions that may wait in a lane while its client writes on. */
const WAITING_APPENDS_MAX = 1_024;

/** A connection is new for this time, and then until none of its work waits. */
const NEW_MS = 5_000;

export class ConnectionLane extends ScheduledLane implements ClientLane {
  readonly connection: string;
  readonly #user: UserParts;
  /** Most connections of a fleet never append. */
  #appends: LaneAppends | undefined;
  /** Undefined once the connection has settled. */
  #openedMs: number | undefined;

  constructor(parts: LaneParts, user: UserParts, connection: string) {
    super(parts);
    this.#user = user;
    this.connection = connection;
    this.#openedMs = Math.floor(this.clock.monotonicMs());
  }

  get user(): string {
    return this.#user.user;
  }

  append(start: (end: EndAppend) => void, hasBegun: boolean): void {
    this.#appends ??= new LaneAppends(this.#user, this.account, this.clock);
    this.#appends.enter(start, hasBegun);
  }

  appendBacklog(): Promise<void> | undefined {
    return this.#appends?.backlog();
  }

  close(): void {
    this.#user.closed(this);
  }

  protected override beforeWait(): void {
    if (this.#openedMs === undefined || this.isBehind || this.clock.monotonicMs() - this.#openedMs < NEW_MS) return;
    this.#openedMs = undefined;
    this.steps.moveTo(this.#user.settled.steps);
    this.admissions.moveTo(this.#user.settled.admissions);
  }

  protected override get mayRunNow(): boolean {
    return this.steps.size === 0 && !this.#user.urgent.hasItems && this.turns.hasTime;
  }
}

class LaneAppends implements AdmissionSource {
  readonly admissions: Share<Admission>;
  held = 0;
  readonly #window: AppendWindow;
  readonly #account: Account;
  readonly #clock: LaneParts["clock"];
  /** The number of waiting appends that have begun. */
  #overdrawn = 0;
  /** The start of the wait that the account does not include yet. */
  #waitingSinceMs = 0;
  #backlog: { readonly promise: Promise<void>; readonly end: () => void } | undefined;

  constructor({ appendWindow, appends }: UserParts, account: Account, clock: LaneParts["clock"]) {
    this.admissions = new Share(appends);
    this.#window = appendWindow;
    this.#account = account;
    this.#clock = clock;
  }

  enter(start: (end: EndAppend) => void, hasBegun: boolean): void {
    this.#account.addWork(1);
    if (this.admissions.size === 0) this.#waitingSinceMs = this.#clock.monotonicMs();
    if (!hasBegun) return this.#window.enter(this, start);
    this.#overdrawn += 1;
    this.#window.enter(this, (end) => {
      this.#overdrawn -= 1;
      start(end);
    });
  }

  backlog(): Promise<void> | undefined {
    if (!this.#isBehind()) return undefined;
    if (this.#backlog === undefined) {
      const { promise, resolve: end } = Promise.withResolvers<void>();
      this.#backlog = { promise, end };
    }
    return this.#backlog.promise;
  }

  dequeued(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#account.addWait(nowMs - this.#waitingSinceMs);
    this.#waitingSinceMs = nowMs;
    if (this.#isBehind()) return;
    this.#backlog?.end();
    this.#backlog = undefined;
  }

  #isBehind(): boolean {
    return this.#overdrawn > 0 || this.admissions.size >= WAITING_APPENDS_MAX;
  }
}
