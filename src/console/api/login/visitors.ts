import type { IncomingMessage, ServerResponse } from "node:http";
import { KIB } from "../../../base/limits.ts";
import type { Clock, Logger, Random } from "../../../base/ports.ts";
import type { Quire } from "../../../client/index.ts";
import type { ConsoleSecurity } from "../../console-security.ts";
import { HttpError } from "../api-error.ts";
import type { Login } from "../client-options.ts";
import type { RedirectAnswer, SessionAnswer } from "../messages.ts";
import { readJsonBody } from "../request-body.ts";
import { SharedClient } from "../shared-client.ts";
import { Visitor } from "../visitor.ts";
import { addressOf, maySendSecrets, NEEDS_HTTPS } from "./browser-connection.ts";
import { sessionCookie } from "./cookies.ts";
import { credentialsOfBody } from "./credentials.ts";
import { callerOf, isRefusal, type LoginAttempt, LoginCheck } from "./login-check.ts";
import { OpenIdRedirect } from "./openid-redirect.ts";
import { Sessions, sessionEnded } from "./sessions.ts";

/** A JWT with many roles fits. */
const LOGIN_BYTES_MAX = 32 * KIB;
/** A session disconnects soon after its page is hidden, because each session has connections of its own. */
const CLIENT_IDLE_MS = 60_000;

export interface VisitorsOptions {
  readonly security: ConsoleSecurity;
  readonly readOnly: boolean;
  /** Connects with the credentials of `login`, or anonymously. */
  readonly connect: (login?: Login) => Promise<Quire>;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

function noProvider(): never {
  throw new HttpError(409, "this broker redirects to no provider; set jwt.clientId on all brokers");
}

/** Decides with whose rights a request runs, and answers the requests that begin, describe and end a session. */
export class Visitors {
  readonly #options: VisitorsOptions;
  readonly #anonymous: Visitor;
  readonly #sessions: Sessions;
  readonly #logins: LoginCheck;
  readonly #redirect: OpenIdRedirect | undefined;

  constructor(options: VisitorsOptions) {
    const { connect, clock } = options;
    this.#options = options;
    this.#anonymous = new Visitor({ key: "anonymous", user: "" }, new SharedClient(() => connect(), clock));
    this.#sessions = new Sessions(options);
    this.#logins = new LoginCheck({ ...options, idleMs: CLIENT_IDLE_MS });
    this.#redirect = options.security.openId && new OpenIdRedirect(options.security.openId, options);
  }

  /**
   * Calls `run` with the sender of a request. If the cluster refuses the credentials of a session, the session ends.
   *
   * @throws HttpError 401
   */
  async serve<Result>(request: IncomingMessage, run: (visitor: Visitor) => Promise<Result>): Promise<Result> {
    const visitor = this.#visitorOf(request);
    try {
      return await run(visitor);
    } catch (thrown) {
      if (isRefusal(thrown)) await this.#sessions.end(visitor, "credentials revoked or expired");
      throw thrown;
    }
  }

  /**
   * Asks the cluster for the rights of a session at every call, so that the page learns of changed rules and revoked
   * credentials.
   */
  async describe(request: IncomingMessage): Promise<SessionAnswer> {
    const { security, readOnly } = this.#options;
    const provider = security.openId && { provider: new URL(security.openId.issuer).host };
    const common = {
      authMode: security.authMode,
      readOnly,
      needsHttps: !maySendSecrets(request, security),
      ...provider,
    };
    if (this.#idOf(request) === undefined) return { ...common, state: "none" };
    try {
      return await this.serve(request, async (visitor) => {
        // A user stays logged in while the cluster does not answer.
        const caller = await visitor
          .use(callerOf)
          .catch((thrown: unknown) =>
            isRefusal(thrown) || visitor.signal.aborted ? Promise.reject(thrown) : undefined,
          );
        const rights = caller && {
          unrestricted: caller.unrestricted,
          rules: caller.rules,
          credential: caller.credential,
        };
        return { ...common, state: "active", user: visitor.user, ...(rights && { rights }) };
      });
    } catch (thrown) {
      if (isRefusal(thrown) || (thrown instanceof HttpError && thrown.status === 401))
        return { ...common, state: "ended" };
      throw thrown;
    }
  }

  /** @throws HttpError, QuireError */
  async logIn(request: IncomingMessage, response: ServerResponse): Promise<void> {
    await this.#beginSession(request, response, credentialsOfBody(await this.#readLogin(request)));
  }

  /** @throws HttpError, QuireError */
  async beginRedirect(request: IncomingMessage, response: ServerResponse): Promise<RedirectAnswer> {
    return await (this.#redirect ?? noProvider()).begin(request, response, await this.#readLogin(request));
  }

  /** @throws HttpError, QuireError */
  async finishRedirect(request: IncomingMessage, response: ServerResponse): Promise<RedirectAnswer> {
    const { location, redeem } = await (this.#redirect ?? noProvider()).accept(
      request,
      response,
      await this.#readLogin(request),
    );
    await this.#beginSession(request, response, redeem);
    return { location };
  }

  async logOut(request: IncomingMessage, response: ServerResponse): Promise<void> {
    await this.#endSessionOf(request, "logout");
    sessionCookie.write(request, response, undefined);
  }

  async close(): Promise<void> {
    await Promise.all([this.#anonymous.end(new HttpError(503, "the console is closing")), this.#sessions.close()]);
  }

  async #readLogin(request: IncomingMessage): Promise<unknown> {
    const { security } = this.#options;
    if (security.authMode === "off") throw new HttpError(409, "this broker has no logins (auth.mode is off)");
    if (!maySendSecrets(request, security)) throw new HttpError(403, NEEDS_HTTPS);
    if (Number(request.headers["content-length"] ?? 0) > LOGIN_BYTES_MAX)
      throw new HttpError(413, `a login is limited to ${LOGIN_BYTES_MAX} bytes`);
    return await readJsonBody(request);
  }

  async #beginSession(
    request: IncomingMessage,
    response: ServerResponse,
    credentials: LoginAttempt["credentials"],
  ): Promise<void> {
    const address = addressOf(request);
    const { caller, client } = await this.#logins.check({ credentials, address });
    await this.#endSessionOf(request, "new login");
    // The console may have closed during the check.
    if (this.#anonymous.signal.aborted) await client.close();
    else sessionCookie.write(request, response, this.#sessions.begin({ user: caller.user, address }, client));
  }

  #idOf(request: IncomingMessage): string | undefined {
    return this.#options.security.authMode === "off" ? undefined : sessionCookie.read(request);
  }

  #visitorOf(request: IncomingMessage): Visitor {
    const id = this.#idOf(request);
    if (id === undefined && this.#options.security.authMode === "required")
      throw new HttpError(401, "this console needs a login");
    // An ended session does not become anonymous, because with `auth.mode` optional it would gain all rights unnoticed.
    const visitor = id === undefined ? this.#anonymous : this.#sessions.find(id);
    if (visitor === undefined) throw sessionEnded();
    return visitor;
  }

  async #endSessionOf(request: IncomingMessage, cause: string): Promise<void> {
    const id = this.#idOf(request);
    const visitor = id === undefined ? undefined : this.#sessions.find(id);
    if (visitor !== undefined) await this.#sessions.end(visitor, cause);
  }
}
