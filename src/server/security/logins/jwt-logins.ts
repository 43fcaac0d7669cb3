import type { JWK } from "jose";
import { RecentMap } from "../../../base/algorithms/recent-map.ts";
import { QuireError } from "../../../base/errors.ts";
import type { Clock, Logger } from "../../../base/ports.ts";
import { hashOfToken } from "./api-token.ts";
import { FairQueue } from "./fair-queue.ts";
import type { KeySource } from "./fetch-provider-keys.ts";
import { type ClaimNames, identityOf } from "./jwt-claims.ts";
import { JwtVerifier, jwtExpired, type VerifiedJwt } from "./jwt-verifier.ts";
import { credentialsRefused, type Login } from "./login.ts";
import { KNOWN_KEYS_WAIT_MS, ProviderKeys } from "./provider-keys.ts";

const JWTS_KEPT = 5_000;
/** A login waits this long for a key that is not known, and is then told to try again. */
const NEW_KEY_WAIT_MS = 4_000;

export interface JwtSettings extends KeySource, ClaimNames {
  readonly audience: string;
}

export interface JwtLoginsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly nowMs: () => number;
}

/** Checks the JWTs of one OpenID Connect provider. A JWT is verified once for each set of keys. */
export class JwtLogins {
  readonly #settings: JwtSettings;
  readonly #nowMs: () => number;
  readonly #provider: ProviderKeys;
  #verifier = new JwtVerifier([]);
  /** By the hash of the JWT, with the keys that have verified it. */
  readonly #verified = new RecentMap<{ readonly login: Login; readonly keys: readonly JWK[] }>(JWTS_KEPT);
  readonly #checks = new Map<string, Promise<Login>>();
  /** Signatures are verified in the thread pool that also serves the disk. */
  readonly #verifications = new FairQueue({ runningMax: 1, waitingMax: 2_000, waitingPerSourceMax: 1_000 });

  constructor(settings: JwtSettings, options: JwtLoginsOptions) {
    this.#settings = settings;
    this.#nowMs = options.nowMs;
    this.#provider = new ProviderKeys(settings, options);
  }

  /** Returns the login of a JWT that was verified before. It may have expired since. */
  cached(jwt: string): Login | undefined {
    if (this.#provider.isStale) return undefined;
    const known = this.#verified.get(hashOfToken(jwt));
    return known?.keys === this.#provider.keys ? known.login : undefined;
  }

  /**
   * @throws QuireError CREDENTIALS_REFUSED, CREDENTIALS_EXPIRED, THROTTLED; NOT_READY if the key is unknown and the
   *   provider does not answer
   */
  check(jwt: string, source: string): Promise<Login> {
    const hash = hashOfToken(jwt);
    return this.#checks.getOrInsertComputed(hash, () =>
      this.#check(jwt, hash, source).finally(() => this.#checks.delete(hash)),
    );
  }

  async #check(jwt: string, hash: string, source: string): Promise<Login> {
    const provider = this.#provider;
    const download = provider.isStale ? provider.refresh() : provider.refreshIfOld();
    if (download !== undefined) await provider.within(download, KNOWN_KEYS_WAIT_MS);
    const login = await this.#verify(jwt, hash, source);
    if (login !== undefined) return login;
    const areKeysCurrent = await provider.within(download ?? provider.refresh(), NEW_KEY_WAIT_MS);
    // An earlier download may have brought the key, even if this one has not ended.
    const withNewKeys = await this.#verify(jwt, hash, source);
    if (withNewKeys !== undefined) return withNewKeys;
    if (areKeysCurrent) throw credentialsRefused("the JWT is not signed with a key of the provider in jwt.issuer");
    const message =
      "the key of the JWT is unknown, and the OpenID Connect provider is slow or down; " +
      "try again, and see the broker's log if it lasts";
    throw new QuireError("NOT_READY", message, { retryAfterMs: 1_000 });
  }

  async #verify(jwt: string, hash: string, source: string): Promise<Login | undefined> {
    const { keys } = this.#provider;
    if (this.#verifier.keys !== keys) this.#verifier = new JwtVerifier(keys);
    const verifier = this.#verifier;
    const verified = await this.#verifications.run(source, () =>
      verifier.verify(jwt, { ...this.#settings, nowMs: this.#nowMs() }),
    );
    if (verified === undefined) return undefined;
    const login = this.#loginOf(verified, hash, keys);
    this.#verified.set(hash, { login, keys });
    return login;
  }

  #loginOf({ payload, isSignedBy }: VerifiedJwt, hash: string, verifiedWith: readonly JWK[]): Login {
    // Every call asks for the refusal, so the keys are compared only after they have changed.
    let compared = { keys: verifiedWith, isWithdrawn: false };
    const expiresMs = (payload.exp ?? 0) * 1_000;
    return {
      ...identityOf(payload, this.#settings),
      credential: "jwt",
      expiresMs,
      key: `jwt ${hash}`,
      refusal: () => {
        if (this.#nowMs() >= expiresMs) return jwtExpired(expiresMs);
        void this.#provider.refreshIfOld();
        const { keys } = this.#provider;
        if (keys !== compared.keys) compared = { keys, isWithdrawn: !keys.some(isSignedBy) };
        return compared.isWithdrawn
          ? credentialsRefused("the provider has withdrawn the key of the JWT; get a new JWT")
          : undefined;
      },
    };
  }
}
