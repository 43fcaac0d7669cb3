import type { QuireError } from "../errors.js";
import type { Permission, Permissions } from "./access.js";

/** Decides by the rules that this broker has now. @throws QuireError PERMISSION_DENIED */
export function checkPermissions(permissions: Permissions, needed: readonly Permission[]): void {
  const refusal = permissions.refusal(needed);
  if (refusal !== undefined) throw refusal;
}

/** Calls `withdrawn` once, when a change of the rules denies one of the permissions. Returns a function that ends the watch. */
export function whenWithdrawn(permissions: Permissions, needed: readonly Permission[], withdrawn: (refusal: QuireError) => void): () => void {
  const unwatch = permissions.watch(() => {
    const refusal = permissions.refusal(needed);
    if (refusal === undefined) return;
    unwatch();
    withdrawn(refusal);
  });
  return unwatch;
}
