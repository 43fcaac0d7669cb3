import assert from "node:assert/strict";
import { test } from "node:test";
import type { Credentials } from "../../../../src/server/security/logins/login.ts";
import { settle } from "../../../support/fake-clock.ts";
import { connection, LoginFixture, password } from "./login-fixture.ts";

const right = password("alice", "first secret");

async function withAlice(): Promise<LoginFixture> {
  const fixture = new LoginFixture();
  await fixture.setPassword("alice", "first secret");
  return fixture;
}

const proofOf = (user: string): Credentials => ({
  kind: "password",
  user,
  hash: "sha512",
  proves: () => false,
});

/** Starts a login from the address of a fleet, whose refusal the test ignores. */
const startInFleet = (fixture: LoginFixture, credentials: Credentials): Promise<unknown> =>
  Promise.resolve(fixture.start(credentials, { ...connection(), isOfFleet: true })).catch(() => {});

test("outdated passwords of known and unknown users hold up no valid login from their address", async () => {
  const fixture = await withAlice();
  const retired = Array.from({ length: 120 }, (_, at) => `retired-${at}`);
  for (const user of [...retired.slice(10), "bob"]) await fixture.setPassword(user, "own secret");
  const inFleet = { ...connection(), isOfFleet: true };
  // The clock stands still, so a login that waits never ends.
  const refusals = retired.map((user) => startInFleet(fixture, password(user, `old secret of ${user}`)));
  assert.equal((await fixture.start(right, inFleet)).user, "alice");
  await Promise.all(refusals);
  // Unlike a password, a repeated proof cannot be recognized.
  for (const user of retired) void startInFleet(fixture, proofOf(user));
  assert.equal((await fixture.start(password("bob", "own secret"), inFleet)).user, "bob");
});

test("a guesser gets one quick attempt for a user, also with many attempts at once", async () => {
  const fixture = await withAlice();
  for (let at = 0; at < 10; at++) await assert.rejects(fixture.logIn(proofOf(`user-${at}`)));
  let checked = 0;
  const guess: Credentials = { kind: "password", user: "alice", hash: "sha512", proves: () => ++checked < 0 };
  for (let at = 0; at < 50; at++) void startInFleet(fixture, guess);
  for (const expected of [1, 2, 3]) {
    await settle();
    assert.equal(checked, expected);
    fixture.clock.advance(1_000);
  }
});

test("an address gets quick attempts for 1,000 names, and one more for each user who logs in", async () => {
  const fixture = await withAlice();
  const { sha256 = "", sha512 = "" } = fixture.view.access.user("alice")?.password ?? {};
  let checked = 0;
  const guessFor = async (user: string): Promise<void> => {
    fixture.view.access.apply({ kind: "set-user", user, password: { sha256, sha512 } });
    void startInFleet(fixture, { kind: "password", user, hash: "sha512", proves: () => ++checked < 0 });
    await settle();
  };
  await guessFor("first");
  await startInFleet(fixture, right);
  for (let at = 0; at < 1_010; at++) await guessFor(`user-${at}`);
  assert.equal(checked, 1_001);
});

test("a device whose password was corrected gets in, and after ten minutes it waits for no guesser", async () => {
  const fixture = await withAlice();
  await fixture.setPassword("bob", "own secret");
  for (const user of ["alice", "bob"]) await assert.rejects(fixture.logIn(password(user, "outdated")));
  await fixture.setPassword("bob", "outdated");
  assert.equal((await fixture.logIn(password("bob", "outdated"))).user, "bob");

  fixture.clock.advance(600_000);
  for (let at = 0; at < 50; at++) void startInFleet(fixture, proofOf("root"));
  await settle();
  // The clock stands still, so the guesses of the address never end.
  assert.equal((await fixture.start(right, { ...connection(), isOfFleet: true })).user, "alice");
});
