/**
 * Logins with a certificate from the authority of a fleet. The prefix of their names keeps them apart from stored users
 * and administrators.
 */

import { DEVICE_PREFIX } from "../../../base/access/access-names.ts";
import { hasConditions } from "../../../base/access/principals.ts";
import type { QuireError } from "../../../base/errors.ts";
import type { AccessView } from "../../../core/cluster/access-info.ts";
import { type CertificateCredentials, credentialsExpired, credentialsRefused, type Login } from "./login.ts";
import type { Identities } from "./stored-logins.ts";

/**
 * A device has no stored user that could be deleted. A rule that denies it all operations on the cluster revokes its
 * certificates instead.
 */
export const isLockedOut = (access: Pick<AccessView, "rulesOf">, user: string): boolean =>
  user.startsWith(DEVICE_PREFIX) &&
  access
    .rulesOf(`user:${user}`)
    .some(
      ({ principal, deny, operation, resource }) =>
        deny && operation === "all" && resource === "cluster" && !hasConditions(principal),
    );

export class DeviceLogin implements Login {
  readonly credential = "certificate";
  /** A connection has only one certificate. */
  readonly key = "certificate of a device";
  readonly user: string;
  readonly roles: readonly string[];
  readonly #identities: Identities;
  readonly #expiresMs: number;
  /** The version of the rules in which the device was last found not to be locked out. */
  #admittedVersion = -1;

  constructor(identities: Identities, { user, expiresMs }: CertificateCredentials, role: string) {
    this.user = user;
    this.roles = [role];
    this.#identities = identities;
    this.#expiresMs = expiresMs;
  }

  refusal(): QuireError | undefined {
    const { access, nowMs } = this.#identities;
    if (nowMs() >= this.#expiresMs)
      return credentialsExpired(`the certificate of ${this.user}`, this.#expiresMs, "renew it, and connect again");
    if (access.version !== this.#admittedVersion && isLockedOut(access, this.user)) {
      return credentialsRefused(
        `${this.user} is locked out by a rule that denies it all operations on the cluster; ` +
          '"quire rule remove" admits it again',
      );
    }
    this.#admittedVersion = access.version;
    return undefined;
  }
}
