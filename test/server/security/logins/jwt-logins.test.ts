import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { SignJWT, UnsecuredJWT } from "jose";
import type { JwtSettings } from "../../../../src/server/security/logins/jwt-logins.ts";
import type { Login } from "../../../../src/server/security/logins/login.ts";
import { refusal } from "../../../support/refusals.ts";
import { until } from "../../../support/until.ts";
import { connection, LoginFixture } from "./login-fixture.ts";
import { MockProvider, signingKey } from "./mock-provider.ts";

const MINUTE_MS = 60_000;
const [first, second] = await Promise.all([signingKey("first"), signingKey("second", "RS256")]);

async function start(context: TestContext, settings: (issuer: string) => Partial<JwtSettings> = () => ({})) {
  const provider = await MockProvider.start(first);
  context.after(() => provider.close());
  const fixture = new LoginFixture({ issuer: provider.issuer, ...settings(provider.issuer) });
  const { clock } = fixture;
  const claims = (change: object = {}) => ({
    iss: provider.issuer,
    aud: "quire",
    sub: "Ann",
    exp: clock.wallMs() / 1_000 + 3_600,
    ...change,
  });
  let hosts = 0;
  /**
   * Each login has a new address and comes a second after the last one, so that it waits neither for the throttle nor
   * for a download.
   */
  const logIn = async (secret: string | Promise<string>): Promise<Login> => {
    clock.advance(1_000);
    return await fixture.start({ kind: "jwt", secret: await secret }, connection(`10.0.0.${++hosts}:1`));
  };
  return { provider, fixture, clock, claims, logIn };
}

test("a JWT logs in with its user and roles, is verified once, and is refused from its expiry on", async (context) => {
  const { provider, fixture, clock, claims, logIn } = await start(context);
  const secret = await first.sign(
    claims({ aud: ["other", "quire"], groups: ["Dev Team", 7, "", "ops", "ops"], exp: clock.wallMs() / 1_000 + 100 }),
  );
  const login = await logIn(secret);
  assert.deepEqual([login.user, login.credential, login.roles], ["oidc:Ann", "jwt", ["oidc:Dev Team", "oidc:ops"]]);
  assert.equal(fixture.start({ kind: "jwt", secret }), login);
  assert.deepEqual(provider.requests, ["/realm/.well-known/openid-configuration", "/realm/keys"]);

  clock.advance(99_000);
  assert.equal(login.refusal()?.reason, "CREDENTIALS_EXPIRED");
  await refusal("CREDENTIALS_EXPIRED", () => logIn(secret));
  await refusal("CREDENTIALS_EXPIRED", () => logIn(first.sign(claims({ exp: 1 }))));
});

test("each wrong JWT is refused with its problem", async (context) => {
  const { clock, claims, logIn } = await start(context);
  const publicKeyAsSecret = Buffer.from(JSON.stringify(first.jwk));
  const wrong: [RegExp, string | Promise<string>][] = [
    [/claim iss/, first.sign(claims({ iss: "https://other.example" }))],
    [/claim aud/, first.sign(claims({ aud: "other" }))],
    [/claim aud/, first.sign(claims({ aud: undefined }))],
    [/claim exp/, first.sign(claims({ exp: undefined }))],
    [/claim nbf/, first.sign(claims({ nbf: clock.wallMs() / 1_000 + 600 }))],
    [/claim sub/, first.sign(claims({ sub: undefined }))],
    [/claim sub/, first.sign(claims({ sub: "Ann\nBob" }))],
    [/257 roles/, first.sign(claims({ groups: Array.from({ length: 257 }, (_, at) => `role-${at}`) }))],
    [/not signed with a key of the provider/, (await signingKey("first")).sign(claims())],
    [/not signed with a key of the provider/, second.sign(claims())],
    [/algorithm/, new SignJWT(claims()).setProtectedHeader({ alg: "HS256", kid: "first" }).sign(publicKeyAsSecret)],
    [/algorithm/, new UnsecuredJWT(claims()).encode()],
    [/neither/, "not.a.jwt"],
  ];
  for (const [problem, secret] of wrong)
    assert.match((await refusal("CREDENTIALS_REFUSED", () => logIn(secret))).message, problem);
});

test("a new key works at once, and a withdrawn one ends its logins after the next download", async (context) => {
  const { provider, clock, claims, logIn } = await start(context);
  const secret = await first.sign(claims());
  const old = await logIn(secret);
  provider.keys = [first, second];
  const rotated = await logIn(second.sign(claims()));
  assert.equal(old.refusal(), undefined);

  provider.keys = [second];
  clock.advance(5 * MINUTE_MS);
  await until(() => old.refusal()?.reason === "CREDENTIALS_REFUSED");
  assert.equal(rotated.refusal(), undefined);
  await refusal("CREDENTIALS_REFUSED", () => logIn(secret));
});

test("a new key with the id of its predecessor works at once", async (context) => {
  const { provider, claims, logIn } = await start(context);
  await logIn(first.sign(claims()));
  const successor = await signingKey("first");
  provider.keys = [successor];
  assert.equal((await logIn(successor.sign(claims()))).user, "oidc:Ann");
});

test("a key that was withdrawn while no JWT was used is refused from the first login on", async (context) => {
  const { provider, fixture, clock, claims, logIn } = await start(context);
  const [known, unseen] = await Promise.all([first.sign(claims()), first.sign(claims({ sub: "Bob" }))]);
  await logIn(known);
  provider.keys = [second];
  clock.advance(30 * MINUTE_MS);
  await Promise.all(
    [known, unseen].map((secret) =>
      refusal("CREDENTIALS_REFUSED", async () => await fixture.start({ kind: "jwt", secret })),
    ),
  );
});

test("keys without ids rotate too", async (context) => {
  const { provider, claims, logIn } = await start(context);
  const [one, other] = await Promise.all([signingKey(undefined), signingKey(undefined)]);
  provider.keys = [one];
  await logIn(one.sign(claims()));
  provider.keys = [one, other];
  assert.equal((await logIn(other.sign(claims()))).user, "oidc:Ann");
});

for (const kid of [undefined, "reused"]) {
  test(`a withdrawn key ends its logins if its successor has ${kid === undefined ? "no id either" : "the same id"}`, async (context) => {
    const { provider, clock, claims, logIn } = await start(context);
    const [one, other] = await Promise.all([signingKey(kid), signingKey(kid)]);
    provider.keys = [one, other];
    const [old, rotated] = [await logIn(one.sign(claims())), await logIn(other.sign(claims()))];
    provider.keys = [{ ...other, jwk: { ...other.jwk, use: "sig" } }];
    clock.advance(5 * MINUTE_MS);
    // This login waits for the download.
    await logIn(other.sign(claims()));
    assert.deepEqual([old.refusal()?.reason, rotated.refusal()], ["CREDENTIALS_REFUSED", undefined]);
  });
}

test("while the provider is down, known keys work, and an unknown key gets an error that can be retried", async (context) => {
  const { provider, fixture, clock, claims, logIn } = await start(context);
  await logIn(first.sign(claims()));
  provider.keys = [first, second];
  provider.isDown = true;
  clock.advance(60 * MINUTE_MS);
  await logIn(first.sign(claims()));
  await refusal("NOT_READY", () => logIn(second.sign(claims())));
  assert.equal(fixture.warnings.length, 1);

  provider.isDown = false;
  await logIn(second.sign(claims()));
});

test("JWTs with unknown keys share a download, which waits for a second after the last one", async (context) => {
  const { provider, fixture, clock, claims, logIn } = await start(context, (issuer) => ({ keysUrl: `${issuer}/keys` }));
  await logIn(first.sign(claims()));
  provider.keys = [second];
  const secrets = await Promise.all(["a", "b", "c"].map((sub) => second.sign(claims({ sub }))));
  const logins = Promise.all(secrets.map((secret) => fixture.start({ kind: "jwt", secret })));
  await until(() => clock.timers > 0);
  assert.equal(provider.requests.length, 1);
  clock.advance(1_000);
  await logins;
  assert.deepEqual(provider.requests, ["/realm/keys", "/realm/keys"]);
});

test("a discovery document of another issuer, or with keys outside HTTP, is not followed", async (context) => {
  const { provider, claims, logIn } = await start(context);
  for (const discovery of [
    { issuer: `${provider.issuer}/other` },
    { jwks_uri: `data:application/json,${JSON.stringify({ keys: [first.jwk] })}` },
  ]) {
    provider.discovery = discovery;
    await refusal("NOT_READY", () => logIn(first.sign(claims())));
  }
});

test("claims can be nested, and an email address must not be unverified", async (context) => {
  const { claims, logIn } = await start(context, () => ({ userClaim: "email", rolesClaim: "realm_access.roles" }));
  const { user, roles } = await logIn(first.sign(claims({ email: "ann@example.com", realm_access: { roles: "ops" } })));
  assert.deepEqual([user, roles], ["oidc:ann@example.com", ["oidc:ops"]]);
  await refusal("CREDENTIALS_REFUSED", () =>
    logIn(first.sign(claims({ email: "ann@example.com", email_verified: false }))),
  );
});

test("a broker that has not read the metadata accepts only the JWT of an administrator", async (context) => {
  const { fixture, claims, logIn } = await start(context);
  fixture.view.ready = false;
  await refusal("NOT_READY", () => logIn(first.sign(claims())));
  assert.equal((await logIn(first.sign(claims({ sub: "boss" })))).user, "oidc:boss");
});

test("only access tokens and ID tokens log in", async (context) => {
  const { claims, logIn } = await start(context);
  for (const typ of ["JWT", "at+jwt", "application/AT+JWT"])
    await logIn(first.sign(claims({ typ: "Bearer" }), { typ }));
  const others = [
    ...["logout+jwt", "secevent+jwt", "application/dpop+jwt"].map((typ) => first.sign(claims(), { typ })),
    first.sign(claims({ events: { "http://schemas.openid.net/event/backchannel-logout": {} } })),
    first.sign(claims({ typ: "Refresh" })),
  ];
  for (const secret of others)
    assert.match((await refusal("CREDENTIALS_REFUSED", () => logIn(secret))).message, /an access token or an ID token/);
});

test("an access token of Cognito names its audience in client_id, and no other token does", async (context) => {
  const { claims, logIn } = await start(context);
  const cognito = { aud: undefined, token_use: "access", client_id: "quire" };
  assert.equal((await logIn(first.sign(claims(cognito)))).user, "oidc:Ann");
  for (const change of [{ client_id: "other" }, { token_use: "id" }, { token_use: undefined }, { aud: "other" }]) {
    assert.match(
      (await refusal("CREDENTIALS_REFUSED", () => logIn(first.sign(claims({ ...cognito, ...change }))))).message,
      /jwt.audience/,
    );
  }
});

test("a JWT that only refers to its roles is refused", async (context) => {
  const { claims, logIn } = await start(context, () => ({ missingRoles: "none" }));
  for (const overage of [{ _claim_names: { groups: "src1" } }, { hasgroups: true }]) {
    assert.match(
      (await refusal("CREDENTIALS_REFUSED", () => logIn(first.sign(claims(overage))))).message,
      /left the claim groups out/,
    );
  }
  await logIn(first.sign(claims({ _claim_names: { address: "src1" } })));
});

for (const [settings, expected] of [
  [{}, [true, true, true, true, false, false]],
  [{ missingRoles: "none" }, [false, false, true, true, false, false]],
  [{ rolesClaim: "" }, [false, false, false, false, false, false]],
] as const) {
  test(`with the settings ${JSON.stringify(settings)}, roles are unknown if their claim says too little`, async (context) => {
    const { claims, logIn } = await start(context, () => settings);
    const areUnknown: boolean[] = [];
    for (const groups of [undefined, null, { ops: {} }, ["ops", 7], [], "ops"]) {
      areUnknown.push((await logIn(first.sign(claims({ groups })))).hasUnknownRoles === true);
    }
    assert.deepEqual(areUnknown, expected);
  });
}

test("a slow provider delays a known key once by a second, and an unknown key works when the provider has answered", async (context) => {
  const { provider, fixture, clock, claims, logIn } = await start(context, (issuer) => ({ keysUrl: `${issuer}/keys` }));
  const [known, other, rotated] = await Promise.all([
    first.sign(claims()),
    first.sign(claims({ sub: "Bob" })),
    second.sign(claims()),
  ]);
  await logIn(known);
  let answer = (): void => {};
  provider.delay = new Promise((resolve) => {
    answer = resolve;
  });
  provider.keys = [first, second];
  clock.advance(30 * MINUTE_MS);
  const delayed = fixture.start({ kind: "jwt", secret: known });
  await until(() => provider.requests.length === 2);
  clock.advance(1_000);
  await delayed;
  await fixture.start({ kind: "jwt", secret: other });

  const source = connection();
  const timers = clock.timers;
  for (let attempt = 0; attempt < 2; attempt++) {
    const waiting = refusal("NOT_READY", async () => await fixture.start({ kind: "jwt", secret: rotated }, source));
    await until(() => clock.timers > timers);
    clock.advance(4_000);
    await waiting;
  }
  assert.equal(fixture.audited.filter(({ event }) => event === "login-refused").length, 1);
  answer();
  assert.equal((await fixture.start({ kind: "jwt", secret: rotated }, source)).user, "oidc:Ann");
  assert.deepEqual(fixture.warnings, []);
});
