import { secretBytes } from "../../../../src/base/system-ports.ts";
import type { SetUser } from "../../../../src/core/cluster/access-info.ts";
import type { AuditEvent } from "../../../../src/server/security/audit.ts";
import { newToken } from "../../../../src/server/security/logins/api-token.ts";
import type { JwtSettings } from "../../../../src/server/security/logins/jwt-logins.ts";
import type { Credentials, Login, LoginConnection } from "../../../../src/server/security/logins/login.ts";
import { Logins } from "../../../../src/server/security/logins/logins.ts";
import { verifiersFor } from "../../../../src/server/security/logins/password-verifiers.ts";
import { deriveVerifier } from "../../../../src/server/security/logins/scram.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { FakeView } from "../../../support/fake-view.ts";
import { immediateLane } from "../../../support/immediate-lane.ts";
import { MemoryMetrics } from "../../../support/memory-metrics.ts";
import { recordingLogger } from "../../../support/recording-logger.ts";
import { until } from "../../../support/until.ts";
import { wallTime } from "../../../support/wall-time.ts";

export const connection = (address = "10.0.0.1:5000"): LoginConnection => ({ address, seen: new Set() });

export const password = (user: string, text: string): Credentials => ({ kind: "password", user, password: text });

/** `Logins` with users that a test sets, and a clock that it moves. `root` and `oidc:boss` are administrators. */
export class LoginFixture {
  readonly clock = new FakeClock();
  readonly view = new FakeView(1);
  readonly metrics = new MemoryMetrics();
  readonly audited: AuditEvent[] = [];
  readonly warnings: string[] = [];
  /** The commands that `logins` has sent to the controller. */
  readonly proposed: SetUser[] = [];
  readonly logins: Logins;
  /** Stands for the request to the controller. */
  catchUp = async (): Promise<boolean> => true;

  constructor(jwt: Partial<JwtSettings> = {}) {
    this.logins = new Logins({
      lane: immediateLane,
      view: this.view,
      catchUp: () => this.catchUp(),
      setUser: async (command) => void this.proposed.push(command),
      administrators: ["root", "oidc:boss"],
      jwt: {
        issuer: "",
        audience: "quire",
        keysUrl: "",
        userClaim: "sub",
        rolesClaim: "groups",
        missingRoles: "unknown",
        ...jwt,
      },
      clock: this.clock,
      time: wallTime(this.clock),
      audit: (event) => this.audited.push(event),
      metrics: this.metrics,
      logger: recordingLogger(this.warnings),
    });
  }

  /** Sets a password like the RPC does. A user's first password has one iteration, so that tests are quick. */
  async setPassword(
    user: string,
    text: string,
    { keepOldPasswordMs = 0 }: Pick<SetUser, "keepOldPasswordMs"> = {},
  ): Promise<void> {
    const present = this.view.access.user(user)?.password;
    const cheap = (hash: "sha256" | "sha512"): Promise<string> =>
      deriveVerifier(text, { hash, iterations: 1, salt: secretBytes(16).toString("base64") });
    const verifiers =
      present === undefined
        ? { sha256: await cheap("sha256"), sha512: await cheap("sha512") }
        : await verifiersFor({ password: text, present, isRotation: keepOldPasswordMs > 0, address: "" });
    this.view.access.apply({ kind: "set-user", user, password: verifiers, keepOldPasswordMs }, this.clock.wallMs());
  }

  createToken(user: string, lifetimeMs = 0): { readonly kind: "token"; readonly id: string; readonly secret: string } {
    const { id, hash, secret } = newToken();
    this.view.access.apply({ kind: "create-token", user, id, hash, description: "", lifetimeMs }, this.clock.wallMs());
    return { kind: "token", id, secret };
  }

  start(
    credentials: Credentials,
    on = connection(),
    signal: AbortSignal = new AbortController().signal,
  ): Login | Promise<Login> {
    return this.logins.logIn(credentials, on, signal);
  }

  /** Logs in, and moves the clock through the delays of the throttle. No other timer may be pending. */
  async logIn(credentials: Credentials, on = connection()): Promise<Login> {
    let isDone = false;
    const login = Promise.resolve(this.start(credentials, on));
    const done = (): void => {
      isDone = true;
    };
    login.then(done, done);
    await until(() => {
      if (!isDone && this.clock.timers > 0) this.clock.advance(125);
      return isDone;
    });
    return await login;
  }
}
