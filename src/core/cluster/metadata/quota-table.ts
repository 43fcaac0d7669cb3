import type { Quota } from "../../../base/access/access.ts";
import { accessLimits } from "../../../base/limits.ts";
import { checkAccessLimit } from "./access-limit.ts";

/** The quotas, by user and client id. */
export class QuotaTable {
  readonly #byUser = new Map<string, Map<string, Quota>>();
  #count = 0;

  get count(): number {
    return this.#count;
  }

  get({ user, clientId }: Pick<Quota, "user" | "clientId">): Quota | undefined {
    return this.#byUser.get(user)?.get(clientId);
  }

  all(): Quota[] {
    return [...this.#byUser.values()].flatMap((quotas) => [...quotas.values()]);
  }

  /** Replaces a quota, or removes it if it has no limits. @throws QuireError QUOTA_EXCEEDED */
  set(quota: Quota): void {
    const { user, clientId, ...rates } = quota;
    const hasLimits = Object.values(rates).some((rate) => rate > 0);
    const quotas = this.#byUser.get(user) ?? new Map<string, Quota>();
    const count = this.#count + Number(hasLimits) - Number(quotas.has(clientId));
    checkAccessLimit("the cluster", "quotas", { count, limit: accessLimits.quotas });
    this.#count = count;
    if (hasLimits) quotas.set(clientId, quota);
    else quotas.delete(clientId);
    if (quotas.size === 0) this.#byUser.delete(user);
    else this.#byUser.set(user, quotas);
  }

  deleteAllOf(user: string): void {
    this.#count -= this.#byUser.get(user)?.size ?? 0;
    this.#byUser.delete(user);
  }
}
