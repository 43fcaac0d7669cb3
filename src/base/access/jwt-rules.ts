/** The rules for JWTs that brokers and the console share. */

/** With a symmetric algorithm, anybody could sign a JWT with the provider's public key as the secret. */
export const ALGORITHMS = [
  "RS256",
  "RS384",
  "RS512",
  "PS256",
  "PS384",
  "PS512",
  "ES256",
  "ES384",
  "ES512",
  "EdDSA",
  "Ed25519",
];
/**
 * A new JWT is accepted although the provider's clock is ahead by this much. `JwtLogins` checks the expiry without
 * tolerance.
 */
export const CLOCK_TOLERANCE_SECONDS = 60;

/** Google documents both spellings of its claim `iss`. */
export const spellingsOf = (issuer: string): string[] =>
  issuer === "https://accounts.google.com" ? [issuer, "accounts.google.com"] : [issuer];
