import { isJwtName, JWT_PREFIX } from "../../../base/access/access-names.ts";
import { isJsonObject } from "../../../base/is-json-object.ts";
import { accessLimits } from "../../../base/limits.ts";
import { credentialsRefused, type Login } from "./login.ts";

export interface ClaimNames {
  readonly userClaim: string;
  /** Empty: JWTs have no roles. */
  readonly rolesClaim: string;
  /** What a JWT without the claim says about the roles of its user. */
  readonly missingRoles: "unknown" | "none";
}

type Claims = Readonly<Record<string, unknown>>;

/** Returns the user and the roles of a verified JWT, with their prefix. @throws QuireError CREDENTIALS_REFUSED */
export function identityOf(claims: Claims, names: ClaimNames): Pick<Login, "user" | "roles" | "hasUnknownRoles"> {
  const { userClaim } = names;
  const name = claimAt(claims, userClaim);
  if (typeof name !== "string" || !isJwtName(JWT_PREFIX + name)) {
    throw credentialsRefused(
      `the claim ${userClaim} of the JWT is not a name of 1 to ${accessLimits.jwtNameBytes} bytes; check jwt.userClaim`,
    );
  }
  // Some providers let their users enter any address.
  if (userClaim === "email" && String(claims["email_verified"]) === "false")
    throw credentialsRefused("the provider has not verified the email of the JWT");
  return { user: JWT_PREFIX + name, ...rolesOf(claims, names) };
}

/**
 * A missing claim is ambiguous. Many providers leave it out for a user without roles, but also if the user has not
 * asked for its scope. Such a user may log in, because a refusal would lock out users without roles. It gets the
 * denials of all roles, and none of their permissions.
 */
function rolesOf(claims: Claims, { rolesClaim, missingRoles }: ClaimNames): Pick<Login, "roles" | "hasUnknownRoles"> {
  if (rolesClaim === "") return { roles: [] };
  if (isStoredElsewhere(claims, rolesClaim)) {
    const remedy =
      "let the provider send only the roles that are assigned to Quire, or choose another claim (jwt.rolesClaim)";
    throw credentialsRefused(
      `the provider has left the claim ${rolesClaim} out of the JWT, as it does for a user with too many roles; ` +
        `${remedy}`,
    );
  }
  const named = [claimAt(claims, rolesClaim) ?? (missingRoles === "none" ? [] : undefined)].flat();
  // No rule can name an invalid role, so leaving it out changes no decision. Leaving out a valid role could skip a rule
  // that denies.
  const roles = [...new Set(named.flatMap((role) => (typeof role === "string" ? [JWT_PREFIX + role] : [])))].filter(
    isJwtName,
  );
  if (roles.length > accessLimits.rolesPerJwt)
    throw credentialsRefused(`the JWT has ${roles.length} roles; the limit is ${accessLimits.rolesPerJwt}`);
  return named.every((role) => typeof role === "string") ? { roles } : { roles, hasUnknownRoles: true };
}

/**
 * Whether the JWT only refers to the claim (OpenID Connect Core 1.0, section 5.6.2). Microsoft Entra ID does that for a
 * user in more than 200 groups, or sends `hasgroups` where the JWT must fit into a URL.
 */
function isStoredElsewhere(claims: Claims, name: string): boolean {
  const references = claims["_claim_names"];
  if (isJsonObject(references) && Object.keys(references).some((each) => name === each || name.startsWith(`${each}.`)))
    return true;
  return name === "groups" && String(claims["hasgroups"]) === "true";
}

/**
 * A name with dots, such as Keycloak's `realm_access.roles`, is a path unless the JWT has a claim with exactly this
 * name.
 */
const claimAt = (claims: Claims, name: string): unknown =>
  Object.hasOwn(claims, name)
    ? claims[name]
    : name.split(".").reduce<unknown>((value, key) => (isJsonObject(value) ? value[key] : undefined), claims);
