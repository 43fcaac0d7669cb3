import type { CryptoKey, JWK, JWTPayload, JWTVerifyGetKey, JWTVerifyOptions, JWTVerifyResult, ResolvedKey } from "jose";
import { ALGORITHMS, CLOCK_TOLERANCE_SECONDS, spellingsOf } from "../../../base/access/jwt-rules.ts";
import { QuireError } from "../../../base/errors.ts";
import { checkPurpose } from "./jwt-purpose.ts";
import { credentialsExpired, credentialsRefused } from "./login.ts";

export interface JwtExpectation {
  readonly issuer: string;
  readonly audience: string;
  readonly nowMs: number;
}

export interface VerifiedJwt {
  readonly payload: JWTPayload;
  /**
   * Whether a key is the one that has signed the JWT. The id alone does not show this, because keys may have no id, or
   * the id of an earlier key.
   */
  isSignedBy(key: JWK): boolean;
}

type Jose = typeof import("jose");

/** Verifies JWTs with one set of keys. It loads jose at its first use. */
export class JwtVerifier {
  readonly keys: readonly JWK[];
  #findKey: JWTVerifyGetKey | undefined;

  constructor(keys: readonly JWK[]) {
    this.keys = keys;
  }

  /**
   * Returns undefined if the JWT may be signed with a key that is not in the set.
   *
   * @throws QuireError CREDENTIALS_REFUSED, CREDENTIALS_EXPIRED
   */
  async verify(jwt: string, { issuer, audience, nowMs }: JwtExpectation): Promise<VerifiedJwt | undefined> {
    const jose = await import("jose");
    this.#findKey ??= jose.createLocalJWKSet({ keys: [...this.keys] });
    const rules = {
      issuer: spellingsOf(issuer),
      algorithms: ALGORITHMS,
      requiredClaims: ["exp"],
      clockTolerance: CLOCK_TOLERANCE_SECONDS,
      currentDate: new Date(nowMs),
    };
    try {
      const { payload, protectedHeader, key } = await jose
        .jwtVerify(jwt, this.#findKey, rules)
        .catch((thrown: unknown) => {
          if (thrown instanceof jose.errors.JWKSMultipleMatchingKeys) return verifyWithEach(jose, jwt, thrown, rules);
          throw thrown;
        });
      checkPurpose({ payload, protectedHeader }, audience);
      const { kid } = protectedHeader;
      const publicNumber = publicNumberOf(await jose.exportJWK(key));
      return {
        payload,
        isSignedBy: (other) => (kid === undefined || other.kid === kid) && publicNumberOf(other) === publicNumber,
      };
    } catch (thrown) {
      // If a new key has no id, or the id of an earlier key, its JWTs look like those with a wrong signature.
      if (
        thrown instanceof jose.errors.JWKSNoMatchingKey ||
        thrown instanceof jose.errors.JWSSignatureVerificationFailed
      )
        return undefined;
      throw thrown instanceof QuireError ? thrown : refusalOf(jose, thrown);
    }
  }
}

/**
 * The modulus of an RSA key, or the x of a curve's point. Some providers write it with a leading zero, so the texts
 * cannot be compared.
 */
const publicNumberOf = ({ n, x }: JWK): bigint =>
  BigInt(`0x0${Buffer.from(String(n ?? x), "base64url").toString("hex")}`);

async function verifyWithEach(
  jose: Jose,
  jwt: string,
  keys: AsyncIterable<CryptoKey>,
  rules: JWTVerifyOptions,
): Promise<JWTVerifyResult & ResolvedKey> {
  for await (const key of keys) {
    try {
      return { ...(await jose.jwtVerify(jwt, key, rules)), key };
    } catch (thrown) {
      if (!(thrown instanceof jose.errors.JWSSignatureVerificationFailed)) throw thrown;
    }
  }
  throw new jose.errors.JWSSignatureVerificationFailed();
}

const CLAIM_REMEDIES: Readonly<Record<string, string>> = {
  iss: "it must be the same as jwt.issuer",
  exp: "a JWT must expire",
  nbf: "the JWT is not valid yet",
};

/** The messages of jose are not passed on, because some of them quote the JWT. */
function refusalOf({ errors }: Jose, thrown: unknown): Error {
  if (thrown instanceof errors.JWTExpired) return jwtExpired((thrown.payload.exp ?? 0) * 1_000);
  if (thrown instanceof errors.JWTClaimValidationFailed) {
    return credentialsRefused(
      `the claim ${thrown.claim} of the JWT is missing or wrong; ` +
        `${CLAIM_REMEDIES[thrown.claim] ?? "get a new JWT from the provider"}`,
    );
  }
  if (thrown instanceof errors.JOSEAlgNotAllowed)
    return credentialsRefused(`the algorithm of the JWT is not accepted; use one of ${ALGORITHMS.join(", ")}`);
  return credentialsRefused("the token is neither an API token nor a JWT that this broker can verify");
}

export const jwtExpired = (expiresMs: number) =>
  credentialsExpired("the JWT", expiresMs, "get a new one from the provider");
