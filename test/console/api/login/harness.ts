import type { TestContext } from "node:test";
import type { AccessRule } from "../../../../src/base/access/access.ts";
import { silentLogger } from "../../../../src/base/ports.ts";
import { type ConnectOptions, type Quire, QuireError } from "../../../../src/client/index.ts";
import type { ConsoleSecurity } from "../../../../src/console/console-security.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { ask } from "../../server/harness.ts";
import { serveApi } from "../harness.ts";

/** A cluster that knows users. Its list of topics names the caller. */
export class FakeUsers {
  /** The user of each password, token or JWT. */
  readonly secrets = new Map([
    ["secret of ada", "ada"],
    ["secret of bob", "bob"],
    ["quire_token", "ada"],
    ["a.json.token", "oidc:cy"],
  ]);
  rules: readonly AccessRule[] = [
    { principal: "user:*", deny: false, operation: "describe", resource: "cluster", name: "" },
  ];
  readonly connects: ConnectOptions[] = [];
  openClients = 0;
  calls = 0;
  /** Every call waits for this, and fails if it throws. */
  beforeAnswer = async (): Promise<void> => {};

  readonly connect = async (options: ConnectOptions): Promise<Quire> => {
    this.connects.push(options);
    const secret = options.password ?? options.token ?? options.jwt;
    const userOfCall = async (): Promise<string> => {
      this.calls += 1;
      await this.beforeAnswer();
      const user = secret === undefined ? "" : this.secrets.get(typeof secret === "function" ? await secret() : secret);
      if (user === undefined) throw new QuireError("CREDENTIALS_REFUSED", "the credentials are wrong");
      return user;
    };
    await userOfCall();
    this.openClients += 1;
    return {
      security: { caller: async () => ({ user: await userOfCall(), unrestricted: false, rules: this.rules }) },
      statistics: () => ({ topics: async () => ({ of: await userOfCall() }) }),
      topic: (name: string) => ({ name, delete: async () => void (await userOfCall()) }),
      close: async () => {
        this.openClients -= 1;
      },
    } as unknown as Quire;
  };
}

export const ADA = { user: "ada", password: "secret of ada" };
export const BOB = { user: "bob", password: "secret of bob" };

/** Serves the API over plain HTTP, with required logins unless `security` says otherwise. */
export async function serveLogins(context: TestContext, security: Partial<ConsoleSecurity> = {}) {
  const [cluster, clock, log] = [new FakeUsers(), new FakeClock(), [] as object[]];
  const record = (fields: object, message: string): void => void log.push({ ...fields, message });
  const logger = { ...silentLogger, info: record, warn: record };
  const options = {
    security: { authMode: "required", allowPlaintext: true, openMetrics: false, ...security },
    logger,
  } as const;
  const api = await serveApi(context, cluster.connect, options, clock);
  const send = async (path: string, headers: Record<string, string> = {}, body?: unknown) => {
    const text = JSON.stringify(body);
    const answer = await ask(new URL(api.url).host, path, {
      headers,
      ...(body !== undefined && { method: "POST", body: text }),
    });
    const [setCookie = ""] = answer.headers["set-cookie"] ?? [];
    return { ...answer, json: JSON.parse(answer.body.toString()), setCookie };
  };
  /** Returns the headers of the session's requests. */
  const logIn = async (body: unknown, headers: Record<string, string> = {}) => ({
    ...headers,
    cookie: (await send("/api/login", headers, body)).setCookie.split(";")[0] ?? "",
  });
  return { cluster, clock, log, send, logIn };
}
