import assert from "node:assert/strict";
import { test } from "node:test";
import type { QuireError } from "../../../../src/base/errors.ts";
import type { Credentials } from "../../../../src/server/security/logins/login.ts";
import { settle } from "../../../support/fake-clock.ts";
import { refusal } from "../../../support/refusals.ts";
import { connection, LoginFixture, password } from "./login-fixture.ts";

const right = password("alice", "first secret");

async function withAlice(): Promise<LoginFixture> {
  const fixture = new LoginFixture();
  await fixture.setPassword("alice", "first secret");
  return fixture;
}

/** Returns how long a login from this host waits, whatever its outcome. */
async function delayOf(fixture: LoginFixture, credentials: Credentials, host: string): Promise<number> {
  const startMs = fixture.clock.monotonicMs();
  await fixture
    .logIn(credentials, connection(`${host}:1`))
    .catch((error: QuireError) => assert.equal(error.reason, "CREDENTIALS_REFUSED"));
  return fixture.clock.monotonicMs() - startMs;
}

const GROWING_DELAYS_MS = [0, 0, 0, 0, 0, 0, 125, 250, 500, 1_000, 1_000];

test("failed logins slow their address down, but no other one, and are forgiven later", async () => {
  const fixture = await withAlice();
  for (const [at, delayMs] of GROWING_DELAYS_MS.entries())
    assert.equal(await delayOf(fixture, password(`user-${at}`, "guess"), "10.0.0.9"), delayMs);
  assert.equal(await delayOf(fixture, { kind: "token", secret: "quire_guess" }, "10.0.0.9"), 1_000);
  assert.equal(await delayOf(fixture, fixture.createToken("alice"), "10.0.0.9"), 0);
  assert.equal(await delayOf(fixture, right, "10.0.0.1"), 0);
  fixture.clock.advance(100_000);
  assert.equal(await delayOf(fixture, password("bob", "guess"), "10.0.0.9"), 0);
});

test("guesses from many addresses are slowed down by user, whether or not it exists, and lock nobody out", async () => {
  const fixture = await withAlice();
  await fixture.logIn(right, connection("10.0.0.1:1"));
  for (const user of ["alice", "nobody"]) {
    for (const [at, delayMs] of GROWING_DELAYS_MS.slice(0, 10).entries())
      assert.equal(await delayOf(fixture, password(user, "guess"), `10.1.0.${at}`), delayMs);
  }
  assert.ok(!(fixture.start(right, connection("10.0.0.1:2")) instanceof Promise), "a known address does not wait");
  assert.equal(await delayOf(fixture, right, "10.0.0.2"), 1_000);
  assert.equal(fixture.audited.at(-1)?.event, "login");
});

test("the cache tells a guesser nothing, also at the user's own address, and the user's connection is not disturbed", async () => {
  const fixture = await withAlice();
  const [own, guesser] = [connection("10.0.0.1:1"), connection("10.0.0.1:2")];
  await fixture.logIn(right, own);
  const isImmediate = async (on: typeof own): Promise<boolean> => {
    const login = fixture.start(right, on);
    await settle();
    fixture.clock.advance(1_000);
    await login;
    return !(login instanceof Promise);
  };
  assert.equal(await isImmediate(connection("10.0.0.9:1")), false);

  for (let guess = 0; guess < 7; guess++)
    await refusal("CREDENTIALS_REFUSED", () => fixture.logIn(password("alice", `guess ${guess}`), guesser));
  assert.deepEqual([await isImmediate(guesser), await isImmediate(own)], [false, true]);
  // Behind a proxy, the guesser can share a connection on which the user has logged in.
  assert.equal(await isImmediate(guesser), false);
});

test("a slowed address can keep only a few calls waiting, and cancelled ones cost no time", async () => {
  const fixture = await withAlice();
  for (let guess = 0; guess < 10; guess++) await delayOf(fixture, password("alice", `guess ${guess}`), "10.0.0.9");
  const abort = new AbortController();
  const waiting = Array.from({ length: 100 }, (_, guess) =>
    fixture.start(password("alice", `next ${guess}`), connection("10.0.0.9:1"), abort.signal),
  );
  await refusal("THROTTLED", () => fixture.start(right, connection("10.0.0.9:1")));

  abort.abort();
  const outcomes = Promise.allSettled(waiting);
  fixture.clock.advance(1_000);
  const reasons = (await outcomes).map((outcome) => outcome.status === "rejected" && outcome.reason.reason);
  assert.deepEqual(reasons, ["CREDENTIALS_REFUSED", ...Array(99).fill("CANCELLED")]);
  assert.equal(await delayOf(fixture, right, "10.0.0.9"), 1_000);
});

test("SCRAM proofs are slowed down like passwords, except from an address that has proved the password and then guessed little", async () => {
  const fixture = await withAlice();
  const proof = (isRight: boolean): Credentials => ({
    kind: "password",
    user: "alice",
    hash: "sha512",
    proves: () => isRight,
  });
  await fixture.logIn(proof(true), connection("10.0.0.1:1"));
  for (const [at, delayMs] of GROWING_DELAYS_MS.entries())
    assert.equal(await delayOf(fixture, proof(false), `10.1.0.${at}`), delayMs);
  assert.equal(await delayOf(fixture, proof(true), "10.0.0.1"), 0);
  assert.equal(await delayOf(fixture, proof(true), "10.0.0.2"), 1_000);
  for (const _ of GROWING_DELAYS_MS) await delayOf(fixture, proof(false), "10.0.0.1");
  assert.equal(await delayOf(fixture, proof(true), "10.0.0.1"), 1_000);
});

test("a name without a password gets a salt of the usual form, which does not change", async () => {
  const { logins } = await withAlice();
  const [alice, nobody, again, other] = await Promise.all(
    ["alice", "nobody", "nobody", "other"].map((user) => logins.scramParameters(user, "sha256")),
  );
  assert.equal(nobody?.salt.length, alice?.salt.length);
  assert.deepEqual(again, nobody);
  assert.notDeepEqual(other, nobody);
});

test("correct passwords between guesses give a guesser no further guesses", async () => {
  const fixture = await withAlice();
  for (const at of GROWING_DELAYS_MS.keys()) await delayOf(fixture, password(`user-${at}`, "guess"), "10.0.0.9");
  for (const user of ["a", "b", "c"]) {
    await fixture.setPassword(user, "own secret");
    const ownMs = await delayOf(fixture, password(user, "own secret"), "10.0.0.9");
    assert.equal(ownMs + (await delayOf(fixture, password("alice", `guess ${user}`), "10.0.0.9")), 1_000);
  }
});

test("a repeated wrong password or token delays only its own refusal, and the password works once it is set", async () => {
  const fixture = await withAlice();
  for (const wrong of [password("alice", "next secret"), { kind: "token", secret: "quire_old" } as const]) {
    for (const _ of GROWING_DELAYS_MS) await delayOf(fixture, wrong, "10.0.0.9");
    assert.equal(await delayOf(fixture, wrong, "10.0.0.9"), 1_000);
  }
  assert.equal(await delayOf(fixture, right, "10.0.0.9"), 0);
  await fixture.setPassword("alice", "next secret");
  await fixture.logIn(password("alice", "next secret"), connection("10.0.0.9:1"));
});
