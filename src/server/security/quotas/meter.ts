import type { Quota } from "../../../base/access/access.ts";
import type { Clock } from "../../../base/ports.ts";
import type { AccessView } from "../../../core/cluster/access-info.ts";
import type { Account, Accounts } from "./accounts.ts";
import { type Client, enforcingQuotas, LIMITS, matchingQuotas, type Rate } from "./precedence.ts";
import type { RateBucket } from "./rate-bucket.ts";

/**
 * The amounts that a piece of work uses. With the amount 0, it waits for the debt of that rate, and its use is counted
 * when it is known.
 */
export type Usage = Readonly<Partial<Record<Rate, number>>>;

export interface AppliedQuota {
  readonly quota: Quota;
  readonly account: Account;
}

export interface AppliedRate extends AppliedQuota {
  readonly rate: Rate;
  readonly bucket: RateBucket;
}

export interface MeterParts {
  readonly access: Pick<AccessView, "quota" | "quotaCount">;
  readonly accounts: Accounts;
  readonly clock: Clock;
}

const NONE: readonly never[] = [];

/** The limits that apply to one client at present. It looks them up on first use, and again after a change. */
export class Meter {
  readonly client: Client;
  readonly #parts: MeterParts;
  #generation = -1;
  #rates: readonly AppliedRate[] = NONE;
  #connectionLimits: readonly AppliedQuota[] = NONE;

  constructor(client: Client, parts: MeterParts) {
    this.client = client;
    this.#parts = parts;
  }

  get rates(): readonly AppliedRate[] {
    if (this.#generation !== this.#parts.accounts.generation) this.#lookUp();
    return this.#rates;
  }

  get connectionLimits(): readonly AppliedQuota[] {
    if (this.#generation !== this.#parts.accounts.generation) this.#lookUp();
    return this.#connectionLimits;
  }

  /** Whether any rate is limited. If not, the caller need not measure its work. */
  get isLimited(): boolean {
    return this.rates.length > 0;
  }

  /** Returns the lowest limit of a rate, or Infinity. */
  perSecond(rate: Rate): number {
    let lowest = Number.POSITIVE_INFINITY;
    for (const applied of this.rates) if (applied.rate === rate) lowest = Math.min(lowest, applied.quota[rate]);
    return lowest;
  }

  /** Counts work without waiting. */
  charge(usage: Usage): void {
    const nowMs = this.#parts.clock.monotonicMs();
    for (const { rate, bucket } of this.rates) bucket.take(usage[rate] ?? 0, nowMs);
  }

  #lookUp(): void {
    const { access, accounts, clock } = this.#parts;
    this.#generation = accounts.generation;
    this.#rates = NONE;
    this.#connectionLimits = NONE;
    if (access.quotaCount === 0) return;
    const matching = matchingQuotas(access, this.client);
    for (const limit of LIMITS) {
      for (const quota of enforcingQuotas(matching, limit)) {
        const account = accounts.of(quota, this.client);
        if (limit === "connections") this.#connectionLimits = this.#connectionLimits.concat({ quota, account });
        else
          this.#rates = this.#rates.concat({
            quota,
            account,
            rate: limit,
            bucket: account.bucket(limit, quota, clock.monotonicMs()),
          });
      }
    }
  }
}
