/**
 * The authorization code flow of OpenID Connect, with PKCE (RFC 7636).
 *
 * State, nonce and code verifier are hashes of one secret, which only the browser's cookie holds. An unfinished login therefore needs no memory, and any broker
 * can finish it. The provider redirects to the page, which posts the code. Both steps are thus same-origin requests: strict cookies reach them, and their
 * `Origin`, which the server has checked, is the browser's address for the console even behind a proxy.
 */
import { createHash } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Clock, Logger, Random } from "../../../base/ports.js";
import type { OpenIdSettings } from "../../console-security.js";
import { HttpError } from "../api-error.js";
import { Fields } from "../fields.js";
import type { RedirectAnswer } from "../messages.js";
import { redirectCookie } from "./cookies.js";
import { type Credentials, digestOf } from "./credentials.js";
import { claimsOf, OpenIdProvider } from "./openid-provider.js";
import { renewedJwt } from "./renewed-jwt.js";

/** A path of the console that fits into a cookie. */
const RETURN_PATH = /^\/(?![/\\]|login\b)[!-~]{0,2000}$/;
const ERROR_LENGTH_MAX = 300;

const hash = (text: string): string => createHash("sha256").update(text).digest("base64url");
const valuesOf = (secret: string) => ({ state: hash(`state ${secret}`), nonce: hash(`nonce ${secret}`), verifier: hash(`verifier ${secret}`) });
const returnPathOf = (path: string): string => (RETURN_PATH.test(path) ? path : "/");
const redirectUriOf = ({ headers }: IncomingMessage): string => `${headers.origin}/login/callback`;

interface Ports {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export class OpenIdRedirect {
  readonly #settings: OpenIdSettings;
  readonly #ports: Ports;
  readonly #provider: OpenIdProvider;

  constructor(settings: OpenIdSettings, ports: Ports) {
    this.#settings = settings;
    this.#ports = ports;
    this.#provider = new OpenIdProvider(settings, ports);
  }

  /** Returns the address of the provider's login page. @throws HttpError 502 */
  async begin(request: IncomingMessage, response: ServerResponse, body: unknown): Promise<RedirectAnswer> {
    const path = returnPathOf(Fields.ofBody(body, ["path"]).text("path") ?? "/");
    const url = new URL((await this.#provider.endpoints()).authorization);
    const secret = this.#ports.random.uuid() + this.#ports.random.uuid();
    const { state, nonce, verifier } = valuesOf(secret);
    const parameters = {
      response_type: "code",
      client_id: this.#settings.clientId,
      redirect_uri: redirectUriOf(request),
      scope: [...new Set(["openid", ...(this.#settings.scopes.match(/[^\s,]+/g) ?? [])])].join(" "),
      state,
      nonce,
      code_challenge: hash(verifier),
      code_challenge_method: "S256",
    };
    for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
    redirectCookie.write(request, response, `${secret}.${Buffer.from(path).toString("base64url")}`);
    return { location: url.href };
  }

  /** Checks the provider's redirect. Returns the path at which the login began, and a function that redeems the code. @throws HttpError 400, 403 */
  accept(request: IncomingMessage, response: ServerResponse, body: unknown): RedirectAnswer & { readonly redeem: () => Promise<Credentials> } {
    const query = new URLSearchParams(Fields.ofBody(body, ["query"]).text("query"));
    const [secret = "", path = ""] = redirectCookie.read(request)?.split(".") ?? [];
    const { state, nonce, verifier } = valuesOf(secret);
    if (secret === "" || digestOf(query.get("state") ?? "") !== digestOf(state)) {
      throw new HttpError(400, "this login is not the last one that this browser has begun, or took more than ten minutes; log in again");
    }
    redirectCookie.write(request, response, undefined);
    // RFC 9207
    if (query.has("iss") && query.get("iss") !== this.#settings.issuer) throw new HttpError(400, "the redirect names another provider than jwt.issuer");
    const code = query.get("code");
    if (code === null) {
      const reason = query.get("error_description") ?? query.get("error") ?? "it has sent no code";
      throw new HttpError(403, `the provider has refused the login: ${reason.slice(0, ERROR_LENGTH_MAX)}`);
    }
    const redeem = async (): Promise<Credentials> => {
      const tokens = await this.#provider.redeem({ grant_type: "authorization_code", code, code_verifier: verifier, redirect_uri: redirectUriOf(request) });
      this.#checkIdToken(tokens.idToken, nonce);
      return { jwt: renewedJwt(tokens, this.#provider, this.#ports.clock) };
    };
    return { location: returnPathOf(Buffer.from(path, "base64url").toString()), redeem };
  }

  /** TLS vouches for this token (OpenID Connect Core 1.0, section 3.1.3.7). The brokers verify the signature of the JWT that decides the user. */
  #checkIdToken(idToken: string, expectedNonce: string): void {
    const { issuer, clientId } = this.#settings;
    const { iss, aud, azp = clientId, nonce, exp } = claimsOf(idToken);
    const checks = {
      iss: iss === issuer,
      aud: [aud].flat().includes(clientId),
      azp: azp === clientId,
      nonce: nonce === expectedNonce,
      exp: Number(exp) * 1_000 > this.#ports.clock.wallMs(),
    };
    const [wrong] = Object.entries(checks).find(([, isRight]) => !isRight) ?? [];
    if (wrong !== undefined) throw new HttpError(403, `the claim ${wrong} of the provider's ID token does not fit this login; log in again`);
  }
}
