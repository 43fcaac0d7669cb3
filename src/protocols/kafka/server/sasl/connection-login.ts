import { assert } from "../../../../base/assert.js";
import { QuireError } from "../../../../base/errors.js";
import { accessLimits } from "../../../../base/limits.js";
import { type Credentials, certificateOf, credentialsRefused, type Login, type LoginConnection } from "../../../../security/logins/login.js";
import type { Logins } from "../../../../security/logins/logins.js";
import type { ConnectionSecurity } from "../../../../tls/connection-security.js";
import { ErrorCode } from "../../protocol/error-codes.js";
import { SaslAuthenticate } from "../../protocol/generated/sasl-authenticate.js";
import { SaslHandshake } from "../../protocol/generated/sasl-handshake.js";
import { encodeResponse, LENGTH_BYTES, type RequestHeader, readRequestBody } from "../../protocol/headers.js";
import type { KafkaReader } from "../../protocol/reader.js";
import type { Reply } from "../connection.js";
import { ConnectionRefusal } from "../connection-refusal.js";
import { MECHANISMS } from "./mechanisms.js";
import type { SaslExchange } from "./sasl-exchange.js";

/** A client may set a timer for the lifetime, and those of JavaScript overflow after 24 days. */
const LIFETIME_MS_MAX = 86_400_000;

export interface LoginPolicy {
  readonly logins: Logins;
  readonly isRequired: boolean;
  readonly allowPlaintext: boolean;
  readonly administrators: readonly string[];
}

export interface ConnectionLoginOptions {
  readonly address: string;
  readonly security: ConnectionSecurity;
  /** Aborted when the connection closes. */
  readonly signal: AbortSignal;
  /** Closes the connection after its login was revoked or has expired. */
  close(error: Error): void;
}

/**
 * Finds out who uses a connection. SASL has priority over a client certificate, so the first other request settles it. The user of a connection never changes
 * afterwards, but it can log in again with newer credentials.
 */
export class ConnectionLogin {
  readonly #policy: LoginPolicy | undefined;
  readonly #options: ConnectionLoginOptions;
  readonly #seen = new Set<string>();
  #clientId = "";
  #login: Login | undefined;
  #isAnonymous: boolean;
  /** Present from a handshake to the end of its login. After version 0 of the handshake, messages have no headers. */
  #exchange: { readonly next: SaslExchange; readonly isBare: boolean } | undefined;
  #unwatch: (() => void) | undefined;

  /** @param policy undefined if `auth.mode` is off */
  constructor(policy: LoginPolicy | undefined, options: ConnectionLoginOptions) {
    this.#policy = policy;
    this.#options = options;
    this.#isAnonymous = policy === undefined;
  }

  get current(): Login | undefined {
    return this.#login;
  }

  /** Whether requests may be handled without `settle`. */
  get isSettled(): boolean {
    return this.#exchange === undefined && (this.#isAnonymous || this.#login !== undefined);
  }

  /** A trusted certificate counts before its user is checked, because a client may wait with its first request. */
  get isStranger(): boolean {
    return this.#policy?.isRequired === true && this.#login === undefined && this.#options.security.certificate === undefined;
  }

  /** Whether only small requests are accepted. */
  get limitsRequests(): boolean {
    return this.isStranger || this.#exchange !== undefined;
  }

  get expectsBareToken(): boolean {
    return this.#exchange?.isBare === true;
  }

  /** Logs in with the certificate, or admits the client without a login. @throws QuireError, ConnectionRefusal */
  async settle(clientId: string): Promise<void> {
    const policy = this.#policy;
    if (policy === undefined || this.#exchange !== undefined) throw new ConnectionRefusal("login", "a request arrived in the middle of a login");
    this.#clientId = clientId;
    const credentials = await this.#reportingRefusals(policy, () => {
      const certificate = certificateOf(this.#options.security);
      if (certificate !== undefined || !policy.isRequired) return certificate;
      throw new QuireError("CREDENTIALS_REQUIRED", "this broker requires a login; set the client to SASL, or give it a certificate");
    });
    if (credentials === undefined) this.#isAnonymous = true;
    // Records that a client has sent before closing are still written, so the login is not cancelled.
    else await this.#logIn(policy, credentials, new AbortController().signal);
  }

  /** The watch needs up to a second, in which a revoked user could undo the revocation. @throws QuireError the reason for which the login has ended */
  checkStillValid(): void {
    const refusal = this.#login && this.#policy?.logins.refusalOf(this.#login);
    if (refusal !== undefined) throw refusal;
  }

  /** Answers SaslHandshake and SaslAuthenticate. */
  async sasl(header: RequestHeader, reader: KafkaReader): Promise<Reply> {
    if (header.clientId !== null && header.clientId.length <= accessLimits.clientIdLength) this.#clientId = header.clientId;
    if (header.apiKey === SaslHandshake.key) return this.#handshake(header, readRequestBody(SaslHandshake, reader, header.apiVersion).mechanism);
    const { authBytes } = readRequestBody(SaslAuthenticate, reader, header.apiVersion);
    const refuse = (errorCode: number, refusal: Error): Reply => ({
      parts: encodeResponse(SaslAuthenticate, header, { errorCode, errorMessage: refusal.message }),
      refusal,
    });
    if (this.#exchange === undefined) return refuse(ErrorCode.ILLEGAL_SASL_STATE, new ConnectionRefusal("login", "SaslAuthenticate needs a handshake first"));
    try {
      const answer = await this.#step(authBytes);
      return { parts: encodeResponse(SaslAuthenticate, header, { errorMessage: null, authBytes: answer, sessionLifetimeMs: this.#lifetimeMs() }) };
    } catch (error) {
      // Clients give up after this code. If the problem may pass, the connection only closes, and they try again.
      if (error instanceof QuireError && error.status === "UNAUTHENTICATED") return refuse(ErrorCode.SASL_AUTHENTICATION_FAILED, error);
      throw error;
    }
  }

  async bareToken(token: Buffer): Promise<Reply> {
    const answer = await this.#step(token);
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeInt32BE(answer.length);
    return { parts: [Buffer.concat([length, answer])] };
  }

  close(): void {
    this.#unwatch?.();
  }

  #handshake(header: RequestHeader, mechanism: string): Reply {
    const policy = this.#policy;
    const mechanisms = [...MECHANISMS.keys()];
    const refuse = (errorCode: number, offered: string[], why: string): Reply => ({
      parts: encodeResponse(SaslHandshake, header, { errorCode, mechanisms: offered }),
      refusal: new ConnectionRefusal("login", why),
    });
    const { UNSUPPORTED_SASL_MECHANISM: UNSUPPORTED, ILLEGAL_SASL_STATE } = ErrorCode;
    if (policy === undefined) return refuse(UNSUPPORTED, [], "the client uses SASL, and auth.mode is off; connect without SASL");
    if (!this.#options.security.isEncrypted && !policy.allowPlaintext) {
      // The refusal comes before the client sends its secret.
      const error = new QuireError("ENCRYPTION_REQUIRED", "the client uses SASL without TLS; use SASL_SSL, or set auth.allowPlaintext if the network encrypts");
      policy.logins.reports.refusedUnchecked(error, undefined, this.#connection);
      return refuse(UNSUPPORTED, [], error.message);
    }
    if (this.#exchange !== undefined || this.#isAnonymous) return refuse(ILLEGAL_SASL_STATE, mechanisms, "a handshake of SASL arrived after other requests");
    const begin = MECHANISMS.get(mechanism);
    if (begin === undefined)
      return refuse(UNSUPPORTED, mechanisms, `the mechanism ${JSON.stringify(mechanism.slice(0, 40))} is none of ${mechanisms.join(", ")}`);
    this.#exchange = { next: begin(policy.logins), isBare: header.apiVersion === 0 };
    return { parts: encodeResponse(SaslHandshake, header, { mechanisms }) };
  }

  async #step(message: Buffer): Promise<Buffer> {
    const [policy, exchange] = [this.#policy, this.#exchange];
    assert(policy !== undefined && exchange !== undefined, "a handshake has begun a login");
    const step = await this.#reportingRefusals(policy, () => exchange.next(message.toString()));
    if ("challenge" in step) return Buffer.from(step.challenge);
    await this.#logIn(policy, step.credentials, this.#options.signal);
    this.#exchange = undefined;
    return Buffer.from(step.success?.() ?? "");
  }

  async #logIn({ logins }: LoginPolicy, credentials: Credentials, signal: AbortSignal): Promise<void> {
    const login = await logins.logIn(credentials, this.#connection, signal);
    if (this.#login !== undefined && this.#login.user !== login.user) throw credentialsRefused("the user of a connection cannot change; connect again");
    this.#login = login;
    this.#unwatch?.();
    this.#unwatch = logins.watch(login, this.#options.close);
  }

  /** Clients log in again before this time has passed. 0 means never: a revocation closes the connection without it. */
  #lifetimeMs(): number {
    if (this.#exchange !== undefined || this.#login === undefined) return 0;
    return Math.min(LIFETIME_MS_MAX, this.#policy?.logins.lifetimeMs(this.#login) ?? 0);
  }

  async #reportingRefusals<Result>({ logins }: LoginPolicy, read: () => Result | Promise<Result>): Promise<Result> {
    try {
      return await read();
    } catch (error) {
      if (error instanceof QuireError) logins.reports.refusedUnchecked(error, undefined, this.#connection);
      throw error;
    }
  }

  get #connection(): LoginConnection {
    return { address: this.#options.address, ...(this.#clientId !== "" && { clientId: this.#clientId }), seen: this.#seen };
  }
}
