import type { Permission } from "../../../base/access/access.ts";
import type { StateKind } from "../../state-kinds/state-kind.ts";
import type { Cluster, Section } from "./section.ts";

/** Returns the sections in the order of creation. Deletions have the reverse order. */
export const sectionsOf = (kinds: readonly StateKind[]): Section[] =>
  kinds
    .flatMap(({ definition }) => definition.file ?? [])
    .sort((a, b) => a.position - b.position)
    .flatMap(({ sections }) => sections);

/** The lists that need a permission on the cluster are all or nothing. */
export const isListable = (section: Section, cluster: Cluster): boolean =>
  section.toSeeAll.every((permission) => permission.resource !== "cluster" || cluster.may(permission));

/** Says which of the permissions the caller lacks. Undefined if it has all. */
export function lackOf(permissions: readonly Permission[], cluster: Cluster): string | undefined {
  const missing = permissions
    .filter((each) => !cluster.may(each))
    .map(({ operation, resource, name }) => `${operation} ${resource} ${name}`.trim());
  return missing.length === 0 ? undefined : `user ${cluster.caller.user} may not ${[...new Set(missing)].join(", ")}`;
}

/** Says which sections the caller sees only in part. Undefined if there are none. */
export function partialView(sections: readonly Section[], cluster: Cluster): string | undefined {
  const partial = sections.filter(({ toSeeAll }) => !toSeeAll.every(cluster.may));
  const permissions = partial.flatMap(({ toSeeAll }) => toSeeAll);
  const lack = lackOf(permissions, cluster);
  return lack && `${lack}, and therefore may not see all of ${partial.map(({ key }) => key).join(", ")}`;
}
