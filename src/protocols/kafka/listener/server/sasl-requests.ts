import { assert } from "../../../../base/assert.ts";
import { QuireError } from "../../../../base/errors.ts";
import { zeroedBuffer } from "../../../../base/own-buffer.ts";
import { ConnectionRefusal } from "../../../../server/listener/connection-refusal.ts";
import type { SaslLogin, SessionLogin } from "../../../../server/listener/session-login.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import { SaslAuthenticate } from "../../protocol/generated/sasl-authenticate.ts";
import { SaslHandshake } from "../../protocol/generated/sasl-handshake.ts";
import { encodeResponse, LENGTH_BYTES, type RequestHeader, readRequestBody } from "../../protocol/headers.ts";
import type { KafkaReader } from "../../protocol/reader.ts";
import type { Reply } from "./connection.ts";

/** A client may set a timer for the lifetime, and those of JavaScript overflow after 24 days. */
const LIFETIME_MS_MAX = 86_400_000;

/**
 * Carries the messages of SASL in Kafka's requests. SASL has priority over a client certificate, so the first other
 * request settles who uses the connection.
 */
export class SaslRequests {
  readonly #login: SessionLogin;
  #clientId = "";
  /** Present from a handshake to the end of its login. After version 0 of the handshake, messages have no headers. */
  #exchange: { readonly next: SaslLogin; readonly isBare: boolean } | undefined;

  constructor(login: SessionLogin) {
    this.#login = login;
  }

  /** Whether requests may be handled without `settle`. */
  get isSettled(): boolean {
    return this.#exchange === undefined && this.#login.isAdmitted;
  }

  /** Whether only small requests are accepted. */
  get limitsRequests(): boolean {
    return this.#login.isStranger || this.#exchange !== undefined;
  }

  get expectsBareToken(): boolean {
    return this.#exchange?.isBare === true;
  }

  /** Logs in with the certificate, or admits the client without a login. @throws QuireError, ConnectionRefusal */
  async settle(clientId: string): Promise<void> {
    if (this.#exchange !== undefined)
      throw new ConnectionRefusal("login", "a request arrived in the middle of a login");
    await this.#login.logIn(undefined, clientId);
  }

  /** Answers SaslHandshake and SaslAuthenticate. */
  async answer(header: RequestHeader, reader: KafkaReader): Promise<Reply> {
    this.#clientId = header.clientId ?? this.#clientId;
    if (header.apiKey === SaslHandshake.key)
      return this.#handshake(header, readRequestBody(SaslHandshake, reader, header.apiVersion).mechanism);
    const { authBytes } = readRequestBody(SaslAuthenticate, reader, header.apiVersion);
    const refuse = (errorCode: number, refusal: Error): Reply => ({
      parts: encodeResponse(SaslAuthenticate, header, { errorCode, errorMessage: refusal.message }),
      refusal,
    });
    if (this.#exchange === undefined)
      return refuse(
        ErrorCode.ILLEGAL_SASL_STATE,
        new ConnectionRefusal("login", "SaslAuthenticate needs a handshake first"),
      );
    try {
      const answer = await this.#step(authBytes);
      return {
        parts: encodeResponse(SaslAuthenticate, header, {
          errorMessage: null,
          authBytes: answer,
          sessionLifetimeMs: this.#lifetimeMs(),
        }),
      };
    } catch (error) {
      // Clients give up after this code. If the problem may pass, the connection only closes, and they try again.
      if (error instanceof QuireError && error.status === "UNAUTHENTICATED")
        return refuse(ErrorCode.SASL_AUTHENTICATION_FAILED, error);
      throw error;
    }
  }

  async bareToken(token: Buffer): Promise<Reply> {
    const answer = await this.#step(token);
    const length = zeroedBuffer(LENGTH_BYTES);
    length.writeInt32BE(answer.length);
    return { parts: [Buffer.concat([length, answer])] };
  }

  #handshake(header: RequestHeader, mechanism: string): Reply {
    const login = this.#login;
    const { mechanisms } = login;
    const refuse = (errorCode: number, offered: string[], why: string): Reply => ({
      parts: encodeResponse(SaslHandshake, header, { errorCode, mechanisms: offered }),
      refusal: new ConnectionRefusal("login", why),
    });
    const { UNSUPPORTED_SASL_MECHANISM: UNSUPPORTED, ILLEGAL_SASL_STATE } = ErrorCode;
    if (mechanisms.length === 0)
      return refuse(UNSUPPORTED, [], "the client uses SASL, and auth.mode is off; connect without SASL");
    const refusal = login.secretRefusal(this.#clientId);
    if (refusal !== undefined) return refuse(UNSUPPORTED, [], refusal.message);
    if (this.#exchange !== undefined || login.isAnonymous)
      return refuse(ILLEGAL_SASL_STATE, mechanisms, "a handshake of SASL arrived after other requests");
    const next = login.beginSasl(mechanism);
    if (next === undefined)
      return refuse(
        UNSUPPORTED,
        mechanisms,
        `the mechanism ${JSON.stringify(mechanism.slice(0, 40))} is none of ${mechanisms.join(", ")}`,
      );
    this.#exchange = { next, isBare: header.apiVersion === 0 };
    return { parts: encodeResponse(SaslHandshake, header, { mechanisms }) };
  }

  async #step(message: Buffer): Promise<Buffer> {
    assert(this.#exchange !== undefined, "a handshake has begun a login");
    const { answer, isComplete } = await this.#exchange.next(message, this.#clientId);
    if (isComplete) this.#exchange = undefined;
    return answer;
  }

  /** Clients log in again before this time has passed. 0 means never: a revocation closes the connection without it. */
  #lifetimeMs(): number {
    return this.#exchange === undefined ? Math.min(LIFETIME_MS_MAX, this.#login.lifetimeMs) : 0;
  }
}
