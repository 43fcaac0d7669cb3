import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { claimsOf } from "../../../../src/console/api/login/token-answer.ts";
import type { OpenIdSettings } from "../../../../src/console/console-security.ts";
import { serveLogins } from "./harness.ts";
import { LoginProvider } from "./login-provider.ts";

/** The headers of a browser behind a proxy with HTTPS. */
const PROXIED = { host: "quire.example", origin: "https://quire.example" };

/** Logins begin at one console, and finish at another. */
async function twoConsoles(t: TestContext, settings: Partial<OpenIdSettings> = {}) {
  const provider = await LoginProvider.start(t);
  const openId = {
    issuer: provider.issuer,
    audience: "console",
    clientId: "console",
    clientSecretFile: "",
    scopes: "email groups",
    ...settings,
  };
  const [first, second] = [await serveLogins(t, { openId }), await serveLogins(t, { openId })];
  provider.nowMs = () => second.clock.wallMs();
  provider.onToken = (jwt) => claimsOf(jwt)["aud"] === openId.audience && second.cluster.secrets.set(jwt, "oidc:cy");
  const begin = async (path = "/topics?order=size") => {
    const { json, setCookie } = await first.send("/api/login/redirect", PROXIED, { path });
    const url = new URL(json.location);
    return { url, setCookie, cookie: setCookie.split(";")[0] ?? "", query: provider.authorize(url).search };
  };
  const finish = ({ cookie, query }: { cookie: string; query: string }) =>
    second.send("/api/login/callback", { ...PROXIED, cookie }, { query });
  return { ...second, provider, openId, begin, finish };
}

test("a login behind a proxy begins at one broker, ends at another, and returns to its page", async (t) => {
  const { begin, finish, send } = await twoConsoles(t);
  const login = await begin();
  assert.deepEqual(
    ["redirect_uri", "scope", "response_type", "client_id"].map((name) => login.url.searchParams.get(name)),
    ["https://quire.example/login/callback", "openid email groups", "code", "console"],
  );
  assert.match(login.setCookie, /^__Host-quire-login=.*; Max-Age=600; Path=\/; HttpOnly; Secure; SameSite=Strict$/);
  const { json, headers } = await finish(login);
  const [removed = "", cookie = ""] = headers["set-cookie"] ?? [];
  assert.deepEqual(json, { location: "/topics?order=size" });
  assert.match(removed, /^__Host-quire-login=; Max-Age=0;/);
  assert.deepEqual((await send("/api/topics", { ...PROXIED, cookie })).json, { of: "oidc:cy" });
});

test("a redirect works only in the browser that has begun the login, and only with its own code", async (t) => {
  const { begin, finish, provider, cluster } = await twoConsoles(t);
  const [own, other] = [await begin(), await begin()];
  for (const cookie of ["", other.cookie, own.cookie.replace("__Host-", "")])
    assert.equal((await finish({ ...own, cookie })).status, 400);
  assert.equal((await finish({ ...own, query: `${own.query}&iss=another` })).status, 400);
  assert.match(
    (await finish({ ...own, query: own.query.replace(/code=[^&]+/, "error=access_denied") })).json.message,
    /refused the login: access_denied/,
  );
  assert.equal(provider.tokenRequests.length, 0);
  assert.match(
    (await finish({ ...own, query: own.query.replace(/^[^&]+/, other.query.split("&")[0] ?? "") })).json.message,
    /invalid_grant/,
  );
  assert.equal(cluster.connects.length, 0);
});

test("ID tokens of other logins are refused, and after five failures the provider is not asked", async (t) => {
  const { begin, finish, provider } = await twoConsoles(t);
  for (const [name, value] of Object.entries({
    nonce: undefined,
    iss: "another",
    aud: ["another"],
    azp: "another",
    exp: 1,
  })) {
    provider.claims = { aud: ["console", "another"], [name]: value };
    assert.match((await finish(await begin())).json.message, new RegExp(`does not fit this login: .*"${name}"`));
  }
  assert.deepEqual([(await finish(await begin())).status, provider.tokenRequests.length], [429, 5]);
});

test("a login returns only to a page of the console", async (t) => {
  const { begin, finish } = await twoConsoles(t);
  for (const path of [
    "//a.example",
    "/\\a.example",
    "/\t/a.example",
    "https://a.example",
    "/login/callback",
    `/${"a".repeat(5_000)}`,
  ]) {
    assert.deepEqual((await finish(await begin(path))).json, { location: "/" });
  }
});

test("the client secret is sent as the provider asks, and another audience gets the access token", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const clientSecretFile = join(folder, "secret");
  const { begin, finish, provider, clock } = await twoConsoles(t, { clientSecretFile, audience: "brokers" });
  assert.match((await finish(await begin())).json.message, /cannot read the client secret/);
  writeFileSync(clientSecretFile, "a:b\n");
  assert.equal((await finish(await begin())).status, 200);
  provider.discovery = { token_endpoint_auth_methods_supported: ["client_secret_post"] };
  await clock.advance(300_000);
  assert.equal((await finish(await begin())).status, 200);
  assert.deepEqual(
    provider.tokenRequests.map((request) => [request["authorization"], request["client_secret"]]),
    [
      [`Basic ${btoa("console:a%3Ab")}`, undefined],
      [undefined, "a:b"],
    ],
  );
});

test("a session renews its JWT shortly before the expiry, until the provider refuses", async (t) => {
  const { begin, finish, provider, clock, cluster } = await twoConsoles(t);
  await finish(await begin());
  const jwt = cluster.connects[0]?.jwt as () => Promise<string>;
  const secondsLeft = async (afterMs: number): Promise<number> => {
    await clock.advance(afterMs);
    const [, last] = await Promise.all([jwt(), jwt()]);
    return Number(claimsOf(last)["exp"]) - clock.wallMs() / 1_000;
  };
  assert.deepEqual(
    [await secondsLeft(200_000), await secondsLeft(50_000), await secondsLeft(900_000)],
    [100, 300, 300],
  );
  provider.refreshTokens.clear();
  assert.deepEqual([await secondsLeft(299_000), await secondsLeft(2_000), provider.tokenRequests.length], [1, -1, 4]);
});

test("a login page without HTTPS is refused until the provider is repaired", async (t) => {
  const { send, provider, clock } = await twoConsoles(t);
  provider.discovery = { authorization_endpoint: "about:blank" };
  assert.match(
    (await send("/api/login/redirect", PROXIED, {})).json.message,
    /has no authorization_endpoint with https:/,
  );
  provider.discovery = {};
  await clock.advance(5_000);
  assert.equal((await send("/api/login/redirect", PROXIED, {})).status, 200);
});

test("redirects, new passwords and new tokens need HTTPS", async (t) => {
  const { send, cluster } = await serveLogins(t, {
    openId: (await twoConsoles(t)).openId,
    authMode: "optional",
    allowPlaintext: false,
  });
  for (const path of ["login/redirect", "login/callback", "users", "users/update", "tokens"]) {
    assert.match((await send(`/api/${path}`, {}, { password: "a secret" })).json.message, /only over HTTPS/, path);
  }
  assert.equal(cluster.connects.length, 0);
});
