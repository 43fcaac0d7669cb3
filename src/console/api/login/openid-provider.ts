import { readFile } from "node:fs/promises";
import * as oauth from "oauth4webapi";
import { ALGORITHMS, CLOCK_TOLERANCE_SECONDS } from "../../../base/access/jwt-rules.ts";
import {
  askProvider,
  ClientRefused,
  discover,
  discoveryUrlOf,
  isProtected,
  type ProviderDocument,
} from "../../../base/access/provider-requests.ts";
import type { Clock, Logger } from "../../../base/ports.ts";
import { systemClock } from "../../../base/system-ports.ts";
import { fileText } from "../../../base/text/file-text.ts";
import type { OpenIdSettings } from "../../console-security.ts";
import { HttpError } from "../api-error.ts";
import { type Tokens, tokensOf, withDefaults } from "./token-answer.ts";

const ERROR_LENGTH_MAX = 300;
const TIMEOUT_MS = 10_000;
/** Anybody can begin a login, so the discovery document is remembered, and so is the failure to get it. */
const DISCOVERY_KEPT_MS = 300_000;
const FAILURE_KEPT_MS = 5_000;

type Metadata = oauth.AuthorizationServer & { readonly authorization_endpoint: string };
type Grant = (authentication: oauth.ClientAuth, options: oauth.TokenEndpointRequestOptions) => Promise<unknown>;

/** The values that tie the steps of one login together. */
export type LoginValues = Readonly<Record<"state" | "nonce" | "verifier" | "redirectUri", string>>;

/**
 * The console's requests to the OpenID Connect provider, through oauth4webapi. Their URLs come only from `jwt.issuer`
 * and its discovery document.
 */
export class OpenIdProvider {
  readonly #settings: OpenIdSettings;
  readonly #clock: Clock;
  readonly #logger: Logger;
  #metadata: Promise<Metadata> | undefined;
  #keptUntilMs = 0;

  constructor(settings: OpenIdSettings, { clock, logger }: { readonly clock: Clock; readonly logger: Logger }) {
    this.#settings = settings;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Returns the address of the provider's login page. @throws HttpError 502 */
  async loginUrl({ state, nonce, verifier, redirectUri }: LoginValues): Promise<string> {
    const { clientId, audience, scopes, loginParameters } = this.#settings;
    const server = await this.#discover();
    const url = new URL(server.authorization_endpoint);
    const parameters = {
      // Without it, Auth0 issues an opaque access token. Entra ID takes the audience from a scope, and refuses some
      // parameters that it does not use.
      audience: audience === clientId || isEntraId(server) ? "" : audience,
      ...Object.fromEntries(new URLSearchParams(loginParameters)),
      response_type: "code",
      client_id: clientId,
      redirect_uri: redirectUri,
      scope: [...new Set(["openid", ...(scopes.match(/[^\s,]+/g) ?? [])])].join(" "),
      state,
      nonce,
      code_challenge: await oauth.calculatePKCECodeChallenge(verifier),
      code_challenge_method: "S256",
    };
    for (const [name, value] of Object.entries(parameters)) if (value !== "") url.searchParams.set(name, value);
    return url.href;
  }

  /**
   * Checks the query of the provider's redirect, and returns a function that redeems its code.
   *
   * @throws HttpError 400, 403, 502
   */
  async accept(
    query: URLSearchParams,
    { state, nonce, verifier, redirectUri }: LoginValues,
  ): Promise<() => Promise<Tokens>> {
    const server = await this.#discover();
    const client = this.#client;
    let checked: URLSearchParams;
    try {
      checked = oauth.validateAuthResponse(server, client, query, state);
    } catch (thrown) {
      if (!(thrown instanceof oauth.AuthorizationResponseError))
        throw new HttpError(400, `the redirect is not valid: ${(thrown as Error).message}; log in again`);
      const reason = thrown.error_description ?? thrown.error;
      const remedy = /audience/i.test(reason)
        ? "; allow jwt.audience for this client, or set jwt.loginParameters to audience="
        : "";
      throw new HttpError(403, `the provider has refused the login: ${reason.slice(0, ERROR_LENGTH_MAX)}${remedy}`);
    }
    return () =>
      this.#redeem(server, async (authentication, options) => {
        const response = await oauth.authorizationCodeGrantRequest(
          server,
          client,
          authentication,
          checked,
          redirectUri,
          verifier,
          options,
        );
        await oauth.processAuthorizationCodeResponse(server, client, response, { expectedNonce: nonce });
      });
  }

  /** @throws HttpError 403, 502 */
  async refresh(refreshToken: string): Promise<Tokens> {
    const server = await this.#discover();
    const client = this.#client;
    return await this.#redeem(server, async (authentication, options) => {
      await oauth.processRefreshTokenResponse(
        server,
        client,
        await oauth.refreshTokenGrantRequest(server, client, authentication, refreshToken, options),
      );
    });
  }

  /** Uses the discovery of the brokers, which limits the size of the document and compares the issuer exactly. */
  #discover(): Promise<Metadata> {
    if (this.#metadata !== undefined && this.#clock.monotonicMs() < this.#keptUntilMs) return this.#metadata;
    const { issuer } = this.#settings;
    this.#keptUntilMs = this.#clock.monotonicMs() + DISCOVERY_KEPT_MS;
    this.#metadata = this.#ask("jwt.issuer", async (signal) =>
      metadataOf(await discover(issuer, signal), issuer),
    ).catch((thrown: unknown) => {
      this.#keptUntilMs = this.#clock.monotonicMs() + FAILURE_KEPT_MS;
      throw thrown;
    });
    return this.#metadata;
  }

  /** Computed for each use, because the library reads the system's clock. */
  get #client(): oauth.Client {
    const skewSeconds = Math.round((this.#clock.wallMs() - systemClock.wallMs()) / 1_000);
    return {
      client_id: this.#settings.clientId,
      [oauth.clockSkew]: skewSeconds,
      [oauth.clockTolerance]: CLOCK_TOLERANCE_SECONDS,
    };
  }

  #redeem(server: Metadata, grant: Grant): Promise<Tokens> {
    return this.#ask("jwt.clientId, jwt.clientSecretFile, jwt.audience and jwt.scopes", async (signal) => {
      let answer: ProviderDocument = {};
      const options: oauth.TokenEndpointRequestOptions = {
        // `metadataOf` has refused plain HTTP, except on this machine.
        [oauth.allowInsecureRequests]: true,
        [oauth.customFetch]: async (url, { body, headers }) => {
          answer = await askProvider(url, { signal, form: body, headers });
          return withDefaults(answer, this.#settings);
        },
      };
      const [first, second] = authenticationsOf(server, await this.#clientSecret());
      await grant(first, options).catch((thrown: unknown) =>
        second && thrown instanceof ClientRefused ? grant(second, options) : Promise.reject(thrown),
      );
      return tokensOf(answer, this.#settings);
    });
  }

  /** Returns the client secret. The file is read for each request, so a new secret needs no restart. */
  async #clientSecret(): Promise<string> {
    const { clientSecretFile } = this.#settings;
    try {
      return clientSecretFile === "" ? "" : fileText(await readFile(clientSecretFile)).trim();
    } catch (cause) {
      throw new Error("the broker cannot read the client secret", { cause });
    }
  }

  async #ask<Result>(settingNames: string, run: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const timeout = new AbortController();
    const timer = this.#clock.after(TIMEOUT_MS, () => timeout.abort(new Error(`no answer within ${TIMEOUT_MS} ms`)));
    try {
      return await run(timeout.signal);
    } catch (thrown) {
      // The causes of the library's errors hold tokens and claims, which must not reach the log.
      const isInvalid =
        thrown instanceof oauth.OperationProcessingError || thrown instanceof oauth.UnsupportedOperationError;
      const error = isInvalid ? new Error(thrown.message) : thrown;
      this.#logger.warn({ error }, "a request to the OpenID Connect provider has failed");
      const cause = error instanceof Error ? error.message : String(error);
      if (isInvalid) throw new HttpError(403, `the provider's answer does not fit this login: ${cause}; log in again`);
      throw new HttpError(502, `the request to the provider has failed: ${cause}; try again, or check ${settingNames}`);
    } finally {
      timer.cancel();
    }
  }
}

function metadataOf(document: ProviderDocument, issuer: string): Metadata {
  const urlOf = (name: string): string => {
    const url = document[name];
    if (typeof url === "string" && URL.canParse(url) && isProtected(url, issuer)) return url;
    throw new Error(`${discoveryUrlOf(issuer)} has no ${name} with https:`);
  };
  const endpoints = {
    authorization_endpoint: urlOf("authorization_endpoint"),
    token_endpoint: urlOf("token_endpoint"),
  };
  // Keycloak announces `iss` in redirects even for a client that excludes it. It prevents a mix-up of providers (RFC
  // 9207), and the console has only one.
  return {
    id_token_signing_alg_values_supported: ALGORITHMS,
    ...document,
    issuer,
    ...endpoints,
    authorization_response_iss_parameter_supported: false,
  };
}

const isEntraId = (server: Metadata): boolean => "cloud_instance_name" in server;

/**
 * Returns the ways to send the secret, in the order to try them. A provider lists all that it has, but may allow each
 * client only one.
 */
function authenticationsOf(
  { token_endpoint_auth_methods_supported: methods }: Metadata,
  secret: string,
): [oauth.ClientAuth, oauth.ClientAuth?] {
  if (secret === "") return [oauth.None()];
  // `ClientSecretBasic` also escapes dots and dashes, which Google does not decode.
  const inHeader: oauth.ClientAuth = (_server, { client_id: id }, _form, headers) =>
    headers.set("authorization", `Basic ${btoa(`${encodeURIComponent(id)}:${encodeURIComponent(secret)}`)}`);
  if (!Array.isArray(methods)) return [inHeader];
  if (!methods.includes("client_secret_basic")) return [oauth.ClientSecretPost(secret)];
  return methods.includes("client_secret_post") ? [inHeader, oauth.ClientSecretPost(secret)] : [inHeader];
}
