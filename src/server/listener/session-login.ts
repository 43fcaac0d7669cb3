import { QuireError } from "../../base/errors.ts";
import { ANONYMOUS_USER, type ListenerSecurity } from "../../base/settings/listener-security.ts";
import type { ConnectionSecurity } from "../../wire/tls/connection-security.ts";
import { type Credentials, credentialsRefused, type Login, type LoginConnection } from "../security/logins/login.ts";
import {
  acceptsSecrets,
  boundedClientId,
  credentialsInPassword,
  credentialsToCheck,
  type LoginMessages,
  type LoginPolicy,
} from "../security/logins/login-policy.ts";
import type { Logins } from "../security/logins/logins.ts";
import { LazyAbort } from "./lazy-abort.ts";
import type { FleetSettings } from "./listener-limits.ts";
import { MECHANISMS } from "./sasl/mechanisms.ts";

export interface SessionLoginOptions {
  readonly address: string;
  readonly security: ConnectionSecurity;
  readonly messages: LoginMessages;
  readonly fleet?: FleetSettings | undefined;
  /** The settings of a listener that has its own. */
  readonly ownSecurity?: ListenerSecurity | undefined;
}

interface LoginOwner {
  /** Called when the login was revoked or has expired. */
  loginEnded(why: QuireError): void;
  /** Called without a login when a client names itself, and again when it has logged in. */
  identified(login: Login | undefined, clientId: string): void;
}

/** Takes the client's next message, and returns the answer. @throws QuireError like `SessionLogin.logIn` */
export type SaslLogin = (
  message: Buffer,
  clientId: string,
) => Promise<{ readonly answer: Buffer; readonly isComplete: boolean }>;

const policyWith = ({ logins, isRequired, allowPlaintext }: LoginPolicy, own: ListenerSecurity): LoginPolicy => ({
  logins,
  isRequired: own.login === "default" ? isRequired : own.login === "required",
  allowPlaintext: allowPlaintext || own.tls === "off",
});

/** Finds out who uses a connection. Its user never changes, but can log in again with newer credentials. */
export class SessionLogin {
  readonly #policy: LoginPolicy;
  readonly #options: SessionLoginOptions;
  readonly #owner: LoginOwner;
  readonly #cancelled = new LazyAbort();
  #checks = 0;
  #seen: Set<string> | undefined;
  #login: Login | undefined;
  #isAnonymous: boolean;
  #isClosed = false;
  #unwatch: (() => void) | undefined;

  constructor(policy: LoginPolicy, options: SessionLoginOptions, owner: LoginOwner) {
    this.#owner = owner;
    this.#policy = options.ownSecurity === undefined ? policy : policyWith(policy, options.ownSecurity);
    this.#options = options;
    this.#isAnonymous = policy.logins === undefined;
  }

  /** Undefined before the login, and for an anonymous client. */
  get current(): Login | undefined {
    return this.#login;
  }

  /** The user whose rules and quotas apply. Undefined if the client is not restricted. */
  get user(): string | undefined {
    const { fleet, ownSecurity } = this.#options;
    if (this.#login !== undefined) return this.#login.user;
    return (
      fleet?.anonymousUser || (ownSecurity?.login === "anonymous" && this.#policy.logins ? ANONYMOUS_USER : undefined)
    );
  }

  /** Whether the client has sent its credentials, and waits for the broker. */
  get isBeingChecked(): boolean {
    return this.#checks > 0;
  }

  /** Whether the client may make calls: it has logged in, or is admitted without a login. */
  get isAdmitted(): boolean {
    return this.#isAnonymous || this.#login !== undefined;
  }

  get isAnonymous(): boolean {
    return this.#isAnonymous;
  }

  /**
   * Whether the client must log in, and has not done so. A trusted certificate counts before its user is checked,
   * because a client may wait with its first request.
   */
  get isStranger(): boolean {
    return !this.isAdmitted && this.#policy.isRequired && this.#options.security.certificate === undefined;
  }

  get hasCertificate(): boolean {
    return this.#options.security.certificate !== undefined;
  }

  /** Whether passwords and tokens may travel on this connection. */
  get acceptsSecrets(): boolean {
    return acceptsSecrets(this.#policy, this.#options.security);
  }

  /** The names of the SASL mechanisms. Empty if `auth.mode` is off. */
  get mechanisms(): string[] {
    return this.#policy.logins === undefined ? [] : [...MECHANISMS.keys()];
  }

  /** The time until the login expires, or 0 if it never does. */
  get lifetimeMs(): number {
    return (this.#login && this.#policy.logins?.lifetimeMs(this.#login)) ?? 0;
  }

  /**
   * Without credentials, uses the certificate or admits an anonymous client, as `auth.mode` or the fleet allows.
   * Ignores credentials if the mode is off.
   *
   * @throws QuireError with the status UNAUTHENTICATED if another attempt would fail too; ENCRYPTION_REQUIRED; others
   *   for a temporary problem
   */
  async logIn(secret: Credentials | undefined, clientId: string): Promise<void> {
    const { logins } = this.#policy;
    const { security, messages, fleet } = this.#options;
    this.#owner.identified(undefined, clientId);
    if (logins === undefined) return;
    const connection = this.#connection(clientId);
    const policy = fleet?.anonymousUser ? { ...this.#policy, isRequired: false } : this.#policy;
    const credentials = credentialsToCheck(policy, {
      security,
      messages,
      connection: () => connection,
      readSecret: secret && (() => secret),
    });
    const login = credentials && (await this.#check(logins, credentials, connection));
    if (this.isAdmitted && this.#login?.user !== login?.user)
      throw credentialsRefused("the user of a connection cannot change; connect again");
    this.#login = login;
    this.#isAnonymous = login === undefined;
    this.#owner.identified(login, clientId);
    this.#unwatch?.();
    if (login !== undefined && !this.#isClosed) this.#unwatch = this.#watch(logins, login);
    // A device rarely logs in twice on one connection.
    if (fleet !== undefined) this.#seen = undefined;
  }

  /**
   * For a protocol whose clients can send only a password: an API token or a JWT may take its place.
   *
   * @throws QuireError like `logIn`
   */
  logInWithPassword(
    { user, password }: { readonly user: string; readonly password: string },
    clientId: string,
  ): Promise<void> {
    return this.logIn(credentialsInPassword(user, password), clientId);
  }

  /**
   * Returns the audited refusal if the client must not send a secret. A protocol with a handshake thus refuses before
   * the secret travels.
   */
  secretRefusal(clientId: string): QuireError | undefined {
    if (this.acceptsSecrets) return undefined;
    return this.#refused(new QuireError("ENCRYPTION_REQUIRED", this.#options.messages.encryptionRequired), clientId);
  }

  /** Returns undefined if `mechanisms` lacks the name. */
  beginSasl(mechanism: string): SaslLogin | undefined {
    const { logins } = this.#policy;
    const next = logins && MECHANISMS.get(mechanism)?.(logins);
    if (next === undefined) return undefined;
    const read = async (message: Buffer) => next(message.toString());
    return async (message, clientId) => {
      const step = await read(message).catch((error: unknown) => {
        throw error instanceof QuireError ? this.#refused(error, clientId) : error;
      });
      if ("challenge" in step) return { answer: Buffer.from(step.challenge), isComplete: false };
      await this.logIn(step.credentials, clientId);
      return { answer: Buffer.from(step.success?.() ?? ""), isComplete: true };
    };
  }

  /**
   * The watch needs up to a second, in which a revoked user could undo the revocation.
   *
   * @throws QuireError CREDENTIALS_REQUIRED, or the reason for which the login has ended
   */
  checkValid(): void {
    if (!this.isAdmitted) throw new QuireError("CREDENTIALS_REQUIRED", this.#options.messages.credentialsRequired);
    const refusal = this.#login && this.#policy.logins?.refusalOf(this.#login);
    if (refusal !== undefined) throw refusal;
  }

  /** Cancels present and later checks of secrets. */
  cancel(why: QuireError): void {
    this.#cancelled.abort(why);
  }

  close(): void {
    this.#isClosed = true;
    this.#unwatch?.();
  }

  async #check(logins: Logins, credentials: Credentials, connection: LoginConnection): Promise<Login> {
    this.#checks += 1;
    try {
      // A client with a certificate may send its records and close at once, so only the check of a secret is cancelled.
      return await logins.logIn(
        credentials,
        connection,
        (credentials.kind === "certificate" ? new AbortController() : this.#cancelled).signal,
      );
    } finally {
      this.#checks -= 1;
      if (this.#checks === 0) this.#cancelled.forgetSignal();
    }
  }

  /** A closure within `logIn` would keep the secret in memory. */
  #watch(logins: Logins, login: Login): () => void {
    return logins.watch(login, (why) => this.#owner.loginEnded(why));
  }

  #refused(error: QuireError, clientId: string): QuireError {
    this.#policy.logins?.reports.refusedUnchecked(error, undefined, this.#connection(clientId));
    return error;
  }

  #connection(given: string): LoginConnection {
    const clientId = boundedClientId(given);
    this.#seen ??= new Set();
    return {
      address: this.#options.address,
      isOfFleet: this.#options.fleet !== undefined,
      ...(clientId !== "" && { clientId }),
      seen: this.#seen,
    };
  }
}
