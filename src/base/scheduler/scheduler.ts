import type { Clock } from "../ports.ts";
import { Account, type Load } from "./account.ts";
import { AppendWindow } from "./append-window.ts";
import type { BackgroundKind } from "./background-kinds.ts";
import { type ClientLane, ConnectionLane, type UserParts } from "./client-lane.ts";
import { type Lane, type LaneParts, ScheduledLane } from "./lane.ts";
import { Share } from "./share.ts";
import { SLICE_MS, type Step, Turns } from "./turns.ts";
import { type Admission, type WindowSize, WorkWindow } from "./work-window.ts";

export type { ClientLane } from "./client-lane.ts";
export type { Lane } from "./lane.ts";

/** The shares of the event loop while all three kinds of work wait. */
const REPLICATION_WEIGHT = 32;
const CLIENTS_WEIGHT = 8;
const BACKGROUND_WEIGHT_MIN = 1;
/** With the highest debt, background work gets as much time as the clients that cause it. */
const BACKGROUND_WEIGHT_MAX = CLIENTS_WEIGHT;

/** A request crosses the event loop about six times, and waits for a slice of background work each time. */
const BACKGROUND_SLICE_MS_MIN = 1;

const CLIENTS_WINDOW: WindowSize = { costMax: 64, lightCostMax: 8, holdMsMax: 500 };
/** Background work leaves at least half of libuv's four threads to the syncs for which clients wait. */
const BACKGROUND_WINDOW: WindowSize = { costMax: 2, lightCostMax: 0, holdMsMax: 500 };
const REPLICATION_WINDOW: WindowSize = { costMax: 256, lightCostMax: 0, holdMsMax: 500 };

const OPEN = { isOpen: true };

/** The number of users without a connection whose totals are kept, so that short connections remain visible. */
const ABSENT_USERS_MAX = 1_000;

/** The user of clients without a login. */
export const ANONYMOUS = "";
/** The user of the work that brokers do for many clients together, such as relayed batches. */
export const BROKERS = "(brokers)";

type SchedulerClock = Pick<Clock, "monotonicMs" | "idleMs" | "after" | "soon">;
/** The shares and the account above several lanes. */
type Group = Pick<LaneParts, "window" | "steps" | "admissions" | "account">;

/**
 * The new connections of a user share one half of its time, and the settled ones the other. Thousands that connect
 * together would otherwise each take a turn before every step of the others.
 */
interface User extends UserParts {
  readonly account: Account;
  readonly newcomers: Group;
  connections: number;
}

export interface BackgroundLane extends Lane {
  /** Sets how far this work has fallen behind, from 0 to 1. At 1, further delay harms clients. */
  owe(debt: number): void;
  /** For work and waits that do not pass through `admit`, such as paced reads. */
  readonly account: Pick<Account, "addWork" | "addWait">;
}

export interface Loads {
  readonly users: Iterable<readonly [user: string, load: Load]>;
  readonly connections: Iterable<{ readonly user: string; readonly connection: string; readonly account: Load }>;
  readonly background: Iterable<readonly [kind: BackgroundKind, load: Load]>;
  readonly replication: Load;
  /** The sum of all users, also of those that have left. */
  readonly clients: Load;
}

class KindLane extends ScheduledLane implements BackgroundLane {
  readonly #changed: () => void;

  constructor(parts: LaneParts, changed: () => void) {
    super(parts);
    this.#changed = changed;
  }

  owe(debt: number): void {
    const share = Math.min(1, Math.max(0, debt));
    const weight = BACKGROUND_WEIGHT_MIN + share * (BACKGROUND_WEIGHT_MAX - BACKGROUND_WEIGHT_MIN);
    this.steps.weight = weight;
    this.admissions.weight = weight;
    this.#changed();
  }
}

/** Decides what a broker does next. README.md has the rules. */
export class Scheduler {
  /** For bursts of consensus work, such as the elections of thousands of partitions. */
  readonly replication: Lane;
  readonly #clock: SchedulerClock;
  readonly #turns: Turns;
  readonly #replication: Group;
  readonly #clients: Group;
  readonly #background: Group;
  readonly #appendWindow: AppendWindow;
  readonly #users = new Map<string, User>();
  /** The users without a connection, in the order in which they left. */
  readonly #absentUsers = new Set<string>();
  readonly #connections = new Set<ConnectionLane>();
  readonly #kinds = new Map<BackgroundKind, KindLane>();
  #shared: ClientLane | undefined;

  constructor(clock: SchedulerClock) {
    this.#clock = clock;
    this.#turns = new Turns(clock, () => this.#waitingSliceMs());
    this.#appendWindow = new AppendWindow(clock);
    this.#replication = this.#topGroup(REPLICATION_WEIGHT, REPLICATION_WINDOW);
    this.#clients = this.#topGroup(CLIENTS_WEIGHT, CLIENTS_WINDOW);
    this.#background = this.#topGroup(BACKGROUND_WEIGHT_MIN, BACKGROUND_WINDOW);
    this.replication = new ScheduledLane(this.#partsIn(this.#replication));
  }

  /** Creates the lane of a connection. Users share in turns, and then their connections. */
  client(user: string, connection: string): ClientLane {
    const group = this.#users.getOrInsertComputed(user, () => this.#newUser(user));
    group.connections += 1;
    this.#absentUsers.delete(user);
    const lane = new ConnectionLane(this.#partsIn(group.newcomers), group, connection);
    this.#connections.add(lane);
    return lane;
  }

  /** Returns the lane of a call. The calls of the broker itself have none, and share one. */
  of({ lane }: { readonly lane?: ClientLane | undefined }): ClientLane {
    if (lane !== undefined) return lane;
    this.#shared ??= this.client(BROKERS, "this broker");
    return this.#shared;
  }

  /** Returns the lane of a kind of background work. All callers share it. */
  background(kind: BackgroundKind): BackgroundLane {
    return this.#kinds.getOrInsertComputed(
      kind,
      () => new KindLane(this.#partsIn(this.#background), this.#debtChanged),
    );
  }

  /** Returns the totals since each user, connection or kind of work appeared. Users and connections are live lists. */
  loads(): Loads {
    return {
      users: { [Symbol.iterator]: () => this.#userLoads() },
      connections: this.#connections,
      background: Array.from(this.#kinds, ([kind, { account }]) => [kind, account]),
      replication: this.#replication.account,
      clients: this.#clients.account,
    };
  }

  #newUser(user: string): User {
    const { window, steps, admissions, account } = this.#partsIn(this.#clients);
    return {
      user,
      account,
      newcomers: { window, steps: new Share(steps, OPEN), admissions: new Share(admissions, OPEN), account },
      settled: { steps: new Share(steps), admissions: new Share(admissions) },
      appendWindow: this.#appendWindow,
      appends: new Share(this.#appendWindow.root, OPEN),
      urgent: this.#replication.steps,
      closed: this.#closed,
      connections: 0,
    };
  }

  *#userLoads(): Generator<readonly [string, Load]> {
    for (const [user, { account }] of this.#users) yield [user, account];
  }

  #waitingSliceMs(): number {
    if (this.#clients.steps.hasItems || this.#replication.steps.hasItems) return SLICE_MS;
    return Math.max(BACKGROUND_SLICE_MS_MIN, (SLICE_MS * this.#background.steps.weight) / BACKGROUND_WEIGHT_MAX);
  }

  #topGroup(weight: number, size: WindowSize): Group {
    const window = new WorkWindow(this.#clock, size);
    const steps = new Share<Step>(this.#turns.root);
    steps.weight = weight;
    return { window, steps, admissions: window.root, account: new Account() };
  }

  #partsIn({ window, steps, admissions, account }: Group): LaneParts {
    return {
      clock: this.#clock,
      turns: this.#turns,
      window,
      steps: new Share<Step>(steps),
      admissions: new Share<Admission>(admissions),
      account: new Account(account),
    };
  }

  readonly #closed = (lane: ConnectionLane): void => {
    const group = this.#users.get(lane.user);
    if (!this.#connections.delete(lane) || group === undefined) return;
    group.connections -= 1;
    if (group.connections === 0) this.#absentUsers.add(lane.user);
    for (const user of this.#absentUsers) {
      if (this.#absentUsers.size <= ABSENT_USERS_MAX) break;
      this.#absentUsers.delete(user);
      this.#users.delete(user);
    }
  };

  readonly #debtChanged = (): void => {
    let weight = BACKGROUND_WEIGHT_MIN;
    for (const { steps } of this.#kinds.values()) weight = Math.max(weight, steps.weight);
    this.#background.steps.weight = weight;
  };
}
