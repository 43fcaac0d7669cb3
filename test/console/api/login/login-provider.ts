import { createHash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { signingKey } from "../../../server/security/logins/mock-provider.ts";

const key = await signingKey("login");

/** The ways in which providers differ. `query` is that of the login page. */
export interface Traits {
  /** The end of the issuer's URL. */
  readonly path?: string;
  /** Whether redirects have `iss` (RFC 9207). */
  readonly namesIssuer?: boolean;
  /** Further fields of the discovery document. */
  readonly discovery?: object;
  refuses?(query: URLSearchParams): boolean;
  /** The `error_description` of a refusal. */
  readonly refusal?: string;
  /** Checks the client's credentials. */
  accepts?(tokenRequest: Record<string, string | undefined>): boolean;
  /** Returns undefined for an opaque token. */
  accessClaims(query: URLSearchParams): object | undefined;
  renews?(query: URLSearchParams): boolean;
}

/**
 * An OpenID Connect provider on the loopback interface, at which the user `cy` logs in to the client `console`. Codes
 * and refresh tokens work once.
 */
export class LoginProvider {
  /** Replaces claims of ID tokens. */
  claims: object = {};
  /** Replaces fields of the discovery document. */
  discovery: object = {};
  nowMs = Date.now;
  onToken = (_jwt: string): unknown => undefined;
  readonly refreshTokens = new Map<string, URLSearchParams>();
  #traits: Traits = { accessClaims: () => ({ aud: "brokers" }) };
  readonly tokenRequests: Record<string, string | undefined>[] = [];
  readonly #codes = new Map<string, URLSearchParams>();
  readonly #server = createServer(async (request, response) => {
    const url = new URL(request.url ?? "", this.issuer);
    if (url.pathname === "/authorize")
      return void response
        .setHeader("content-type", "text/html")
        .end(`<a href="${this.authorize(url)}">Log in as cy</a>`);
    const answer = await this.#answer(url.pathname, request);
    response
      .writeHead(answer && !("error" in answer) ? 200 : 400, { connection: "close" })
      .end(JSON.stringify(answer ?? { error: "invalid_grant" }));
  });

  static async start(t: TestContext, traits?: Traits): Promise<LoginProvider> {
    const provider = new LoginProvider();
    if (traits) provider.#traits = traits;
    await once(provider.#server.listen(0, "127.0.0.1"), "listening");
    t.after(() => provider.#server.close().closeAllConnections());
    return provider;
  }

  get issuer(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}${this.#traits.path ?? ""}`;
  }

  /** Returns the redirect that follows a login at `url`. */
  authorize({ searchParams: query }: URL): URL {
    const code = randomUUID();
    this.#codes.set(code, query);
    const description = this.#traits.refusal ? `&error_description=${this.#traits.refusal}` : "";
    const result = this.#traits.refuses?.(query) ? `error=access_denied${description}` : `code=${code}`;
    return new URL(
      `${query.get("redirect_uri")}?${result}&state=${query.get("state")}${this.#traits.namesIssuer ? `&iss=${this.issuer}` : ""}`,
    );
  }

  async #answer(path: string, request: IncomingMessage): Promise<object | undefined> {
    const { issuer } = this;
    const { origin } = new URL(issuer);
    if (path === "/keys") return { keys: [key.jwk] };
    if (path !== "/token")
      return {
        issuer,
        jwks_uri: `${origin}/keys`,
        authorization_endpoint: `${origin}/authorize`,
        token_endpoint: `${origin}/token`,
        authorization_response_iss_parameter_supported: this.#traits.namesIssuer,
        ...this.discovery,
      };
    const form = Object.fromEntries(new URLSearchParams(await text(request)));
    this.tokenRequests.push({ ...form, authorization: request.headers.authorization });
    if (this.#traits.accepts?.(this.tokenRequests.at(-1) ?? {}) === false) return { error: "invalid_client" };
    const {
      grant_type: grant,
      code = "",
      code_verifier: verifier = "",
      redirect_uri: uri,
      refresh_token: refreshToken = "",
    } = form;
    const earlier = this.refreshTokens.get(refreshToken);
    if (grant === "refresh_token")
      return earlier && this.refreshTokens.delete(refreshToken) ? await this.#issue(earlier, {}) : undefined;
    const login = this.#codes.get(code);
    this.#codes.delete(code);
    const isProven =
      login?.get("code_challenge_method") === "S256" &&
      login.get("code_challenge") === createHash("sha256").update(verifier).digest("base64url");
    return isProven && login.get("redirect_uri") === uri
      ? await this.#issue(login, { nonce: login.get("nonce") })
      : undefined;
  }

  async #issue(query: URLSearchParams, own: object): Promise<object> {
    const common = { iss: this.issuer, sub: "cy", groups: ["ops"], exp: Math.floor(this.nowMs() / 1_000) + 300 };
    const access = this.#traits.accessClaims(query);
    const jwts = {
      id_token: await key.sign({ ...common, aud: "console", ...own, ...this.claims }),
      access_token: access ? await key.sign({ ...common, ...access }) : "opaque",
    };
    const refreshToken = randomUUID();
    this.refreshTokens.set(refreshToken, query);
    for (const jwt of Object.values(jwts)) this.onToken(jwt);
    return { ...jwts, ...(this.#traits.renews?.(query) !== false && { refresh_token: refreshToken }) };
  }
}
