import { DEVICE_PREFIX } from "../../base/access/access-names.js";
import type { AccessView } from "../../cluster/access-info.js";

/** A device has no stored user that could be deleted. A rule that denies it all operations on the cluster revokes its certificates instead. */
export const isLockedOut = (access: Pick<AccessView, "rulesOf">, user: string): boolean =>
  user.startsWith(DEVICE_PREFIX) &&
  access.rulesOf(`user:${user}`).some(({ deny, operation, resource }) => deny && operation === "all" && resource === "cluster");
