import { createHash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { signingKey } from "../../../security/logins/mock-provider.js";

const key = await signingKey("login");

/** An OpenID Connect provider on the loopback interface, at which the user `cy` logs in to the client `console`. Codes and refresh tokens work once. */
export class LoginProvider {
  /** Replaces claims of ID tokens. */
  claims: object = {};
  /** Replaces fields of the discovery document. */
  discovery: object = {};
  nowMs = Date.now;
  onToken = (_jwt: string): unknown => undefined;
  readonly refreshTokens = new Set<string>();
  readonly tokenRequests: Record<string, string | undefined>[] = [];
  readonly #codes = new Map<string, URLSearchParams>();
  readonly #server = createServer(async (request, response) => {
    const url = new URL(request.url ?? "", this.issuer);
    if (url.pathname === "/authorize") return void response.setHeader("content-type", "text/html").end(`<a href="${this.authorize(url)}">Log in as cy</a>`);
    const answer = await this.#answer(url.pathname, request);
    response.writeHead(answer ? 200 : 400, { connection: "close" }).end(JSON.stringify(answer ?? { error: "invalid_grant" }));
  });

  static async start(t: TestContext): Promise<LoginProvider> {
    const provider = new LoginProvider();
    await once(provider.#server.listen(0, "127.0.0.1"), "listening");
    t.after(() => provider.#server.close().closeAllConnections());
    return provider;
  }

  get issuer(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Returns the redirect that follows a login at `url`. */
  authorize({ searchParams: query }: URL): URL {
    const code = randomUUID();
    this.#codes.set(code, query);
    return new URL(`${query.get("redirect_uri")}?code=${code}&state=${query.get("state")}`);
  }

  async #answer(path: string, request: IncomingMessage): Promise<object | undefined> {
    const { issuer } = this;
    if (path === "/keys") return { keys: [key.jwk] };
    if (path !== "/token")
      return { issuer, jwks_uri: `${issuer}/keys`, authorization_endpoint: `${issuer}/authorize`, token_endpoint: `${issuer}/token`, ...this.discovery };
    const form = Object.fromEntries(new URLSearchParams(await text(request)));
    this.tokenRequests.push({ ...form, authorization: request.headers.authorization });
    const { grant_type: grant, code = "", code_verifier: verifier = "", redirect_uri: uri, refresh_token: refreshToken = "" } = form;
    if (grant === "refresh_token") return this.refreshTokens.delete(refreshToken) ? await this.#issue({}) : undefined;
    const login = this.#codes.get(code);
    this.#codes.delete(code);
    const isProven =
      login?.get("code_challenge_method") === "S256" && login.get("code_challenge") === createHash("sha256").update(verifier).digest("base64url");
    return isProven && login.get("redirect_uri") === uri ? await this.#issue({ nonce: login.get("nonce") }) : undefined;
  }

  async #issue(own: object): Promise<object> {
    const common = { iss: this.issuer, sub: "cy", groups: ["ops"], exp: Math.floor(this.nowMs() / 1_000) + 300 };
    const jwts = {
      id_token: await key.sign({ ...common, aud: "console", ...own, ...this.claims }),
      access_token: await key.sign({ ...common, aud: "brokers" }),
    };
    const refreshToken = randomUUID();
    this.refreshTokens.add(refreshToken);
    for (const jwt of Object.values(jwts)) this.onToken(jwt);
    return { ...jwts, refresh_token: refreshToken };
  }
}
