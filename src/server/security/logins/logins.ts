import { unreachable } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import type { Clock, ClusterTime, Logger, Metrics } from "../../../base/ports.ts";
import { metadataNotRead } from "../../../base/refusals.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import type { SetUser } from "../../../core/cluster/access-info.ts";
import type { ClusterView } from "../../../core/cluster/view.ts";
import type { Audit } from "../audit.ts";
import { DeviceLogin } from "./device-login.ts";
import { FleetQueue } from "./fleet-queue.ts";
import { JwtLogins, type JwtSettings } from "./jwt-logins.ts";
import {
  type Credentials,
  credentialsRefused,
  type Login,
  type LoginConnection,
  type PasswordCredentials,
} from "./login.ts";
import { LoginReports } from "./login-reports.ts";
import { LoginThrottle, quickQueueOf } from "./login-throttle.ts";
import { LoginWatch } from "./login-watch.ts";
import { NowSuspected, PasswordLogins } from "./password-logins.ts";
import { verifiersFor } from "./password-verifiers.ts";
import type { ScramParameters } from "./scram.ts";
import { sourceOf } from "./source-of.ts";
import { accessKeyLogin, certificateLogin, type Identities, passwordKey, tokenLogin } from "./stored-logins.ts";

export interface LoginsOptions {
  readonly view: Pick<ClusterView, "self" | "ready" | "access">;
  /** Brings `view.access` up to date. Resolves with false if the controller does not confirm that it is. */
  readonly catchUp: () => Promise<boolean>;
  /** Sends a command of the broker itself to the controller. Without it, imported passwords are never replaced. */
  readonly setUser?: (command: SetUser) => Promise<unknown>;
  readonly administrators: readonly string[];
  /** With an empty issuer, no JWT is accepted. */
  readonly jwt: JwtSettings;
  readonly clock: Clock;
  /** For the periodic check of the logins of streams. */
  readonly lane: Lane;
  readonly time: ClusterTime;
  readonly audit: Audit;
  readonly metrics: Metrics;
  readonly logger: Logger;
}

/**
 * Decides who a caller is, for any protocol. A broker accepts the credentials in its own copy of the metadata, and
 * refuses others only after the controller has confirmed that this copy is current. A broker that is cut off from the
 * controller therefore keeps accepting the credentials that it knows, including those that were revoked meanwhile, and
 * answers NOT_READY for others. Refusing all credentials then would stop all partitions whenever the metadata lacks a
 * quorum.
 */
export class Logins {
  readonly reports: LoginReports;
  readonly #options: LoginsOptions;
  readonly #identities: Identities;
  readonly #throttle: LoginThrottle;
  readonly #passwords: PasswordLogins;
  readonly #jwts: JwtLogins | undefined;
  readonly #fleets = new FleetQueue();
  readonly #watch: LoginWatch;
  /** The ids of the imported passwords that are being replaced. */
  readonly #replacing = new Set<number>();

  constructor(options: LoginsOptions) {
    const { view, administrators, jwt, clock, time, audit, metrics, logger } = options;
    // Unlike records, credentials should expire too early rather than too late.
    const nowMs = (): number => time.now().latestMs;
    this.#options = options;
    this.#identities = { access: view.access, administrators: new Set(administrators), nowMs };
    this.#throttle = new LoginThrottle(clock);
    this.#passwords = new PasswordLogins(this.#identities, this.#throttle, clock);
    this.#jwts = jwt.issuer === "" ? undefined : new JwtLogins(jwt, { clock, logger, nowMs });
    this.#watch = new LoginWatch(clock, options.lane, (login) => this.refusalOf(login));
    this.reports = new LoginReports({ access: view.access, audit, metrics });
  }

  /**
   * Returns the login, without a promise if the credentials are valid and need neither PBKDF2 nor the check of a JWT's
   * signature.
   * @throws QuireError CREDENTIALS_REFUSED, CREDENTIALS_EXPIRED, NOT_READY, THROTTLED
   */
  logIn(credentials: Credentials, connection: LoginConnection, signal: AbortSignal): Login | Promise<Login> {
    const known = this.#known(credentials, connection);
    if (known !== undefined && this.refusalOf(known) === undefined) {
      this.reports.accepted(known, connection);
      return known;
    }
    const { view } = this.#options;
    // A new JWT is verified even then, because it may name an administrator.
    if (!view.ready && (credentials.kind !== "jwt" || known !== undefined)) throw metadataNotRead(view.self);
    return this.#logInSlowly(credentials, connection, signal);
  }

  /**
   * Returns what a client needs for its SCRAM proof. The controller is asked first, because a proof with an old salt
   * fails, and clients do not try again.
   */
  async scramParameters(user: string, hash: ScramParameters["hash"]): Promise<ScramParameters> {
    await this.#options.catchUp();
    return this.#passwords.scramParameters(user, hash);
  }

  /** Returns the time until a login expires, at least 1. Returns 0 if it never does. */
  lifetimeMs({ expiresMs }: Login): number {
    return expiresMs === undefined ? 0 : Math.max(1, Math.floor(expiresMs - this.#identities.nowMs()));
  }

  /**
   * Calls `end` about a second after the credentials are revoked or expire, unless the returned function was called
   * before.
   */
  watch(login: Login, end: (error: QuireError) => void): () => void {
    return this.#watch.add({ login, end });
  }

  /**
   * Old metadata may contain revoked credentials and rules. Only an administrator with a certificate or a JWT depends
   * on neither.
   */
  refusalOf(login: Login): QuireError | undefined {
    const { view } = this.#options;
    const isStored = login.credential === "password" || login.credential === "token";
    return view.ready || (!isStored && this.#identities.administrators.has(login.user))
      ? login.refusal()
      : metadataNotRead(view.self);
  }

  #known(credentials: Credentials, connection: LoginConnection): Login | undefined {
    switch (credentials.kind) {
      case "password":
        if (!this.#options.view.ready) return undefined;
        return "proves" in credentials
          ? this.#passwords.provenAtOnce(credentials, connection)
          : this.#passwords.cached(credentials, connection);
      case "certificate":
        if (credentials.role === undefined) return certificateLogin(this.#identities, credentials);
        return new DeviceLogin(this.#identities, credentials, credentials.role);
      case "token":
        return "signedMs" in credentials
          ? accessKeyLogin(this.#identities, credentials)
          : tokenLogin(this.#identities, credentials.secret);
      case "jwt":
        return this.#jwts?.cached(credentials.secret);
      default:
        return unreachable(credentials);
    }
  }

  async #logInSlowly(credentials: Credentials, connection: LoginConnection, signal: AbortSignal): Promise<Login> {
    try {
      const login = await this.#checkInTurn(credentials, connection, signal);
      this.reports.accepted(login, connection);
      if (credentials.kind === "password" && !("proves" in credentials))
        this.#replaceImported(credentials, login, connection);
      return login;
    } catch (thrown) {
      if (!(thrown instanceof QuireError) || thrown.reason === "CANCELLED") throw thrown;
      if (thrown.reason === "THROTTLED" || isUncheckedJwt(credentials, thrown))
        this.reports.refusedUnchecked(thrown, credentials.kind, connection);
      else this.reports.refused(thrown, credentials, connection);
      throw thrown;
    }
  }

  /**
   * The login does not wait for this, because it must work without a controller. After a failure, a later login tries
   * again.
   */
  #replaceImported({ user, password }: PasswordCredentials, { key }: Login, { address }: LoginConnection): void {
    const { view, setUser, logger } = this.#options;
    const { id, imported } = view.access.user(user)?.password ?? { id: 0 };
    if (setUser === undefined || imported === undefined || key !== passwordKey(id) || this.#replacing.has(id)) return;
    this.#replacing.add(id);
    verifiersFor({ password, present: undefined, isRotation: false, address })
      .then((verifiers) =>
        setUser({ kind: "set-user", user, must: "exist", password: verifiers, replacesImported: id }),
      )
      .catch((error: unknown) => logger.warn({ error, user }, "could not replace an imported password"))
      .finally(() => this.#replacing.delete(id));
  }

  async #checkInTurn(credentials: Credentials, connection: LoginConnection, signal: AbortSignal): Promise<Login> {
    const source = sourceOf(connection.address);
    const isGuess =
      credentials.kind === "password" &&
      ("proves" in credentials || !this.#passwords.isKnownMistake(credentials, source));
    const isQuick = credentials.kind === "password" && !this.#passwords.isSuspected(credentials, source);
    const queue = isQuick ? quickQueueOf(source) : source;
    const delayFirstRefusal = isQuick ? this.#throttle.firstRefusalDelay(source) : undefined;
    const check = async (): Promise<Login> => {
      if (isQuick && this.#passwords.isSuspected(credentials, source)) throw new NowSuspected();
      return await this.#throttle.hold({ source, queue }, () => this.#check(credentials, connection, signal));
    };
    try {
      return await (connection.isOfFleet ? this.#fleets.run(credentials, queue, signal, check) : check());
    } catch (thrown) {
      // A guess that waited in its quick place would hold up the valid logins of its source.
      if (thrown instanceof NowSuspected) return await this.#checkInTurn(credentials, connection, signal);
      // A slow provider and a full queue are no failures of the source.
      const isUnchecked =
        isUncheckedJwt(credentials, thrown) ||
        (thrown instanceof QuireError && ["THROTTLED", "CANCELLED"].includes(thrown.reason));
      if (!isUnchecked) await (isGuess ? delayFirstRefusal?.() : this.#throttle.delayRefusal(source));
      throw thrown;
    }
  }

  async #check(credentials: Credentials, connection: LoginConnection, signal: AbortSignal): Promise<Login> {
    const source = sourceOf(connection.address);
    if (credentials.kind === "password") {
      const passwords = this.#passwords;
      return await this.#withNewest(credentials, () =>
        "proves" in credentials
          ? passwords.prove(credentials, source, signal)
          : passwords.attempt(credentials, source, signal),
      );
    }
    if (credentials.kind !== "jwt")
      return await this.#withNewest(credentials, async () => this.#known(credentials, connection));
    if (this.#jwts === undefined)
      throw credentialsRefused("the token is not an API token, and this broker accepts no JWTs without jwt.issuer");
    return this.#unlessRefused(await this.#jwts.check(credentials.secret, source));
  }

  /** Runs `find` once more if it fails and this broker has lacked a change that may explain the failure. */
  async #withNewest(credentials: Credentials, find: () => Promise<Login | undefined>): Promise<Login> {
    const { view, catchUp } = this.#options;
    const stored = (): unknown =>
      credentials.kind === "password" ? view.access.user(credentials.user) : view.access.version;
    const before = stored();
    const login = await find();
    if (login !== undefined) return this.#unlessRefused(login);
    const isCurrent = await catchUp();
    const newLogin = stored() === before ? undefined : await find();
    if (newLogin !== undefined) return this.#unlessRefused(newLogin);
    throw isCurrent ? unknownCredentials(credentials) : unconfirmed(view.self);
  }

  #unlessRefused(login: Login): Login {
    const refusal = this.refusalOf(login);
    if (refusal !== undefined) throw refusal;
    return login;
  }
}

/** Whether the broker could not decide about a JWT. */
const isUncheckedJwt = ({ kind }: Credentials, thrown: unknown): boolean =>
  kind === "jwt" && thrown instanceof QuireError && thrown.reason === "NOT_READY";

function unknownCredentials(credentials: Credentials): QuireError {
  if (credentials.kind === "password") return credentialsRefused("the user or the password is wrong");
  if ("signedMs" in credentials)
    return credentialsRefused(
      'the access key or its secret is wrong, or was revoked; "quire token create --access-key" creates one',
    );
  if (credentials.kind !== "certificate") return credentialsRefused("the API token is wrong or was revoked");
  return credentialsRefused(
    `the certificate names the user ${JSON.stringify(credentials.user)}, which does not exist; create the user first`,
  );
}

const unconfirmed = (self: number): QuireError =>
  new QuireError(
    "NOT_READY",
    `broker ${self} does not know these credentials, and cannot ask the controller whether they are new; ` +
      "try again, or ask another broker",
    {
      retryAfterMs: 500,
    },
  );
