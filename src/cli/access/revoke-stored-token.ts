import { QuireError, type Reason } from "../../base/errors.ts";
import { withConnection } from "../options/connection.ts";
import { chooseCluster } from "./choose-cluster.ts";
import type { Profile } from "./profile.ts";

const ALREADY_INVALID: readonly Reason[] = [
  "CREDENTIALS_REFUSED",
  "CREDENTIALS_EXPIRED",
  "TOKEN_NOT_FOUND",
  "USER_NOT_FOUND",
];

/**
 * Revokes the token of a profile at the profile's own brokers, regardless of flags and variables. Returns false if the
 * token was not valid any more.
 */
export async function revokeStoredToken(profile: Profile, timeout: string): Promise<boolean> {
  const { token = "", user } = profile.settings ?? {};
  // A token is `quire_`, its id, `_` and its secret part.
  const id = /^quire_([0-9a-f]{16})_/.exec(token)?.[1];
  if (id === undefined) return false;
  const cluster = chooseCluster({}, {}, profile);
  try {
    await withConnection({ cluster, profile }, timeout, (quire) =>
      quire.security.deleteToken(id, user === undefined ? {} : { user }),
    );
    return true;
  } catch (thrown) {
    if (thrown instanceof QuireError && ALREADY_INVALID.includes(thrown.reason)) return false;
    throw thrown;
  }
}
