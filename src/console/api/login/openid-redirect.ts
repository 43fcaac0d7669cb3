/**
 * The authorization code flow of OpenID Connect, with PKCE (RFC 7636).
 *
 * State, nonce and code verifier are hashes of one secret, which only the browser's cookie holds. An unfinished login
 * therefore needs no memory, and any broker can finish it. The provider redirects to the page, which posts the code.
 * Both steps are thus same-origin requests: strict cookies reach them, and their `Origin`, which the server has
 * checked, is the browser's address for the console even behind a proxy.
 */

import { createHash } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Clock, Logger, Random } from "../../../base/ports.ts";
import type { OpenIdSettings } from "../../console-security.ts";
import { HttpError } from "../api-error.ts";
import { Fields } from "../fields.ts";
import type { RedirectAnswer } from "../messages.ts";
import { redirectCookie } from "./cookies.ts";
import { type Credentials, digestOf } from "./credentials.ts";
import { type LoginValues, OpenIdProvider } from "./openid-provider.ts";
import { claimsOf, type Tokens } from "./token-answer.ts";

/** A path of the console that fits into a cookie. */
const RETURN_PATH = /^\/(?![/\\]|login\b)[!-~]{0,2000}$/;

const hash = (text: string): string => createHash("sha256").update(text).digest("base64url");
const valuesOf = (secret: string, { headers }: IncomingMessage): LoginValues => ({
  state: hash(`state ${secret}`),
  nonce: hash(`nonce ${secret}`),
  verifier: hash(`verifier ${secret}`),
  redirectUri: `${headers.origin}/login/callback`,
});
const returnPathOf = (path: string): string => (RETURN_PATH.test(path) ? path : "/");

interface Ports {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export class OpenIdRedirect {
  readonly #ports: Ports;
  readonly #provider: OpenIdProvider;

  constructor(settings: OpenIdSettings, ports: Ports) {
    this.#ports = ports;
    this.#provider = new OpenIdProvider(settings, ports);
  }

  /** Returns the address of the provider's login page. @throws HttpError 502 */
  async begin(request: IncomingMessage, response: ServerResponse, body: unknown): Promise<RedirectAnswer> {
    const path = returnPathOf(Fields.ofBody(body, ["path"]).text("path") ?? "/");
    const secret = this.#ports.random.uuid() + this.#ports.random.uuid();
    const location = await this.#provider.loginUrl(valuesOf(secret, request));
    redirectCookie.write(request, response, `${secret}.${Buffer.from(path).toString("base64url")}`);
    return { location };
  }

  /**
   * Checks the provider's redirect. Returns the path at which the login began, and a function that redeems the code.
   *
   * @throws HttpError 400, 403, 502
   */
  async accept(
    request: IncomingMessage,
    response: ServerResponse,
    body: unknown,
  ): Promise<RedirectAnswer & { readonly redeem: () => Promise<Credentials> }> {
    const query = new URLSearchParams(Fields.ofBody(body, ["query"]).text("query"));
    const [secret = "", path = ""] = redirectCookie.read(request)?.split(".") ?? [];
    const values = valuesOf(secret, request);
    // Checked before the cookie is removed, so that a stray redirect does not end the login that is under way.
    if (secret === "" || digestOf(query.get("state") ?? "") !== digestOf(values.state)) {
      throw new HttpError(
        400,
        "this login is not the last one that this browser has begun, or took more than ten minutes; log in again",
      );
    }
    redirectCookie.write(request, response, undefined);
    const getTokens = await this.#provider.accept(query, values);
    const redeem = async (): Promise<Credentials> => ({
      jwt: renewedJwt(await getTokens(), this.#provider, this.#ports.clock),
    });
    return { location: returnPathOf(Buffer.from(path, "base64url").toString()), redeem };
  }
}

const RENEWAL_MARGIN_MS = 60_000;
const RENEWAL_PAUSE_MS = 10_000;

/**
 * Returns the option `jwt` for the client of a session. Many providers issue JWTs for only five minutes, so it renews
 * them with the refresh token. If that fails, it returns the old JWT, whose expiry ends the session.
 */
function renewedJwt(first: Tokens, provider: OpenIdProvider, clock: Clock): () => Promise<string> {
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
