/** Decides which quotas apply to a client. */
import type { Quota } from "../../../base/access/access.ts";
import type { AccessView } from "../../../core/cluster/access-info.ts";

/** The limits of a quota, with their names in the protocol. */
export const LIMIT_NAMES = {
  bytesInPerSecond: "bytes_in_per_second",
  bytesOutPerSecond: "bytes_out_per_second",
  recordsInPerSecond: "records_in_per_second",
  recordsOutPerSecond: "records_out_per_second",
  requestsPerSecond: "requests_per_second",
  connections: "connections",
} as const satisfies Record<Exclude<keyof Quota, "user" | "clientId">, string>;
export type Limit = keyof typeof LIMIT_NAMES;
export type Rate = Exclude<Limit, "connections">;
export const LIMITS = Object.keys(LIMIT_NAMES) as Limit[];

export interface Client {
  /** Undefined for an anonymous caller. */
  readonly user: string | undefined;
  /** Empty if the client has named no id. */
  readonly clientId: string;
}

/** Returns the quotas that match a client, in the order of Kafka: the most specific one first. */
export function matchingQuotas(access: Pick<AccessView, "quota">, { user, clientId }: Client): Quota[] {
  const clientIds = clientId === "" || clientId === "*" ? ["*"] : [clientId, "*"];
  const ofUsers =
    user === undefined
      ? []
      : [user, "*"].flatMap((name) => [...clientIds, ""].map((id) => ({ user: name, clientId: id })));
  return [...ofUsers, ...clientIds.map((id) => ({ user: "", clientId: id }))].flatMap((of) => access.quota(of) ?? []);
}

/**
 * Returns the quotas that enforce a limit: the first of `matching` that sets it. If that quota is for each client id,
 * the quota for all clients of the user applies too. Otherwise, a client could multiply the limit of its user by
 * inventing ids.
 */
export function enforcingQuotas(matching: readonly Quota[], limit: Limit): Quota[] {
  const first = matching.find((quota) => quota[limit] > 0);
  if (first === undefined) return [];
  const ofUser =
    first.clientId === "*" ? matching.find((quota) => quota[limit] > 0 && quota.clientId === "") : undefined;
  return ofUser === undefined ? [first] : [first, ofUser];
}
