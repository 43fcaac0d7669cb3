import type { Clock, Logger } from "../../../base/ports.ts";
import { type Caller, type Quire, QuireError, type Reason } from "../../../client/index.ts";
import { HttpError } from "../api-error.ts";
import type { Login } from "../client-options.ts";
import { SharedClient } from "../shared-client.ts";
import type { Credentials } from "./credentials.ts";
import { LoginThrottle } from "./login-throttle.ts";

/** Each check needs a client, and a password costs a broker some processor time. */
const CHECKS_MAX = 16;
const CALLER_TIMEOUT_MS = 4_000;
/**
 * These failures say nothing against the credentials. A timeout is not among them, because brokers delay their answers
 * to wrong passwords.
 */
const UNCHECKED: readonly Reason[] = ["BROKER_UNREACHABLE", "TLS_FAILED", "NOT_READY"];

export interface LoginCheckOptions {
  readonly connect: (login: Login) => Promise<Quire>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The time without a request after which the client of a login disconnects. */
  readonly idleMs: number;
  /** Throws if a user with valid credentials is refused nevertheless. */
  readonly admit?: (caller: Caller) => void;
}

export interface LoginAttempt {
  /**
   * A function gets them from the OpenID Connect provider. It runs within the limits of logins, which therefore protect
   * the provider too.
   */
  readonly credentials: Credentials | (() => Promise<Credentials>);
  readonly address: string;
}

export interface CheckedLogin {
  readonly caller: Caller;
  /** Uses the credentials of the login. Its receiver must close it. */
  readonly client: SharedClient;
}

/** Whether an error says that credentials are not valid, or not any more. */
export const isRefusal = (thrown: unknown): boolean =>
  thrown instanceof QuireError && (thrown.reason === "CREDENTIALS_REFUSED" || thrown.reason === "CREDENTIALS_EXPIRED");

export const callerOf = (quire: Quire): Promise<Caller> => quire.security.caller({ timeoutMs: CALLER_TIMEOUT_MS });

/** Asks the cluster whether credentials are valid. The console itself knows no users. */
export class LoginCheck {
  readonly #options: LoginCheckOptions;
  readonly #throttle: LoginThrottle;
  #checks = 0;

  constructor(options: LoginCheckOptions) {
    this.#options = options;
    this.#throttle = new LoginThrottle(options.clock);
  }

  /**
   * @throws HttpError 429 after too many failures of the address, 503; QuireError if the cluster refuses the
   *   credentials or does not answer
   */
  async check({ credentials, address }: LoginAttempt): Promise<CheckedLogin> {
    const { connect, clock, logger, idleMs, admit } = this.#options;
    if (this.#checks >= CHECKS_MAX)
      throw new HttpError(503, `${CHECKS_MAX} logins are under way; try again in a moment`);
    const waitSeconds = Math.ceil(this.#throttle.attempt(address) / 1_000);
    if (waitSeconds > 0)
      throw new HttpError(429, `too many logins from ${address} have failed; try again in ${waitSeconds} s`);
    let client: SharedClient | undefined;
    this.#checks += 1;
    try {
      const login = { address, credentials: typeof credentials === "function" ? await credentials() : credentials };
      client = new SharedClient(() => connect(login), clock, idleMs);
      const caller = await client.use(callerOf);
      if (caller.user === "")
        throw new HttpError(
          503,
          "a broker with auth.mode off has answered, which checks no credentials; set auth.mode on all brokers",
        );
      admit?.(caller);
      this.#throttle.forgive(address);
      return { caller, client };
    } catch (thrown) {
      await client?.close();
      if (thrown instanceof QuireError && UNCHECKED.includes(thrown.reason)) this.#throttle.forgive(address);
      // The name may be a password in the wrong field. The audit log has it if the user exists.
      logger.warn({ address, reason: thrown instanceof QuireError ? thrown.reason : "HTTP" }, "a login has failed");
      throw thrown;
    } finally {
      this.#checks -= 1;
    }
  }
}
