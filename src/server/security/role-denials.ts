import type { AccessRule } from "../../base/access/access.js";
import { JWT_PREFIX } from "../../base/access/access-names.js";
import type { IdentityView } from "../../core/cluster/access-info.js";

type Rules = Pick<IdentityView, "version" | "rules">;

const known = new WeakMap<Rules, { readonly version: number; readonly denials: readonly AccessRule[] }>();

/** Returns the rules that deny something to any role of JWTs. They all apply to a user whose roles are unknown. */
export function roleDenials(access: Rules): readonly AccessRule[] {
  const found = known.get(access);
  if (found?.version === access.version) return found.denials;
  const denials = [...access.rules()].filter(
    ({ deny, principal }) => deny && principal.startsWith(`role:${JWT_PREFIX}`),
  );
  known.set(access, { version: access.version, denials });
  return denials;
}
