import type { AccessRule, Quota } from "../base/access.js";

/** The users, rules and quotas in this broker's copy of the cluster metadata. */
export interface AccessView {
  /** Rises with every change. */
  readonly version: number;
  /** Returns the roles of a stored user. Empty for any other name. */
  rolesOf(user: string): readonly string[];
  /** Returns the rules that have exactly this principal. The array stays the same object until these rules change. */
  rulesOf(principal: string): readonly AccessRule[];
  /** Returns the quota that has exactly this user and client id. */
  quota(of: Pick<Quota, "user" | "clientId">): Quota | undefined;
  readonly quotaCount: number;
  /** Calls `changed` after each change. The returned function ends the calls. */
  watch(changed: () => void): () => void;
}
