/**
 * The settings of the manual, against providers that have the defaults of Keycloak, Auth0, Microsoft Entra ID and
 * Google.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { silentLogger } from "../../../../src/base/ports.ts";
import { OpenIdProvider } from "../../../../src/console/api/login/openid-provider.ts";
import type { OpenIdSettings } from "../../../../src/console/console-security.ts";
import { JwtLogins, type JwtSettings } from "../../../../src/server/security/logins/jwt-logins.ts";
import { JwtVerifier } from "../../../../src/server/security/logins/jwt-verifier.ts";
import { signingKey } from "../../../server/security/logins/mock-provider.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { LoginProvider, type Traits } from "./login-provider.ts";

const [CLIENT, SECRET] = ["1-a.apps.example", "a-b_c"];
const hasScope = (query: URLSearchParams, scope: string): boolean =>
  query.get("scope")?.split(" ").includes(scope) === true;
const OFFLINE = "profile email offline_access";

const keycloak = (...mappedAudiences: string[]): Traits => ({
  path: "/realms/main",
  namesIssuer: true,
  discovery: { authorization_response_iss_parameter_supported: true },
  accessClaims: () => ({ typ: "Bearer", aud: [...mappedAudiences, "account"], realm_access: { roles: ["ops"] } }),
});
const auth0: Traits = {
  path: "/",
  accepts: ({ client_secret: secret }) => secret === SECRET,
  refuses: (query) => query.has("audience") && query.get("audience") !== "https://api.example",
  accessClaims: (query) =>
    query.has("audience") ? { aud: [query.get("audience"), "https://tenant.example/userinfo"] } : undefined,
  renews: (query) => hasScope(query, "offline_access"),
};
const entra = (tokenVersion: 1 | 2): Traits => ({
  path: "/tenant/v2.0",
  discovery: { cloud_instance_name: "microsoftonline.com" },
  // Microsoft does not document this parameter, so the console must not depend on its treatment.
  refuses: (query) => query.has("audience"),
  accessClaims(query) {
    const iss = "https://sts.windows.net/tenant/";
    return hasScope(query, "api/.default")
      ? { aud: "api", roles: ["ops"], ...(tokenVersion === 1 && { iss }) }
      : { aud: "graph", iss };
  },
  renews: (query) => hasScope(query, "offline_access"),
});
const google: Traits = {
  namesIssuer: true,
  accepts: ({ authorization }) => authorization === `Basic ${btoa(`${CLIENT}:${SECRET}`)}`,
  refuses: (query) => hasScope(query, "offline_access"),
  accessClaims: () => undefined,
  renews: (query) => query.get("access_type") === "offline" && query.get("prompt") === "consent",
};

/** Logs in, renews the JWT, and returns the user and the roles that a broker finds in it. */
async function logIn(
  t: TestContext,
  traits: Traits,
  own: Partial<OpenIdSettings & JwtSettings> = {},
): Promise<string[]> {
  const [server, clock, folder] = [
    await LoginProvider.start(t, traits),
    new FakeClock(),
    mkdtempSync(join(tmpdir(), "quire-test-")),
  ];
  t.after(() => rmSync(folder, { recursive: true }));
  const ports = { clock, logger: silentLogger, nowMs: () => clock.wallMs() };
  server.nowMs = ports.nowMs;
  server.claims = { aud: CLIENT, email: "cy@example.com", email_verified: true };
  server.discovery = {
    ...traits.discovery,
    token_endpoint_auth_methods_supported: ["client_secret_post", "client_secret_basic"],
  };
  const settings = {
    issuer: server.issuer,
    audience: CLIENT,
    clientId: CLIENT,
    clientSecretFile: join(folder, "secret"),
    scopes: "profile email",
    ...own,
  };
  writeFileSync(settings.clientSecretFile, SECRET);
  const provider = new OpenIdProvider(settings, ports);
  const values = { state: "s", nonce: "n", verifier: "v", redirectUri: "https://quire.example/login/callback" };
  const redeem = await provider.accept(server.authorize(new URL(await provider.loginUrl(values))).searchParams, values);
  const { jwt } = await provider.refresh((await redeem()).refreshToken);
  const { user, roles } = await new JwtLogins(
    { keysUrl: "", userClaim: "sub", rolesClaim: "", missingRoles: "none", ...settings },
    ports,
  ).check(jwt, "test");
  return [user, ...(roles ?? [])];
}

test("Keycloak works with its ID token, and with an audience mapper", async (t) => {
  assert.deepEqual(await logIn(t, keycloak()), ["oidc:cy"]);
  assert.deepEqual(await logIn(t, keycloak("api"), { audience: "api", rolesClaim: "realm_access.roles" }), [
    "oidc:cy",
    "oidc:ops",
  ]);
  await assert.rejects(logIn(t, keycloak(), { audience: "api" }), /is for \["account"\].*audience mapper/);
});

test("Keycloak works for a client that excludes the issuer from redirects", async (t) => {
  assert.deepEqual(await logIn(t, { ...keycloak(), namesIssuer: false }), ["oidc:cy"]);
});

test("a refusal of the audience names the setting that leaves it out", async (t) => {
  const strict: Traits = {
    ...keycloak("api"),
    refuses: (query) => query.has("audience"),
    refusal: "the audience is not allowed",
  };
  await assert.rejects(logIn(t, strict, { audience: "api" }), /set jwt.loginParameters to audience=/);
  assert.deepEqual(await logIn(t, strict, { audience: "api", loginParameters: "audience=" }), ["oidc:cy"]);
});

test("Auth0 is asked for an audience only if that is an API", async (t) => {
  const api = { audience: "https://api.example", scopes: OFFLINE };
  assert.deepEqual(await logIn(t, auth0, { scopes: OFFLINE }), ["oidc:cy"]);
  assert.deepEqual(await logIn(t, auth0, api), ["oidc:cy"]);
  await assert.rejects(logIn(t, auth0, { ...api, loginParameters: "audience=" }), /access_token is not a JWT/);
});

test("Entra ID works with its ID token, and with a scope of an API that has version 2", async (t) => {
  const api = { audience: "api", scopes: `${OFFLINE} api/.default`, rolesClaim: "roles" };
  assert.deepEqual(await logIn(t, entra(1), { scopes: OFFLINE }), ["oidc:cy"]);
  assert.deepEqual(await logIn(t, entra(2), api), ["oidc:cy", "oidc:ops"]);
  await assert.rejects(logIn(t, entra(2), { audience: "api" }), /a scope of the API/);
  await assert.rejects(logIn(t, entra(1), api), /requestedAccessTokenVersion/);
});

test("Google renews a session with its own parameters, which cannot replace those of the protocol", async (t) => {
  assert.deepEqual(
    await logIn(t, google, { userClaim: "email", loginParameters: "access_type=offline&prompt=consent&nonce=x" }),
    ["oidc:cy@example.com"],
  );
  await assert.rejects(logIn(t, google, { audience: "api" }), /jwt.audience equals jwt.clientId/);
});

test("only Google's issuer may lack its scheme", async () => {
  const key = await signingKey("a");
  const verify = async (iss: string) =>
    new JwtVerifier([key.jwk]).verify(await key.sign({ iss, aud: "a", exp: 100 }), {
      issuer: `https://${iss}`,
      audience: "a",
      nowMs: 0,
    });
  assert.ok(await verify("accounts.google.com"));
  await assert.rejects(verify("login.example"), { reason: "CREDENTIALS_REFUSED" });
});
