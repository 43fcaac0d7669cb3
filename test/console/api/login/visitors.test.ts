import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/client/index.ts";
import { gate, until } from "../../../client/harness.ts";
import { ADA, BOB, serveLogins } from "./harness.ts";

const MINUTE_MS = 60_000;

test("without a session, a console with required logins answers nothing and does not connect", async (context) => {
  const { cluster, send } = await serveLogins(context);
  assert.deepEqual((await send("/api/session")).json, {
    authMode: "required",
    readOnly: false,
    needsHttps: false,
    state: "none",
  });
  for (const path of ["/api/cluster", "/api/topics/a/records", "/api/topics/a/records/0/0/value"])
    assert.equal((await send(path)).status, 401);
  assert.equal((await send("/api/topics/a/delete", {}, {})).status, 401);
  assert.deepEqual(cluster.connects, []);
});

test("a password, an API token and a JWT each reach the cluster, with the address of the browser", async (context) => {
  const { cluster, send, logIn } = await serveLogins(context);
  const users: unknown[] = [];
  for (const login of [BOB, { token: "quire_token" }, { token: "a.json.token" }])
    users.push((await send("/api/session", await logIn(login))).json.user);
  assert.deepEqual(users, ["bob", "ada", "oidc:cy"]);
  const [password, token, jwt] = cluster.connects;
  assert.deepEqual(
    [password?.user, token?.token, jwt?.jwt, jwt?.clientId],
    ["bob", "quire_token", "a.json.token", "console-127.0.0.1"],
  );
});

test("identical reads of two users are not shared", async (context) => {
  const { cluster, send, logIn } = await serveLogins(context);
  const sessions = [await logIn(ADA), await logIn(BOB)];
  const { open, opened } = gate();
  cluster.beforeAnswer = () => opened;
  cluster.calls = 0;
  const answers = Promise.all(sessions.map(async (session) => (await send("/api/topics", session)).json));
  await until(() => cluster.calls === 2);
  open();
  assert.deepEqual(await answers, [{ of: "ada" }, { of: "bob" }]);
});

test("the cookie is hidden from scripts and other sites, is secure with HTTPS, and belongs to one port", async (context) => {
  const { send, logIn } = await serveLogins(context);
  const plain = await send("/api/login", { host: "broker:9601" }, ADA);
  assert.match(plain.setCookie, /^quire-session-9601=[0-9a-f]{64}; Path=\/; HttpOnly; SameSite=Strict$/);
  const proxied = await send("/api/login", { host: "broker", origin: "https://broker" }, ADA);
  assert.match(proxied.setCookie, /^__Host-quire-session=[0-9a-f]{64}; Path=\/; HttpOnly; Secure; SameSite=Strict$/);
  const cookie = `${(await logIn(ADA, { host: "broker:9601" })).cookie}; ${(await logIn(BOB, { host: "broker:9602" })).cookie}`;
  const userAt = async (host: string): Promise<unknown> => (await send("/api/session", { host, cookie })).json.user;
  assert.deepEqual(
    [await userAt("broker:9601"), await userAt("broker:9602"), await userAt("broker:9603")],
    ["ada", "bob", undefined],
  );
});

test("a logout ends the session and its client, and the log has its story without a secret", async (context) => {
  const { cluster, send, logIn, log } = await serveLogins(context);
  await send("/api/login", {}, { ...ADA, password: "a wrong secret" });
  const ada = await logIn(ADA);
  await send("/api/topics/orders/delete", ada, {});
  assert.match((await send("/api/logout", ada, {})).setCookie, /=; Max-Age=0;/);
  assert.deepEqual([(await send("/api/topics", ada)).status, cluster.openClients], [401, 0]);
  const who = { user: "ada", address: "127.0.0.1" };
  assert.deepEqual(log, [
    { address: who.address, reason: "CREDENTIALS_REFUSED", message: "a login has failed" },
    { ...who, message: "a user has logged in" },
    { ...who, path: "/api/topics/orders/delete", message: "a user asks for a change" },
    { ...who, cause: "logout", message: "a session has ended" },
  ]);
});

test("a revocation ends the session for good, and a cluster that does not answer ends nothing", async (context) => {
  const { cluster, send, logIn } = await serveLogins(context);
  const [ada, bob] = [await logIn(ADA), await logIn(BOB)];
  cluster.beforeAnswer = () => Promise.reject(new QuireError("BROKER_UNREACHABLE", "no broker answers"));
  const { state, rights } = (await send("/api/session", ada)).json;
  assert.deepEqual([state, rights, (await send("/api/topics", ada)).status], ["active", undefined, 503]);
  cluster.beforeAnswer = async () => {};
  assert.deepEqual((await send("/api/session", ada)).json.rights, { unrestricted: false, rules: cluster.rules });
  cluster.secrets.clear();
  assert.deepEqual(
    [(await send("/api/session", ada)).json.state, (await send("/api/topics", bob)).status, cluster.openClients],
    ["ended", 401, 0],
  );
  cluster.secrets.set(BOB.password, "bob");
  assert.equal((await send("/api/topics", bob)).status, 401);
});

test("a session disconnects after an idle minute, and ends after an idle hour or after twelve hours", async (context) => {
  const { cluster, clock, send, logIn } = await serveLogins(context);
  const [ada, bob] = [await logIn(ADA), await logIn(BOB)];
  clock.advance(MINUTE_MS);
  await until(() => cluster.openClients === 0);
  for (let minutes = 1; minutes < 700; minutes += 50) {
    assert.equal((await send("/api/topics", ada)).status, 200);
    if (minutes === 101) assert.equal((await send("/api/topics", bob)).status, 401);
    clock.advance(50 * MINUTE_MS);
  }
  assert.equal((await send("/api/topics", ada)).status, 200);
  clock.advance(20 * MINUTE_MS);
  assert.equal((await send("/api/topics", ada)).status, 401);
});

test("a user with many sessions displaces only own ones, and all sessions are limited", async (context) => {
  const { cluster, send, logIn } = await serveLogins(context);
  const [bob, first] = [await logIn(BOB), await logIn(ADA)];
  for (let count = 0; count < 10; count++) await logIn(ADA);
  assert.deepEqual(
    [(await send("/api/topics", first)).status, (await send("/api/topics", bob)).status, cluster.openClients],
    [401, 200, 11],
  );
  for (let count = 0; count < 95; count++) {
    cluster.secrets.set(`quire_${count}`, `user-${count}`);
    await logIn({ token: `quire_${count}` });
  }
  assert.deepEqual([(await send("/api/topics", bob)).status, cluster.openClients], [200, 100]);
});

test("after five failed logins, even parallel ones, the cluster is not asked for ten seconds", async (context) => {
  const { cluster, clock, send } = await serveLogins(context);
  const answers = await Promise.all(
    Array.from({ length: 7 }, () => send("/api/login", {}, { ...ADA, password: "wrong" })),
  );
  assert.deepEqual(answers.map(({ status }) => status).sort(), [401, 401, 401, 401, 401, 429, 429]);
  assert.equal(
    (await send("/api/login", {}, ADA)).json.message,
    "too many logins from 127.0.0.1 have failed; try again in 10 s",
  );
  assert.equal(cluster.connects.length, 5);
  clock.advance(10_000);
  assert.equal((await send("/api/login", {}, ADA)).status, 200);
});

test("a login is refused over plain HTTP, when it is malformed, and when a broker ignores credentials", async (context) => {
  const plain = await serveLogins(context, { allowPlaintext: false });
  assert.equal((await plain.send("/api/login", { origin: "https://broker" }, ADA)).status, 403);
  assert.deepEqual([(await plain.send("/api/session")).json.needsHttps, plain.cluster.connects], [true, []]);
  const { cluster, send } = await serveLogins(context);
  for (const body of [
    { user: "ada" },
    { ...ADA, user: "oidc:ada" },
    { ...ADA, token: "quire_token" },
    { token: "a secret\n" },
    { ...ADA, pasword: "secret" },
    "secret",
    null,
  ]) {
    const { status, json } = await send("/api/login", {}, body);
    assert.deepEqual([status, json.message.includes("secret")], [400, false]);
  }
  assert.equal((await send("/api/login", {}, { token: "a".repeat(40_000) })).status, 413);
  cluster.secrets.set("anything", "");
  const { status, setCookie } = await send("/api/login", {}, { user: "ada", password: "anything" });
  assert.deepEqual([status, setCookie, cluster.openClients], [503, "", 0]);
});

test("with optional logins, a browser is anonymous without a session, but not after its end", async (context) => {
  const { cluster, send, logIn } = await serveLogins(context, { authMode: "optional" });
  const ada = await logIn(ADA);
  assert.deepEqual(
    [(await send("/api/topics")).json, (await send("/api/topics", ada)).json],
    [{ of: "" }, { of: "ada" }],
  );
  cluster.secrets.clear();
  assert.deepEqual([(await send("/api/topics", ada)).status, (await send("/api/topics", ada)).status], [401, 401]);
});

test("without logins, an old cookie is ignored", async (context) => {
  const { send } = await serveLogins(context, { authMode: "off" });
  assert.deepEqual((await send("/api/topics", { host: "broker", cookie: "quire-session=old" })).json, { of: "" });
  assert.equal((await send("/api/login", {}, ADA)).status, 409);
});
