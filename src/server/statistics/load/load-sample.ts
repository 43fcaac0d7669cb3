import { isConnectionId } from "../../../base/connections/connection-id.ts";
import type { LoadRates } from "../../../base/load/busiest.ts";
import type { LoadSource } from "../../../base/load/load-source.ts";
import type { Load } from "../../../base/scheduler/account.ts";
import type { Loads } from "../../../base/scheduler/scheduler.ts";

/** One account of the scheduler. */
export interface NamedAccount extends Pick<LoadSource, "kind" | "name"> {
  /** The user of a connection. */
  readonly user: string;
  readonly account: Load;
}

const NO_LOAD: Load = { busyMs: 0, work: 0, waitedMs: 0 };

/** Operators see the bursts of consensus work as one more kind of background work. */
export function* backgroundAccounts({ background, replication }: Loads): Generator<NamedAccount> {
  yield { kind: "background", name: "replication", user: "", account: replication };
  for (const [name, account] of background) yield { kind: "background", name, user: "", account };
}

/** Leaves out the lanes that nobody can close, such as those of forwarded calls. They count for their users. */
export function* clientAccounts({ users, connections }: Loads): Generator<NamedAccount> {
  for (const [name, account] of users) yield { kind: "user", name, user: name, account };
  for (const { connection: name, user, account } of connections)
    if (isConnectionId(name)) yield { kind: "connection", name, user, account };
}

/** The totals of the scheduler's accounts at one time. */
export class LoadSample {
  readonly atMs: number;
  readonly #totals = new WeakMap<Load, Load>();

  constructor(atMs: number) {
    this.atMs = atMs;
  }

  record(account: Load): void {
    const { busyMs, work, waitedMs } = account;
    if (busyMs + work + waitedMs > 0) this.#totals.set(account, { busyMs, work, waitedMs });
  }

  /** Returns the rates since this sample, or undefined if the account has not changed. A new account began at 0. */
  ratesOf(account: Load, nowMs: number): LoadRates | undefined {
    const { busyMs, work, waitedMs } = this.#totals.get(account) ?? NO_LOAD;
    if (account.busyMs === busyMs && account.work === work && account.waitedMs === waitedMs) return undefined;
    const ms = Math.max(1, nowMs - this.atMs);
    return {
      busy: (account.busyMs - busyMs) / ms,
      operations: (1_000 * (account.work - work)) / ms,
      waiting: (account.waitedMs - waitedMs) / ms,
    };
  }
}
