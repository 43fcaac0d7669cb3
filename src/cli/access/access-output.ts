/** Users, tokens, rules and quotas as text. */
import { formatBytes } from "../../base/text/exact-units.ts";
import { formatCount } from "../../base/text/format.ts";
import type { AccessRule, Quota, UserDescription } from "../../client/index.ts";
import { table } from "../output/print.ts";

const NONE = "–";

/** A time in UTC, to the minute. */
export const formatTime = (ms: number): string => `${new Date(ms).toISOString().slice(0, 16).replace("T", " ")} UTC`;

export const formatValidity = (expiresMs: number | undefined): string =>
  `valid until ${expiresMs === undefined ? "it is deleted" : formatTime(expiresMs)}`;

export const formatRoles = (roles: readonly string[]): string => roles.join(", ") || NONE;

export const userSummary = ({ hasPassword, roles }: UserDescription): string =>
  `${hasPassword ? "a password" : "no password"}, ` +
  `and ${roles.length === 0 ? "no roles" : `the role${roles.length === 1 ? "" : "s"} ${formatRoles(roles)}`}`;

export const rulesTable = (rules: readonly AccessRule[]): string =>
  table(
    ["WHO", "EFFECT", "OPERATION", "RESOURCE", "NAME"],
    rules.map(({ principal, deny, operation, resource, name }) => [
      principal,
      deny ? "deny" : "allow",
      operation,
      resource,
      name,
    ]),
  );

export function quotasTable(quotas: readonly Quota[]): string {
  const limit = (value: number, format: (value: number) => string = formatCount): string =>
    value === 0 ? NONE : format(value);
  return table(
    ["USER", "CLIENT ID", "BYTES IN/S", "BYTES OUT/S", "RECORDS IN/S", "RECORDS OUT/S", "REQUESTS/S", "CONNECTIONS"],
    quotas.map((quota) => [
      quota.user || NONE,
      quota.clientId || NONE,
      ...[quota.bytesInPerSecond, quota.bytesOutPerSecond].map((bytes) => limit(bytes, formatBytes)),
      ...[quota.recordsInPerSecond, quota.recordsOutPerSecond, quota.requestsPerSecond, quota.connections].map(
        (count) => limit(count),
      ),
    ]),
  );
}
