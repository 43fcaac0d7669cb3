import { readFile } from "node:fs/promises";
import { askProvider, discover, discoveryUrlOf, isProtected, type ProviderDocument, parseDocument } from "../../../base/access/provider-requests.js";
import type { Clock, Logger } from "../../../base/ports.js";
import type { OpenIdSettings } from "../../console-security.js";
import { HttpError } from "../api-error.js";

const TIMEOUT_MS = 10_000;
/** Anybody can begin a login, so the discovery document is remembered, and so is the failure to get it. */
const DISCOVERY_KEPT_MS = 300_000;
const FAILURE_KEPT_MS = 5_000;

interface Endpoints {
  readonly authorization: string;
  readonly token: string;
  /** Whether the client secret belongs in the form instead of the header `Authorization`. */
  readonly wantsSecretInForm: boolean;
}

export interface Tokens {
  /** The token whose audience the brokers accept. */
  readonly jwt: string;
  /** Empty if the provider has sent none. */
  readonly idToken: string;
  /** Empty if the provider has sent none. */
  readonly refreshToken: string;
}

/** Reads the claims of a JWT without verifying it. Any other text has none. */
export const claimsOf = (jwt: string): ProviderDocument => parseDocument(Buffer.from(jwt.split(".")[1] ?? "", "base64url")) ?? {};

/** The console's requests to the OpenID Connect provider. Their URLs come only from `jwt.issuer` and its discovery document. */
export class OpenIdProvider {
  readonly #settings: OpenIdSettings;
  readonly #clock: Clock;
  readonly #logger: Logger;
  #endpoints: Promise<Endpoints> | undefined;
  #keptUntilMs = 0;

  constructor(settings: OpenIdSettings, { clock, logger }: { readonly clock: Clock; readonly logger: Logger }) {
    this.#settings = settings;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** @throws HttpError 502 */
  endpoints(): Promise<Endpoints> {
    if (this.#endpoints !== undefined && this.#clock.monotonicMs() < this.#keptUntilMs) return this.#endpoints;
    const { issuer } = this.#settings;
    this.#keptUntilMs = this.#clock.monotonicMs() + DISCOVERY_KEPT_MS;
    this.#endpoints = this.#ask("jwt.issuer", async (signal) => endpointsOf(await discover(issuer, signal), issuer)).catch((thrown: unknown) => {
      this.#keptUntilMs = this.#clock.monotonicMs() + FAILURE_KEPT_MS;
      throw thrown;
    });
    return this.#endpoints;
  }

  /** Redeems a code or a refresh token. @throws HttpError 502 */
  async redeem(grant: Readonly<Record<string, string>>): Promise<Tokens> {
    const { clientId, audience } = this.#settings;
    const { token: url, wantsSecretInForm } = await this.endpoints();
    return await this.#ask("jwt.clientId, jwt.clientSecretFile and jwt.scopes", async (signal) => {
      const secret = await this.#clientSecret();
      const usesHeader = secret !== "" && !wantsSecretInForm;
      const form = new URLSearchParams({ ...grant, ...(!usesHeader && { client_id: clientId, ...(secret !== "" && { client_secret: secret }) }) });
      const headers = usesHeader ? { authorization: `Basic ${btoa(`${encodeURIComponent(clientId)}:${encodeURIComponent(secret)}`)}` } : {};
      const answer = await askProvider(url, { signal, form, headers });
      const text = (name: string): string => (typeof answer[name] === "string" ? answer[name] : "");
      const kind = clientId === audience ? "id_token" : "access_token";
      if (!/^[\w-]+\.[\w-]+\.[\w-]+$/.test(text(kind))) throw new Error(`its ${kind} is not a JWT`);
      return { jwt: text(kind), idToken: text("id_token"), refreshToken: text("refresh_token") };
    });
  }

  /** The file is read for each request, so a new secret needs no restart. */
  async #clientSecret(): Promise<string> {
    const { clientSecretFile } = this.#settings;
    try {
      return clientSecretFile === "" ? "" : (await readFile(clientSecretFile, "utf8")).trim();
    } catch (cause) {
      throw new Error("the broker cannot read the client secret", { cause });
    }
  }

  async #ask<Result>(settingNames: string, run: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const timeout = new AbortController();
    const timer = this.#clock.after(TIMEOUT_MS, () => timeout.abort(new Error(`no answer within ${TIMEOUT_MS} ms`)));
    try {
      return await run(timeout.signal);
    } catch (error) {
      this.#logger.warn({ error }, "a request to the OpenID Connect provider has failed");
      const cause = error instanceof Error ? error.message : String(error);
      throw new HttpError(502, `the request to the provider has failed: ${cause}; try again, or check ${settingNames}`);
    } finally {
      timer.cancel();
    }
  }
}

function endpointsOf(document: ProviderDocument, issuer: string): Endpoints {
  const urlOf = (name: string): string => {
    const url = document[name];
    if (typeof url === "string" && URL.canParse(url) && isProtected(url, issuer)) return url;
    throw new Error(`${discoveryUrlOf(issuer)} has no ${name} with https:`);
  };
  const methods = document["token_endpoint_auth_methods_supported"];
  const wantsSecretInForm = Array.isArray(methods) && !methods.includes("client_secret_basic");
  return { authorization: urlOf("authorization_endpoint"), token: urlOf("token_endpoint"), wantsSecretInForm };
}
