import type { Clock } from "../../../base/ports.js";
import type { OpenIdProvider } from "./openid-provider.js";
import { claimsOf, type Tokens } from "./token-answer.js";

const RENEWAL_MARGIN_MS = 60_000;
const RENEWAL_PAUSE_MS = 10_000;

/**
 * Returns the option `jwt` for the client of a session. Many providers issue JWTs for only five minutes, so it renews
 * them with the refresh token. If that fails, it returns the old JWT, whose expiry ends the session.
 */
export function renewedJwt(first: Tokens, provider: OpenIdProvider, clock: Clock): () => Promise<string> {
  let { jwt, refreshToken } = first;
  let nextAttemptMs = 0;
  /** Calls share a renewal, because a provider may accept each refresh token only once. */
  let renewal: Promise<void> | undefined;
  const renew = async (): Promise<void> => {
    // `refresh` logs its failures.
    const tokens = await provider.refresh(refreshToken).catch(() => undefined);
    nextAttemptMs = clock.monotonicMs() + RENEWAL_PAUSE_MS;
    renewal = undefined;
    if (tokens === undefined || claimsOf(tokens.jwt)["sub"] !== claimsOf(jwt)["sub"]) return;
    jwt = tokens.jwt;
    refreshToken = tokens.refreshToken || refreshToken;
  };
  return async () => {
    const isDue = Number(claimsOf(jwt)["exp"]) * 1_000 - clock.wallMs() <= RENEWAL_MARGIN_MS;
    if (isDue && refreshToken !== "" && clock.monotonicMs() >= nextAttemptMs) renewal ??= renew();
    await renewal;
    return jwt;
  };
}
