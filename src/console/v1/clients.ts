import type { IncomingMessage } from "node:http";
import { type Quire, QuireError } from "../../client/index.ts";
import { HttpError } from "../api/api-error.ts";
import type { Login } from "../api/client-options.ts";
import { addressOf, maySendSecrets, NEEDS_HTTPS } from "../api/login/browser-connection.ts";
import { credentialsOfHeader, digestOf } from "../api/login/credentials.ts";
import { isRefusal, LoginCheck, type LoginCheckOptions } from "../api/login/login-check.ts";
import { SharedClient } from "../api/shared-client.ts";
import type { ConsoleSecurity } from "../console-security.ts";

const LOGINS_MAX = 128;
const IDLE_MS = 60_000;
const ANONYMOUS = "";

export interface ClientsOptions extends Pick<LoginCheckOptions, "clock" | "logger"> {
  readonly security: ConsoleSecurity;
  readonly connect: (login?: Login) => Promise<Quire>;
}

interface Known {
  readonly client: Promise<SharedClient>;
  requests: number;
}

/** One client for each pair of credentials and address. The brokers check the credentials again with every call. */
export class Clients {
  readonly #options: ClientsOptions;
  readonly #logins: LoginCheck;
  /** The one that was used last is last. */
  readonly #known = new Map<string, Known>();

  constructor(options: ClientsOptions) {
    this.#options = options;
    this.#logins = new LoginCheck({ ...options, idleMs: IDLE_MS });
  }

  /** @throws HttpError, QuireError */
  async use<Result>(request: IncomingMessage, run: (quire: Quire) => Promise<Result>): Promise<Result> {
    const login = this.#loginOf(request);
    const key = login === undefined ? ANONYMOUS : digestOf(`${login.address} ${request.headers.authorization}`);
    const known = this.#known.get(key) ?? { client: this.#create(login), requests: 0 };
    this.#known.delete(key);
    this.#known.set(key, known);
    known.requests += 1;
    let client: SharedClient | undefined;
    try {
      client = await known.client;
      return await client.use(run);
    } catch (thrown) {
      // The next attempt then counts as a login, whose failures are throttled.
      if ((client === undefined || isRefusal(thrown)) && this.#known.get(key) === known) this.#known.delete(key);
      throw thrown;
    } finally {
      known.requests -= 1;
      if (known.requests === 0 && this.#known.get(key) !== known) void close(known);
    }
  }

  async close(): Promise<void> {
    const all = [...this.#known.values()];
    this.#known.clear();
    await Promise.all(all.map(close));
  }

  #loginOf(request: IncomingMessage): Login | undefined {
    const { security } = this.#options;
    const { authorization } = request.headers;
    if (security.authMode === "off" || (authorization === undefined && security.authMode === "optional"))
      return undefined;
    if (!maySendSecrets(request, security)) throw new HttpError(403, NEEDS_HTTPS);
    const credentials = credentialsOfHeader(authorization ?? "");
    if (credentials !== undefined) return { credentials, address: addressOf(request) };
    throw new QuireError(
      "CREDENTIALS_REQUIRED",
      "the request needs the header Authorization: Bearer with an API token or a JWT, or Basic with a user and password",
    );
  }

  #create(login: Login | undefined): Promise<SharedClient> {
    const { connect, clock } = this.#options;
    if (login === undefined) return Promise.resolve(new SharedClient(connect, clock, IDLE_MS));
    if ([...this.#known.values()].filter(({ requests }) => requests > 0).length >= LOGINS_MAX)
      throw new HttpError(503, `${LOGINS_MAX} logins have requests under way; try again, or use another broker`);
    // Only a valid login displaces another.
    return this.#logins.check(login).then(({ client }) => {
      this.#makeRoom();
      return client;
    });
  }

  #makeRoom(): void {
    for (const [key, known] of this.#known) {
      if (this.#known.size <= LOGINS_MAX) return;
      if (known.requests > 0) continue;
      this.#known.delete(key);
      void close(known);
    }
  }
}

/** A failed login has been reported to its requests, and has no client. */
const close = ({ client }: Known): Promise<void> =>
  client.then(
    (created) => created.close(),
    () => {},
  );
