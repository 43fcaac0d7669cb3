import assert from "node:assert/strict";
import { createHook } from "node:async_hooks";
import { test } from "node:test";
import type { Credentials } from "../../../../src/server/security/logins/login.ts";
import { verifiersFor } from "../../../../src/server/security/logins/password-verifiers.ts";
import { refusal } from "../../../support/refusals.ts";
import { connection, LoginFixture, password } from "./login-fixture.ts";

const HOUR_MS = 3_600_000;

async function withAlice(): Promise<LoginFixture> {
  const fixture = new LoginFixture();
  await fixture.setPassword("alice", "first secret");
  return fixture;
}

const certificate = ({ clock }: LoginFixture, user: string): Credentials => ({
  kind: "certificate",
  user,
  expiresMs: clock.wallMs() + HOUR_MS,
});

test("a wrong password, an unknown user and a user without a password get the same answer", async () => {
  const fixture = await withAlice();
  fixture.view.access.apply({ kind: "set-user", user: "bob" });
  const messages = new Set<string>();
  for (const wrong of [
    password("alice", "first secreT"),
    password("alic", "efirst secret"),
    password("bob", ""),
    password("alice", ""),
  ]) {
    await fixture.logIn(password("alice", "first secret"));
    messages.add((await refusal("CREDENTIALS_REFUSED", () => fixture.logIn(wrong))).message);
  }
  assert.deepEqual([...messages], ["the user or the password is wrong"]);
});

test("a wrong password costs one derivation, also for an unknown user and during a rotation, and a known one costs none", async (context) => {
  const fixture = await withAlice();
  await fixture.setPassword("alice", "second secret", { keepOldPasswordMs: HOUR_MS });
  let derivations = 0;
  const hook = createHook({
    init(_id, type) {
      if (type === "PBKDF2REQUEST") derivations += 1;
    },
  }).enable();
  context.after(() => hook.disable());
  const costOf = async (credentials: Credentials, address: string): Promise<number> => {
    derivations = 0;
    await Promise.allSettled([
      fixture.start(credentials, connection(address)),
      fixture.start(credentials, connection(address)),
    ]);
    return derivations;
  };
  assert.equal(await costOf(password("alice", "wrong"), "10.0.0.1:1"), 1);
  assert.equal(await costOf(password("nobody", "wrong"), "10.0.0.1:1"), 1);
  assert.equal(await costOf(password("alice", "first secret"), "10.0.0.1:1"), 1);
  assert.equal(await costOf(password("alice", "first secret"), "10.0.0.2:1"), 0);
});

test("repeated calls log in without a promise, and are audited once for each connection and credential", async () => {
  const fixture = await withAlice();
  const token = fixture.createToken("alice");
  const [one, other] = [connection("10.0.0.1:1"), connection("10.0.0.1:2")];
  // More calls than a source may have attempts, so they must share one.
  await Promise.all(Array.from({ length: 500 }, () => fixture.start(password("alice", "first secret"), one)));
  for (const on of [one, other, one, other]) {
    for (const credentials of [password("alice", "first secret"), token])
      assert.ok(!(fixture.start(credentials, on) instanceof Promise));
  }
  assert.deepEqual(
    fixture.audited.map(({ event, caller, fields }) => [
      event,
      caller.principal,
      caller.credential,
      caller.address,
      fields,
    ]),
    [one, other].flatMap(({ address }) => [
      ["login", "alice", "password", address, {}],
      ["login", "alice", "token", address, { tokenId: token.id }],
    ]),
  );
  assert.equal(fixture.metrics.count("quire_logins_total", { credential: "password" }), 2);
});

test("a refusal is audited without the secret, and without a name that is no user", async () => {
  const fixture = await withAlice();
  const { id } = fixture.createToken("alice");
  const wrong: Credentials[] = [
    password("alice", "hunter2"),
    password("hunter2", "alice"),
    { kind: "token", secret: `quire_${id}_${"7".repeat(64)}` },
    { kind: "token", secret: "quire_hunter2" },
    { kind: "jwt", secret: "hunter2" },
  ];
  for (const credentials of wrong) await refusal("CREDENTIALS_REFUSED", () => fixture.logIn(credentials));
  assert.deepEqual(
    fixture.audited.map(({ event, caller }) => `${event} ${caller.principal}`),
    ["alice", undefined, "alice", undefined, undefined].map((user) => `login-refused ${user}`),
  );
  assert.doesNotMatch(JSON.stringify(fixture.audited), /hunter2|7777/);
  assert.equal(
    fixture.metrics.count("quire_logins_refused_total", { credential: "token", reason: "CREDENTIALS_REFUSED" }),
    2,
  );
});

test("after a rotation the former password logs in for a while, and its streams continue until a password is set without one", async () => {
  const fixture = await withAlice();
  const first = await fixture.logIn(password("alice", "first secret"));
  // The second call is a retry, which must not displace the first password.
  for (let call = 0; call < 2; call++)
    await fixture.setPassword("alice", "second secret", { keepOldPasswordMs: HOUR_MS });
  await fixture.logIn(password("alice", "first secret"), connection("10.0.0.2:1"));
  const second = await fixture.logIn(password("alice", "second secret"));

  fixture.clock.advance(HOUR_MS);
  await refusal("CREDENTIALS_REFUSED", () => fixture.logIn(password("alice", "first secret")));
  assert.deepEqual([first.refusal(), second.refusal()], [undefined, undefined]);

  await fixture.setPassword("alice", "second secret");
  assert.deepEqual([first.refusal()?.reason, second.refusal()], ["CREDENTIALS_REFUSED", undefined]);
  await fixture.setPassword("alice", "third secret");
  assert.equal(second.refusal()?.reason, "CREDENTIALS_REFUSED");
  await refusal("CREDENTIALS_REFUSED", () => fixture.logIn(password("alice", "second secret")));
});

test("a removed password is revoked", async () => {
  const fixture = await withAlice();
  const login = await fixture.logIn(password("alice", "first secret"));
  fixture.view.access.apply({ kind: "set-user", user: "alice", roles: ["staff"] });
  assert.equal(login.refusal(), undefined);
  fixture.view.access.apply({ kind: "set-user", user: "alice", password: null });
  assert.equal(login.refusal()?.reason, "CREDENTIALS_REFUSED");
  await refusal("CREDENTIALS_REFUSED", () => fixture.logIn(password("alice", "first secret")));
});

test("a user that is deleted and created again inherits no login", async () => {
  const fixture = await withAlice();
  const token = fixture.createToken("alice");
  const logins = [
    await fixture.logIn(password("alice", "first secret")),
    await fixture.logIn(token),
    await fixture.logIn(certificate(fixture, "alice")),
  ];
  fixture.view.access.apply({ kind: "delete-user", user: "alice" });
  await fixture.setPassword("alice", "first secret");
  assert.deepEqual(
    logins.map((login) => login.refusal()?.reason),
    Array(3).fill("CREDENTIALS_REFUSED"),
  );
  await refusal("CREDENTIALS_REFUSED", () => fixture.logIn(token));
  assert.equal((await fixture.logIn(password("alice", "first secret"))).refusal(), undefined);
});

test("a certificate logs in until it expires, if it names a stored user or an administrator", async () => {
  const fixture = await withAlice();
  for (const user of ["bob", "oidc:boss"])
    await refusal("CREDENTIALS_REFUSED", () => fixture.logIn(certificate(fixture, user)));
  const valid = [certificate(fixture, "alice"), certificate(fixture, "root")];
  for (const credentials of valid) assert.equal((await fixture.logIn(credentials)).credential, "certificate");
  fixture.clock.advance(HOUR_MS);
  for (const credentials of valid) await refusal("CREDENTIALS_EXPIRED", () => fixture.logIn(credentials));
});

test("a broker that has not read the metadata accepts only an administrator's certificate, and refuses nobody for good", async () => {
  const fixture = await withAlice();
  const token = fixture.createToken("alice");
  await fixture.logIn(password("alice", "first secret"));
  fixture.view.ready = false;
  for (const credentials of [
    password("alice", "first secret"),
    password("bob", "x"),
    token,
    certificate(fixture, "alice"),
    certificate(fixture, "bob"),
  ]) {
    await refusal("NOT_READY", () => fixture.logIn(credentials));
  }
  assert.equal((await fixture.logIn(certificate(fixture, "root"))).user, "root");
});

test("credentials that another broker has just created work at the first attempt", async () => {
  const fixture = await withAlice();
  const { access } = fixture.view;
  fixture.catchUp = () => fixture.setPassword("bob", "bob's secret").then(() => true);
  assert.equal((await fixture.logIn(password("bob", "bob's secret"))).user, "bob");

  const token = fixture.createToken("alice");
  const hash = access.userOfToken(token.id)?.tokens[0]?.hash ?? "";
  access.apply({ kind: "delete-token", user: "alice", id: token.id });
  fixture.catchUp = () =>
    access
      .changeAccess({ kind: "create-token", user: "alice", id: token.id, hash, description: "", lifetimeMs: 0 })
      .then(() => true);
  assert.equal((await fixture.logIn(token)).user, "alice");
});

test("a new password that arrives while it is being checked works for the earlier call and for a later one", async () => {
  const fixture = await withAlice();
  const verifiers = await verifiersFor({
    password: "second secret",
    present: undefined,
    isRotation: false,
    address: "",
  });
  const earlier = fixture.start(password("alice", "second secret"));
  // The derivation begins with the old salt, and cannot end before the next turn of the event loop.
  for (let tick = 0; tick < 100; tick++) await Promise.resolve();
  fixture.view.access.apply({ kind: "set-user", user: "alice", password: verifiers });
  const later = fixture.start(password("alice", "second secret"));
  for (const { user } of await Promise.all([earlier, later])) assert.equal(user, "alice");
});

test("a broker without a controller accepts the credentials that it knows, and answers NOT_READY for others", async () => {
  const fixture = await withAlice();
  fixture.catchUp = async () => false;
  await fixture.logIn(password("alice", "first secret"));
  await fixture.logIn(fixture.createToken("alice"));
  for (const unknown of [password("alice", "newer secret"), certificate(fixture, "bob")])
    await refusal("NOT_READY", () => fixture.logIn(unknown));
});
