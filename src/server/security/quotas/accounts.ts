import type { Quota } from "../../../base/access/access.ts";
import type { Clock } from "../../../base/ports.ts";
import type { AccessView } from "../../../core/cluster/access-info.ts";
import type { Client, Rate } from "./precedence.ts";
import { RateBucket } from "./rate-bucket.ts";

/**
 * The maximum number of client ids with an account of their own under quotas for each client id: on a broker, and of
 * one user.
 */
export const CLIENT_IDS_MAX = 10_000;
export const CLIENT_IDS_PER_USER_MAX = 1_000;
const SWEEP_MS = 10_000;

/** The use of a user, of a client id, or of a user's client id. */
export class Account {
  readonly buckets = new Map<Rate, { readonly bucket: RateBucket; readonly quota: Quota }>();
  /** The addresses of the open connections. */
  readonly connections = new Set<string>();
  /** With `shareQuotas`, the connections to the other brokers of the machine, by node id. */
  readonly elsewhere = new Map<number, { readonly connections: ReadonlySet<string>; readonly untilMs: number }>();
  waitingCalls = 0;
  /** The size of the records in the waiting calls. */
  waitingBytes = 0;
  /** Rises whenever a response uses the turn of the calls that were admitted with it. */
  pacedResponses = 0;
  /** The user, or an empty text, if the account counts towards the limits on client ids. */
  readonly countsFor: string | undefined;

  constructor(countsFor: string | undefined) {
    this.countsFor = countsFor;
  }

  bucket(rate: Rate, quota: Quota, nowMs: number): RateBucket {
    const bucket = this.buckets.get(rate)?.bucket ?? new RateBucket(quota[rate], nowMs);
    bucket.setRate(quota[rate], nowMs);
    this.buckets.set(rate, { bucket, quota });
    return bucket;
  }

  /** Whether a connection with this identity would be one too many. One that counts already never is. */
  wouldExceed(limit: number, identity: string): boolean {
    if (this.connections.has(identity)) return false;
    let count = this.connections.size;
    for (const { connections } of this.elsewhere.values()) {
      if (connections.has(identity)) return false;
      count += connections.size;
    }
    return count >= limit;
  }

  isUnused(nowMs: number): boolean {
    return (
      this.connections.size === 0 &&
      this.elsewhere.size === 0 &&
      this.waitingCalls === 0 &&
      [...this.buckets.values()].every(({ bucket }) => bucket.isFull(nowMs))
    );
  }
}

/**
 * The accounts of a broker. An account is forgotten when a new one would be equal to it, so forgetting never cancels a
 * debt.
 */
export class Accounts {
  /**
   * Rises when accounts or buckets may have been removed. Those that were looked up earlier must then be looked up
   * again.
   */
  generation = 0;
  /** Called after an account was added. */
  onOpen: (() => void) | undefined;
  readonly #clock: Clock;
  readonly #accounts = new Map<string, Account>();
  readonly #clientIdsByUser = new Map<string, number>();
  #clientIds = 0;
  #isSweepScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#accounts.size;
  }

  /**
   * Returns the account in which a quota counts a client. Beyond the limits on client ids, the further ids of a user
   * share one account.
   */
  of(quota: Quota, client: Client): Account {
    const user = quota.user === "" ? "" : (client.user ?? "");
    if (quota.clientId === "") return this.open(JSON.stringify([user]), undefined);
    const key = JSON.stringify([user, client.clientId]);
    if (quota.clientId !== "*" || this.#accounts.has(key)) return this.open(key, undefined);
    const isFull =
      this.#clientIds >= CLIENT_IDS_MAX ||
      (user !== "" && (this.#clientIdsByUser.get(user) ?? 0) >= CLIENT_IDS_PER_USER_MAX);
    return isFull ? this.open(JSON.stringify([user, null]), undefined) : this.open(key, user);
  }

  /** Applies changed quotas. The debt under a limit that was removed is cancelled. */
  update(access: Pick<AccessView, "quota">): void {
    this.generation += 1;
    const nowMs = this.#clock.monotonicMs();
    for (const account of this.#accounts.values()) {
      for (const [rate, { quota }] of account.buckets) {
        const current = access.quota(quota);
        if (current === undefined || current[rate] === 0) account.buckets.delete(rate);
        else account.bucket(rate, current, nowMs);
      }
    }
  }

  entries(): Iterable<[key: string, account: Account]> {
    return this.#accounts;
  }

  /** Returns the account with this key, which is the same on all brokers. */
  open(key: string, countsFor: string | undefined): Account {
    const known = this.#accounts.get(key);
    if (known !== undefined) return known;
    const account = new Account(countsFor);
    this.#accounts.set(key, account);
    this.#count(account, 1);
    this.#scheduleSweep();
    this.onOpen?.();
    return account;
  }

  #count({ countsFor }: Account, change: 1 | -1): void {
    if (countsFor === undefined) return;
    this.#clientIds += change;
    const count = (this.#clientIdsByUser.get(countsFor) ?? 0) + change;
    if (count === 0) this.#clientIdsByUser.delete(countsFor);
    else this.#clientIdsByUser.set(countsFor, count);
  }

  #scheduleSweep(): void {
    if (this.#isSweepScheduled || this.#accounts.size === 0) return;
    this.#isSweepScheduled = true;
    this.#clock.after(SWEEP_MS, () => {
      this.#isSweepScheduled = false;
      this.#sweep();
      this.#scheduleSweep();
    });
  }

  #sweep(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [key, account] of this.#accounts) {
      if (!account.isUnused(nowMs)) continue;
      this.#accounts.delete(key);
      this.#count(account, -1);
      this.generation += 1;
    }
  }
}
