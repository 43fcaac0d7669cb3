import assert from "node:assert/strict";
import { test } from "node:test";
import { type Alteration, verifiersOf } from "../../../../../src/protocols/kafka/listener/admin/access/scram-change.ts";
import { outcomeOf } from "../../../../../src/protocols/kafka/listener/admin/refusal.ts";
import { ErrorCode } from "../../../../../src/protocols/kafka/protocol/error-codes.ts";
import { LoginFixture, password } from "../../../../server/security/logins/login-fixture.ts";
import { upsertion } from "./upsertion.ts";

function setUp() {
  const fixture = new LoginFixture();
  const { access } = fixture.view;
  const alter = (...alterations: Alteration[]) =>
    access.apply(
      { kind: "set-user", user: "ann", verifiers: verifiersOf("ann", alterations, access.user("ann")?.password) },
      0,
    );
  const logIn = (text: string) => fixture.logIn(password("ann", text));
  const isRefused = (text: string) => assert.rejects(logIn(text), { reason: "CREDENTIALS_REFUSED" });
  return { fixture, alter, logIn, isRefused };
}

test("a password works with one mechanism, and a second mechanism ends no login", async () => {
  const { alter, logIn, isRefused } = setUp();
  alter(upsertion("ann", 2, "first"));
  const login = await logIn("first");
  alter(upsertion("ann", 1, "second"));
  await logIn("second");
  assert.equal(login.refusal(), undefined);
  alter({ name: "ann", mechanism: 2 });
  assert.equal(login.refusal()?.reason, "CREDENTIALS_REFUSED");
  await isRefused("first");
  alter({ name: "ann", mechanism: 1 });
  await isRefused("second");
});

test("one new credential revokes the whole password that Quire has set", async () => {
  const { fixture, alter, logIn, isRefused } = setUp();
  await fixture.setPassword("ann", "whole");
  alter(upsertion("ann", 2, "single"));
  await isRefused("whole");
  await logIn("single");
});

test("a password that Quire sets or removes revokes the credentials of both mechanisms", async () => {
  const { fixture, alter, logIn, isRefused } = setUp();
  alter(upsertion("ann", 1, "first"), upsertion("ann", 2, "second"));
  await fixture.setPassword("ann", "first");
  await isRefused("second");
  await logIn("first");
  alter(upsertion("ann", 2, "third"));
  fixture.view.access.apply({ kind: "set-user", user: "ann", password: null }, 0);
  await isRefused("third");
});

test("a salted password of another length is stored, as in Kafka, and is no password itself", async () => {
  const { fixture, alter, isRefused } = setUp();
  alter({ ...upsertion("ann", 2, "first"), saltedPassword: Buffer.from("not from PBKDF2") });
  assert.match(fixture.view.access.user("ann")?.password?.sha512 ?? "", /^SCRAM-SHA-512\$/);
  await isRefused("not from PBKDF2");
});

test("an invalid alteration is refused with Kafka's code", () => {
  const valid = upsertion("ann", 1, "secret");
  const cases: [string, Alteration[], number][] = [
    ["role:ann", [valid], ErrorCode.UNACCEPTABLE_CREDENTIAL],
    ["ann", [{ ...valid, iterations: 4_095 }], ErrorCode.UNACCEPTABLE_CREDENTIAL],
    ["ann", [{ ...valid, iterations: 16_385 }], ErrorCode.UNACCEPTABLE_CREDENTIAL],
    ["ann", [{ ...valid, salt: Buffer.alloc(0) }], ErrorCode.UNACCEPTABLE_CREDENTIAL],
    ["ann", [{ ...valid, saltedPassword: Buffer.alloc(0) }], ErrorCode.UNACCEPTABLE_CREDENTIAL],
    ["ann", [{ ...valid, mechanism: 0 }], ErrorCode.UNSUPPORTED_SASL_MECHANISM],
    ["ann", [valid, valid], ErrorCode.DUPLICATE_RESOURCE],
    ["ann", [{ name: "ann", mechanism: 1 }], ErrorCode.RESOURCE_NOT_FOUND],
  ];
  for (const [user, alterations, code] of cases) {
    assert.throws(
      () => verifiersOf(user, alterations, undefined),
      (error) => outcomeOf(error).errorCode === code,
    );
  }
});
