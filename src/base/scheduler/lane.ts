import type { Clock } from "../ports.ts";
import type { Account } from "./account.ts";
import type { Share } from "./share.ts";
import type { Step, StepSource, Turns } from "./turns.ts";
import type { Admission, AdmissionSource, WorkWindow } from "./work-window.ts";

/** One source of work: a connection, a kind of background work, or replication. */
export interface Lane {
  /** Runs a short step: at once if the broker has time, otherwise later. The steps of a lane keep their order. */
  run(step: () => void): void;
  /** Waits for the lane's turn. The code up to the caller's next `await` counts as a step. */
  turn(): Promise<void>;
  /**
   * For each iteration of a loop on a hot path. Returns undefined if the loop may go on at once, or else `turn()`.
   * Do at least one iteration after that turn.
   */
  pace(): Promise<void> | undefined;
  /** Visits the items in steps. The first ones are visited at once if the broker has time and no step waits. */
  each<Item>(items: Iterable<Item>, visit: (item: Item) => void): Promise<void>;
  /**
   * Calls `start` as a step when the window has room, and holds `cost` of the window until the result settles. The
   * admissions of a lane keep their order, but other steps may pass them. `start` must not await another admission.
   *
   * @param cost a multiple of 1/8: 1 for a small change of the metadata, or for a file operation in the background
   */
  admit<Result>(cost: number, start: () => Promise<Result>): Promise<Result>;
  /** Whether work of this lane waits. A listener then stops reading from the client. */
  readonly isBehind: boolean;
  /** Calls `run` once, when no work of this lane waits. This may be at once. */
  whenCaughtUp(run: () => void): void;
}

export interface LaneParts {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly turns: Turns;
  readonly window: WorkWindow;
  readonly steps: Share<Step>;
  readonly admissions: Share<Admission>;
  readonly account: Account;
}

/** Reading the clock costs as much as a cheap visit, so a step of `each` has several. */
const VISITS_PER_STEP = 8;

export class ScheduledLane implements Lane, StepSource, AdmissionSource {
  readonly steps: Share<Step>;
  readonly admissions: Share<Admission>;
  readonly account: Account;
  held = 0;
  protected readonly clock: Pick<Clock, "monotonicMs">;
  protected readonly turns: Turns;
  readonly #window: WorkWindow;
  /** The start of the wait that the account does not include yet. Undefined while nothing waits. */
  #waitingSinceMs: number | undefined;
  #whenCaughtUp: (() => void)[] | undefined;

  constructor({ clock, turns, window, steps, admissions, account }: LaneParts) {
    this.clock = clock;
    this.turns = turns;
    this.#window = window;
    this.steps = steps;
    this.admissions = admissions;
    this.account = account;
  }

  get isBehind(): boolean {
    return this.steps.size > 0 || this.admissions.size > 0;
  }

  run(step: () => void): void {
    if (this.mayRunNow) this.turns.runNow(this, step);
    else this.#enqueue(step, false);
  }

  turn(): Promise<void> {
    const promise = new Promise<void>((resolve) => this.#enqueue(resolve, true));
    // Serve only after the caller awaits the promise, so that its code is charged to this lane.
    void Promise.resolve().then(() => this.turns.serve());
    return promise;
  }

  pace(): Promise<void> | undefined {
    if (!this.mayRunNow) return this.turn();
    this.turns.pass(this);
    return undefined;
  }

  each<Item>(items: Iterable<Item>, visit: (item: Item) => void): Promise<void> {
    const iterator = items[Symbol.iterator]();
    return new Promise((resolve, reject) => {
      const step = (): void => {
        try {
          for (let count = 0; count < VISITS_PER_STEP; count++) {
            const next = iterator.next();
            if (next.done === true) return resolve();
            visit(next.value);
          }
          this.#enqueue(step, false);
        } catch (thrown) {
          reject(thrown);
        }
      };
      // The steps of other lanes must not run within the caller, which may be in the middle of a change.
      const isFree = this.mayRunNow && !this.turns.root.hasItems;
      this.#enqueue(step, false);
      if (isFree) this.turns.serve();
    });
  }

  admit<Result>(cost: number, start: () => Promise<Result>): Promise<Result> {
    this.beforeWait();
    this.account.addWork(Math.ceil(cost));
    return new Promise((resolve, reject) => {
      const fail = (thrown: unknown): void => {
        reject(thrown);
        this.#window.leave(admission);
      };
      const succeed = (result: Result): void => {
        resolve(result);
        this.#window.leave(admission);
      };
      const step = (): void => {
        try {
          start().then(succeed, fail);
        } catch (thrown) {
          fail(thrown);
        }
      };
      const admission: Admission = { source: this, cost, begin: () => this.run(step) };
      this.#window.enter(admission);
      if (this.isBehind) this.#waitingSinceMs ??= this.clock.monotonicMs();
    });
  }

  whenCaughtUp(run: () => void): void {
    if (!this.isBehind) return run();
    this.#whenCaughtUp ??= [];
    this.#whenCaughtUp.push(run);
  }

  dequeued(): void {
    const nowMs = this.clock.monotonicMs();
    this.account.addWait(nowMs - (this.#waitingSinceMs ?? nowMs));
    this.#waitingSinceMs = this.isBehind ? nowMs : undefined;
    if (this.isBehind || this.#whenCaughtUp === undefined) return;
    const waiting = this.#whenCaughtUp;
    this.#whenCaughtUp = undefined;
    for (const run of waiting) run();
  }

  protected get mayRunNow(): boolean {
    return !this.turns.root.hasItems && this.turns.hasTime;
  }

  /** Called before work enters a share of this lane. */
  protected beforeWait(): void {}

  #enqueue(run: () => void, resumes: boolean): void {
    this.beforeWait();
    this.#waitingSinceMs ??= this.clock.monotonicMs();
    this.turns.enqueue({ source: this, run, resumes });
  }
}
