/** Reads the answer of a provider's token endpoint. */
import { spellingsOf } from "../../../base/access/jwt-rules.ts";
import { type ProviderDocument, parseDocument } from "../../../base/access/provider-requests.ts";
import type { OpenIdSettings } from "../../console-security.ts";

export interface Tokens {
  /** The token whose audience the brokers accept. */
  readonly jwt: string;
  /** Empty if the provider has sent none. */
  readonly refreshToken: string;
}

/** Reads the claims of a JWT without verifying it. Any other text has none. */
export const claimsOf = (jwt: string): ProviderDocument =>
  parseDocument(Buffer.from(jwt.split(".")[1] ?? "", "base64url")) ?? {};

const textOf = (value: unknown): string => (typeof value === "string" ? value : "");

/**
 * Returns the copy of an answer that oauth4webapi checks. The library requires fields that the console does not use,
 * and that some providers leave out, so they get defaults. It needs no signature: TLS vouches for the ID token
 * (OpenID Connect Core 1.0, section 3.1.3.7), and the brokers verify the original JWT.
 */
export function withDefaults({ id_token: idToken }: ProviderDocument, { issuer, clientId }: OpenIdSettings): Response {
  const header = textOf(idToken).split(".")[0];
  const given = claimsOf(textOf(idToken));
  const claims = {
    iat: 0,
    azp: clientId,
    ...given,
    ...(spellingsOf(issuer).includes(textOf(given["iss"])) && { iss: issuer }),
  };
  const unsigned = `${header}.${Buffer.from(JSON.stringify(claims)).toString("base64url")}.`;
  return Response.json({ token_type: "bearer", access_token: "unused", ...(header && { id_token: unsigned }) });
}

/** The brokers would refuse a wrong token too, but cannot say what to change at the provider. @throws Error */
export function tokensOf(answer: ProviderDocument, { issuer, clientId, audience }: OpenIdSettings): Tokens {
  const kind = clientId === audience ? "id_token" : "access_token";
  const jwt = textOf(answer[kind]);
  const { iss, aud = [] } = claimsOf(jwt);
  const shown = (claim: unknown): string => JSON.stringify(claim).slice(0, 200);
  if (iss === undefined)
    throw new Error(`its ${kind} is not a JWT (the console uses the ID token if jwt.audience equals jwt.clientId)`);
  if (![aud].flat().includes(audience)) {
    throw new Error(
      `its ${kind} is for ${shown(aud)}, not for jwt.audience (Keycloak needs an audience mapper, ` +
        "and Entra ID a scope of the API)",
    );
  }
  if (!spellingsOf(issuer).includes(textOf(iss))) {
    throw new Error(
      `its ${kind} is from ${shown(iss)}, ` +
        "not from jwt.issuer (Entra ID needs requestedAccessTokenVersion 2 in the API's manifest)",
    );
  }
  return { jwt, refreshToken: textOf(answer["refresh_token"]) };
}
