/** Checks of the fields of SecurityService. An error never repeats a field that may hold a secret by mistake. */

import {
  type AccessRule,
  CORE_RESOURCES,
  KAFKA_OPERATIONS,
  OPERATIONS,
  type Quota,
  RESOURCES,
} from "../../base/access/access.ts";
import {
  isAnyName,
  isAnyRole,
  isClientId,
  isPlainName,
  isStoredName,
  JWT_PREFIX,
  PLAIN_NAMES,
  STORED_NAMES,
} from "../../base/access/access-names.ts";
import { isHost } from "../../base/access/networks.ts";
import { hasConditions, parsePrincipal } from "../../base/access/principals.ts";
import { isRuleName, ruleFilterProblem } from "../../base/access/rule-names.ts";
import { accessLimits } from "../../base/limits.ts";
import { isTokenId } from "../../server/security/logins/api-token.ts";
import type { ChangeRulesRequest, SetQuotaRequest } from "../../wire/generated/messages.ts";
import { count, integer, oneOf, refuseField, required } from "../validate.ts";

const OTHER_NAMES =
  `or ${JWT_PREFIX} and the exact name in a JWT, ` +
  "or is device:FLEET:NAME for a device and device:FLEET for its role";

const shown = (text: string): string => `is ${JSON.stringify(text.slice(0, 150))}`;

/** Checks the name of a stored user. @throws QuireError INVALID_NAME */
export function storedName(name: string, field: string): string {
  if (name.startsWith(JWT_PREFIX))
    refuseField(field, shown(name), "the OpenID Connect provider manages such users and roles", "INVALID_NAME");
  return isStoredName(name) ? name : refuseField(field, shown(name), `use ${STORED_NAMES}`, "INVALID_NAME");
}

function roleName(name: string, field: string): string {
  if (isPlainName(name) || name.startsWith(JWT_PREFIX)) return storedName(name, field);
  return refuseField(field, shown(name), `use ${PLAIN_NAMES}`, "INVALID_NAME");
}

export function rolesField(names: readonly string[], field: string): string[] {
  count(names, field, 0, accessLimits.rolesPerUser);
  return [...new Set(names.map((name, at) => roleName(name, `${field}[${at}]`)))].sort();
}

export function passwordField(password: string, field: string): string {
  const { passwordLengthMin, passwordBytes } = accessLimits;
  if (Buffer.byteLength(password) > passwordBytes)
    refuseField(field, "is too long", `use at most ${passwordBytes} bytes`);
  if ([...password].length < passwordLengthMin)
    refuseField(field, "is too short", `use at least ${passwordLengthMin} characters`);
  // RFC 7617 forbids them. The usual cause is the end of a line in a file.
  if (/\p{Cc}/u.test(password)) refuseField(field, "has a control character, such as a line break", "remove it");
  return password;
}

export function descriptionField(description: string, field: string): string {
  const { tokenDescriptionLength } = accessLimits;
  if (description.length > tokenDescriptionLength)
    refuseField(field, `has ${description.length} characters`, `use at most ${tokenDescriptionLength}`);
  if (/\p{Cc}/u.test(description)) refuseField(field, "has a control character, such as a line break", "remove it");
  return description;
}

export const tokenIdField = (id: string, field: string): string =>
  isTokenId(id)
    ? id
    : refuseField(field, "is not the id of a token", 'use the 16 hexadecimal digits that "quire token list" shows');

export function principalField(principal: string, field: string): string {
  if (!hasConditions(principal)) return holderField(principal, field);
  const { holder, host, subject } = parsePrincipal(principal);
  if (Buffer.byteLength(principal) > accessLimits.principalBytes || /\p{Cc}/u.test(principal))
    refuseField(field, shown(principal), `use at most ${accessLimits.principalBytes} bytes without control characters`);
  if (principal.startsWith("host:") && (host === undefined || !isHost(host)))
    refuseField(field, shown(principal), "name an IP address or a network, as in host:192.0.2.0/24/user:NAME");
  if (subject !== undefined && !(holder.startsWith("user:") && isStoredName(holder.slice("user:".length))))
    refuseField(
      field,
      shown(principal),
      "name a subject whose one common name is a user, as in subject:CN=NAME,O=Shop",
    );
  holderField(holder, field);
  return principal;
}

function holderField(principal: string, field: string): string {
  // Such a rule would apply to nobody, and a device that it should lock out would stay connected.
  if (/^(user:device:[^:]*$|role:device:.*:)/.test(principal))
    refuseField(field, shown(principal), "use user:device:FLEET:NAME or role:device:FLEET");
  const isRole = principal.startsWith("role:");
  const name = principal.slice("user:".length);
  const isValid = isRole ? isAnyRole(name) : principal.startsWith("user:") && (name === "*" || isAnyName(name));
  const names = isRole ? PLAIN_NAMES : STORED_NAMES;
  return isValid
    ? principal
    : refuseField(field, shown(principal), `use user:NAME, role:NAME or user:*; a name has ${names}, ${OTHER_NAMES}`);
}

export function rulesField(messages: ChangeRulesRequest["add"], field: string): AccessRule[] {
  count(messages, field, 0, accessLimits.rulesPerRequest);
  return messages.map((message, at) => ruleField(message, `${field}[${at}]`));
}

export function ruleField(message: ChangeRulesRequest["add"][number], path: string): AccessRule {
  const principal = principalField(message.principal, `${path}.principal`);
  const operation = oneOf([...OPERATIONS, "all" as const], message.operation, `${path}.operation`);
  const resource = oneOf(RESOURCES, message.resource, `${path}.resource`);
  if (resource === "queue" && message.name !== "*" && !message.name.includes(":")) {
    refuseField(
      `${path}.resource`,
      shown(resource),
      "that means an AMQP queue, whose name has the form VHOST:NAME; for a queue group, use group",
    );
  }
  if (operation === "impersonate") oneOf(["vhost"], resource, `${path}.resource`);
  const resources = KAFKA_OPERATIONS[operation];
  if (resources !== undefined) oneOf(resources, resource, `${path}.resource`);
  if (hasConditions(principal)) oneOf(CORE_RESOURCES, resource, `${path}.resource`);
  if (resource === "mqtt") oneOf(["read", "write", "all"], operation, `${path}.operation`);
  return {
    principal,
    deny: message.deny,
    operation,
    resource,
    name: resourceName(resource, message.name, `${path}.name`),
  };
}

function resourceName(resource: AccessRule["resource"], name: string, field: string): string {
  if (isRuleName(resource, name)) return name;
  if (resource === "cluster") return refuseField(field, shown(name), "leave it empty, because the cluster has no name");
  if (resource === "mqtt")
    return refuseField(field, shown(name), `it ${ruleFilterProblem(name)}; use a filter such as sensors/%u/#`);
  if (resource === "vhost" && name.includes(":"))
    return refuseField(field, shown(name), "write a colon in the name of a virtual host as %3A");
  if (resource === "exchange" || resource === "queue")
    return refuseField(field, shown(name), "use VHOST:NAME such as /:orders, with a final * for a prefix, or * alone");
  return refuseField(
    field,
    shown(name),
    `use the name of a ${resource}, the beginning of names followed by *, or * alone for all names`,
  );
}

export function quotaField(message: SetQuotaRequest["quota"], field: string): Quota {
  const quota = required(message, field);
  const { user, clientId } = quota;
  if (user === "" && clientId === "")
    refuseField(field, "has neither a user nor a client id", "set at least one; * stands for each");
  if (user !== "" && user !== "*" && !isAnyName(user))
    refuseField(`${field}.user`, shown(user), `use *, or ${STORED_NAMES}, ${OTHER_NAMES}`, "INVALID_NAME");
  if (!isClientId(clientId)) {
    refuseField(
      `${field}.client_id`,
      shown(clientId),
      `use at most ${accessLimits.clientIdLength} printable ASCII characters`,
    );
  }
  const limit = (value: number, name: string): number => integer(value, `${field}.${name}`, 0, Number.MAX_SAFE_INTEGER);
  return {
    user,
    clientId,
    bytesInPerSecond: limit(quota.bytesInPerSecond, "bytes_in_per_second"),
    bytesOutPerSecond: limit(quota.bytesOutPerSecond, "bytes_out_per_second"),
    recordsInPerSecond: limit(quota.recordsInPerSecond, "records_in_per_second"),
    recordsOutPerSecond: limit(quota.recordsOutPerSecond, "records_out_per_second"),
    requestsPerSecond: limit(quota.requestsPerSecond, "requests_per_second"),
    connections: limit(quota.connections, "connections"),
  };
}

/** Turns an empty text into null, which removes its note. @throws QuireError INVALID_FIELD */
export function notesField(notes: Readonly<Record<string, string>>, field: string): Record<string, string | null> {
  const bytes = Buffer.byteLength(JSON.stringify(notes));
  if (bytes > accessLimits.notesBytes)
    refuseField(field, `has ${bytes} bytes`, `use at most ${accessLimits.notesBytes}`);
  return Object.fromEntries(Object.entries(notes).map(([key, text]) => [key, text || null]));
}
