import { type Acl, PatternType } from "../../../model/acl.ts";

/** In a filter, this number matches every resource type, pattern type, operation or permission type. */
const ANY = 1;

/** Null matches every text. */
export interface AclFilter {
  readonly resourceTypeFilter: number;
  readonly resourceNameFilter: string | null;
  readonly patternTypeFilter: number;
  readonly principalFilter: string | null;
  readonly hostFilter: string | null;
  readonly operation: number;
  readonly permissionType: number;
}

export function matches(filter: AclFilter, acl: Acl): boolean {
  const fits = (wanted: number, value: number): boolean => wanted === ANY || wanted === value;
  return (
    fits(filter.resourceTypeFilter, acl.resourceType) &&
    fits(filter.operation, acl.operation) &&
    fits(filter.permissionType, acl.permissionType) &&
    (filter.principalFilter ?? acl.principal) === acl.principal &&
    (filter.hostFilter ?? acl.host) === acl.host &&
    (filter.patternTypeFilter === PatternType.match
      ? appliesTo(acl, filter.resourceNameFilter)
      : fits(filter.patternTypeFilter, acl.patternType) &&
        (filter.resourceNameFilter ?? acl.resourceName) === acl.resourceName)
  );
}

function appliesTo({ patternType, resourceName }: Acl, name: string | null): boolean {
  if (name === null) return true;
  return patternType === PatternType.prefixed
    ? name.startsWith(resourceName)
    : resourceName === name || resourceName === "*";
}
