import { isJwtName, JWT_PREFIX } from "../../base/access-names.js";
import { accessLimits } from "../../base/limits.js";
import { isObject } from "./fetch-provider-keys.js";
import { credentialsRefused } from "./login.js";

export interface ClaimNames {
  readonly userClaim: string;
  /** Empty: JWTs have no roles. */
  readonly rolesClaim: string;
}

type Claims = Readonly<Record<string, unknown>>;

/** Returns the user and the roles of a verified JWT, with their prefix. @throws QuireError CREDENTIALS_REFUSED */
export function identityOf(claims: Claims, { userClaim, rolesClaim }: ClaimNames): { user: string; roles: string[] } {
  const name = claimAt(claims, userClaim);
  if (typeof name !== "string" || !isJwtName(JWT_PREFIX + name)) {
    throw credentialsRefused(`the claim ${userClaim} of the JWT is not a name of 1 to ${accessLimits.jwtNameBytes} bytes; check jwt.userClaim`);
  }
  // Some providers let their users enter any address.
  if (userClaim === "email" && String(claims["email_verified"]) === "false") throw credentialsRefused("the provider has not verified the email of the JWT");
  const named = rolesClaim === "" ? [] : [claimAt(claims, rolesClaim)].flat();
  // No rule can name an invalid role, so leaving it out changes no decision. Leaving out a valid role could skip a rule that denies.
  const roles = [...new Set(named.flatMap((role) => (typeof role === "string" ? [JWT_PREFIX + role] : [])))].filter(isJwtName);
  if (roles.length > accessLimits.rolesPerJwt) throw credentialsRefused(`the JWT has ${roles.length} roles; the limit is ${accessLimits.rolesPerJwt}`);
  return { user: JWT_PREFIX + name, roles };
}

/** A name with dots, such as Keycloak's `realm_access.roles`, is a path unless the JWT has a claim with exactly this name. */
const claimAt = (claims: Claims, name: string): unknown =>
  Object.hasOwn(claims, name) ? claims[name] : name.split(".").reduce<unknown>((value, key) => (isObject(value) ? value[key] : undefined), claims);
