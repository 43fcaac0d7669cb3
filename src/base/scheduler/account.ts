/** The totals of a user, a connection or a kind of background work. They only grow. */
export interface Load {
  /** The time that its steps have taken. */
  readonly busyMs: number;
  /** The sum of the costs that were admitted. */
  readonly work: number;
  /** The time in which its work has waited, for a turn or for room in a window. */
  readonly waitedMs: number;
}

/** Counts the load of a lane, and adds it to that of the lane's user. */
export class Account implements Load {
  busyMs = 0;
  work = 0;
  waitedMs = 0;
  readonly #parent: Account | undefined;

  constructor(parent?: Account) {
    this.#parent = parent;
  }

  addBusy(ms: number): void {
    this.busyMs += ms;
    this.#parent?.addBusy(ms);
  }

  addWork(cost: number): void {
    this.work += cost;
    this.#parent?.addWork(cost);
  }

  addWait(ms: number): void {
    this.waitedMs += ms;
    this.#parent?.addWait(ms);
  }
}
