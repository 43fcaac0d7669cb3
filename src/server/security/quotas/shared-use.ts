import type { Quota } from "../../../base/access/access.ts";
import type { Clock } from "../../../base/ports.ts";
import type { AccessView } from "../../../core/cluster/access-info.ts";
import type { Account, Accounts } from "./accounts.ts";
import type { Rate } from "./precedence.ts";

const REPORT_MS = 100;
/** Unchanged connections are reported again after this time, for a broker that has just started. */
const REPEAT_MS = 2_000;
/** The connections of a broker that has died count no longer than this. */
const CONNECTIONS_VALID_MS = 3 * REPEAT_MS;

interface AccountUse {
  readonly key: string;
  readonly countsFor: string | undefined;
  /** The amounts since the last report. One is negative if more was given back than taken. */
  readonly amounts: readonly (Pick<Quota, "user" | "clientId"> & { readonly rate: Rate; readonly amount: number })[];
  /** The identities of all open connections. Missing if they need no report. */
  readonly connections: readonly string[] | undefined;
}

export interface UseReport {
  readonly nodeId: number;
  readonly accounts: readonly AccountUse[];
}

/** Carries reports between the brokers of a machine. A broker does not receive its own. */
export interface QuotaExchange {
  send(report: UseReport): void;
  /** Replaces the former listener. */
  receive(listener: (report: UseReport) => void): void;
}

export interface Sharing {
  readonly nodeId: number;
  readonly exchange: QuotaExchange;
}

interface SharedUseParts extends Sharing {
  readonly access: Pick<AccessView, "quota">;
  readonly accounts: Accounts;
  readonly clock: Clock;
}

/**
 * Makes quotas count once for a machine. Each of its brokers regularly reports what clients have used, and subtracts
 * the reports of the others from its own quotas. A client can thus use its whole quota on one broker, and gains nothing
 * by connecting to several. If it exceeds the quota between two reports, each broker delays it until the excess is paid
 * back. No call waits for another broker.
 */
export class SharedUse {
  readonly #parts: SharedUseParts;
  readonly #reported = new WeakMap<Account, { readonly connections: number; readonly atMs: number }>();
  #isScheduled = false;

  constructor(parts: SharedUseParts) {
    this.#parts = parts;
    parts.accounts.onOpen = () => this.#schedule();
    parts.exchange.receive((report) => this.#charge(report));
  }

  /** The timer runs only while there are accounts. */
  #schedule(): void {
    if (this.#isScheduled || this.#parts.accounts.size === 0) return;
    this.#isScheduled = true;
    this.#parts.clock.after(REPORT_MS, () => {
      this.#isScheduled = false;
      this.#report();
      this.#schedule();
    });
  }

  #report(): void {
    const { nodeId, accounts, exchange, clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    const uses: AccountUse[] = [];
    for (const [key, account] of accounts.entries()) {
      for (const [other, { untilMs }] of account.elsewhere) if (untilMs <= nowMs) account.elsewhere.delete(other);
      const amounts = unreportedAmounts(account);
      const connections = this.#dueConnections(account, nowMs);
      if (amounts.length > 0 || connections !== undefined)
        uses.push({ key, countsFor: account.countsFor, amounts, connections });
    }
    if (uses.length > 0) exchange.send({ nodeId, accounts: uses });
  }

  #dueConnections(account: Account, nowMs: number): string[] | undefined {
    const { size } = account.connections;
    const last = this.#reported.get(account);
    const hasChanged = size !== (last?.connections ?? 0);
    const needsRepeat = size > 0 && last !== undefined && nowMs - last.atMs >= REPEAT_MS;
    if (!hasChanged && !needsRepeat) return undefined;
    this.#reported.set(account, { connections: size, atMs: nowMs });
    return [...account.connections];
  }

  #charge({ nodeId, accounts: uses }: UseReport): void {
    const { access, accounts, clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    for (const { key, countsFor, amounts, connections } of uses) {
      const account = accounts.open(key, countsFor);
      for (const { rate, amount, ...subject } of amounts) {
        const quota = access.quota(subject);
        if (quota !== undefined && quota[rate] > 0) account.bucket(rate, quota, nowMs).takeElsewhere(amount, nowMs);
      }
      if (connections !== undefined)
        account.elsewhere.set(nodeId, { connections: new Set(connections), untilMs: nowMs + CONNECTIONS_VALID_MS });
    }
  }
}

function unreportedAmounts({ buckets }: Account): AccountUse["amounts"] {
  const amounts: AccountUse["amounts"][number][] = [];
  for (const [rate, { bucket, quota }] of buckets) {
    const amount = bucket.report();
    if (amount !== 0) amounts.push({ user: quota.user, clientId: quota.clientId, rate, amount });
  }
  return amounts;
}
