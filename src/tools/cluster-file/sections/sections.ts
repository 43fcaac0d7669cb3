import type { Permission } from "../../../base/access/access.js";
import { amqpQueues, bindings, exchanges, policies, virtualHosts } from "../../../protocols/amqp/tools/cluster-file/amqp-section.js";
import { mqttMappings } from "../../../protocols/mqtt/tools/mappings-section.js";
import { quotas, rules, users } from "./access.js";
import { queueGroups } from "./queue-groups.js";
import { schedules } from "./schedules.js";
import type { Cluster, Section } from "./section.js";
import { shareGroups } from "./share-groups.js";
import { topics } from "./topics.js";

/** In the order of creation. Deletions have the reverse order. */
export const DATA_SECTIONS: readonly Section[] = [
  topics,
  shareGroups,
  queueGroups,
  virtualHosts,
  policies,
  exchanges,
  amqpQueues,
  bindings,
  schedules,
  mqttMappings,
];

export const SECTIONS: readonly Section[] = [...DATA_SECTIONS, users, rules, quotas];

/** The lists that need a permission on the cluster are all or nothing. */
export const isListable = (section: Section, cluster: Cluster): boolean =>
  cluster.featureLevel >= section.featureLevel && section.toSeeAll.every((permission) => permission.resource !== "cluster" || cluster.may(permission));

/** Says which of the permissions the caller lacks. Undefined if it has all. */
export function lackOf(permissions: readonly Permission[], cluster: Cluster): string | undefined {
  const missing = permissions.filter((each) => !cluster.may(each)).map(({ operation, resource, name }) => `${operation} ${resource} ${name}`.trim());
  return missing.length === 0 ? undefined : `user ${cluster.caller.user} may not ${[...new Set(missing)].join(", ")}`;
}

/** Says which sections the caller sees only in part. Undefined if there are none. */
export function partialView(sections: readonly Section[], cluster: Cluster): string | undefined {
  const partial = sections.filter(({ toSeeAll, featureLevel }) => cluster.featureLevel >= featureLevel && !toSeeAll.every(cluster.may));
  const permissions = partial.flatMap(({ toSeeAll }) => toSeeAll);
  const lack = lackOf(permissions, cluster);
  return lack && `${lack}, and therefore may not see all of ${partial.map(({ key }) => key).join(", ")}`;
}
