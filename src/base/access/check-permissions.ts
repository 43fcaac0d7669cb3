import type { QuireError } from "../errors.ts";
import type { AccessRule, Permission, Permissions } from "./access.ts";

/** Decides by the rules that this broker has now. @throws QuireError PERMISSION_DENIED */
export function checkPermissions(permissions: Permissions, needed: readonly Permission[]): void {
  const refusal = permissions.refusal(needed);
  if (refusal !== undefined) throw refusal;
}

/**
 * Calls `withdrawn` once, when a change of the rules denies one of the permissions. Returns a function that ends the
 * watch.
 */
export function whenWithdrawn(
  permissions: Permissions,
  needed: readonly Permission[],
  withdrawn: (refusal: QuireError) => void,
): () => void {
  const unwatch = permissions.watch(() => {
    const refusal = permissions.refusal(needed);
    if (refusal === undefined) return;
    unwatch();
    withdrawn(refusal);
  });
  return unwatch;
}

const denying = new WeakMap<readonly AccessRule[], boolean>();

/** Whether a rule might refuse an implied permission. Most users have none, and their messages skip those checks. */
export function hasDenials(permissions: Pick<Permissions, "ruleLists"> | undefined): boolean {
  return permissions?.ruleLists.some(hasDenial) === true;
}

function hasDenial(rules: readonly AccessRule[]): boolean {
  return denying.getOrInsertComputed(rules, () => rules.some(({ deny, resource }) => deny && resource !== "mqtt"));
}
