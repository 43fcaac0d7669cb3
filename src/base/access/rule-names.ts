/**
 * The names of resources in access rules. A final `*` makes a name a prefix. Another `*` is refused, because it would
 * look like a pattern, and be none.
 */

import { limits } from "../limits.ts";
import { type AccessRule, isCoreResource, type Resource } from "./access.ts";
import { filterProblem, isShared, levelsProblem } from "./level-filters.ts";

const TOPIC = /^[A-Za-z0-9._-]*$/;
/** Kafka's group ids and transactional ids are any text. Control characters separate the fields of a rule's key. */
const TEXT = /^[^*\p{Cc}\p{Cs}]*$/u;

/** All rules together must fit into a snapshot of the cluster metadata. */
const FILTER_BYTES_MAX = 512;
/** A virtual host and a name of 255 bytes each, and the colon between them. */
const SCOPED_NAME_BYTES_MAX = 511;

/** Returns why a text cannot be the filter of a rule for the resource `mqtt`, or undefined. */
export function ruleFilterProblem(filter: string): string | undefined {
  const bytes = Buffer.byteLength(filter);
  if (bytes > FILTER_BYTES_MAX) return `has ${bytes} bytes; the limit is ${FILTER_BYTES_MAX}`;
  if (/[\p{Cc}\p{Cs}]/u.test(filter)) return "contains a control character";
  if (filter.endsWith("*")) return "ends with *, which is no wildcard in MQTT";
  if (isShared(filter))
    return "begins with $share; a shared subscription needs one rule for its filter and one for its group";
  // With `%u-%c`, the user `a` could choose a client id that gives it the names of the user `a-b`.
  if (/%[uc][^/]*%[uc]/.test(filter)) return "has two placeholders in one level";
  return filterProblem(filter) ?? levelsProblem(filter);
}

export function isRuleName(resource: Resource, name: string): boolean {
  if (resource === "cluster") return name === "";
  if (resource === "mqtt") return ruleFilterProblem(name) === undefined;
  const stem = name.endsWith("*") ? name.slice(0, -1) : name;
  // Without the colon after its virtual host, a name would match nothing, or other virtual hosts. A virtual host has no
  // colon.
  if ((resource === "exchange" || resource === "queue") && name !== "*" && !name.includes(":")) return false;
  if (resource === "vhost" && name.includes(":")) return false;
  const bytesMax = isCoreResource(resource) ? limits.topicNameLength : SCOPED_NAME_BYTES_MAX;
  return name !== "" && Buffer.byteLength(stem) <= bytesMax && (resource === "topic" ? TOPIC : TEXT).test(stem);
}

/** Whether `%u` or `%c` is only a part of a level, as in `dev-%u`. */
export const hasPartialPlaceholder = ({ resource, name }: Pick<AccessRule, "resource" | "name">): boolean =>
  resource === "mqtt" && /[^/]%[uc]|%[uc][^/]/.test(name);
