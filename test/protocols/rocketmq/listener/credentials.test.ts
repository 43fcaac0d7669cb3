import assert from "node:assert/strict";
import { test } from "node:test";
import { Metadata } from "@grpc/grpc-js";
import { describeUser } from "../../../../src/core/cluster/access-info.ts";
import { secretOf } from "../../../../src/protocols/rocketmq/listener/credentials.ts";
import { newAccessKey } from "../../../../src/server/security/logins/api-token.ts";
import { LoginFixture } from "../../../server/security/logins/login-fixture.ts";
import { refusal } from "../../../support/refusals.ts";
import { signedHeaders } from "../support/signed-headers.ts";

const HOUR_MS = 3_600_000;

const readerOf = (headers: Record<string, string>) => secretOf({ headers: Metadata.fromHttp2Headers(headers) });
const parse = (headers: Record<string, string>) => readerOf(headers)?.() ?? assert.fail("the call names no access key");

function withKey(lifetimeMs = 0) {
  const fixture = new LoginFixture();
  const key = newAccessKey();
  fixture.view.access.apply({ kind: "set-user", user: "shop" });
  fixture.view.access.apply(
    { kind: "create-token", user: "shop", ...key, description: "", lifetimeMs },
    fixture.clock.wallMs(),
  );
  const signed = (by: { id: string; secret: string } = key, aheadMs = 0) =>
    parse(signedHeaders(by, fixture.clock.wallMs() + aheadMs));
  return { fixture, key, signed };
}

test("the signatures of all official clients are understood", () => {
  // printf 20270131T235900Z | openssl dgst -sha1 -hmac secret
  const hmac = "2d575309d70c437392633656cdbad3c3a32489c8";
  const header = (key: string, signature: string): string =>
    `MQv2-HMAC-SHA1 Credential=${key}, SignedHeaders=x-mq-date-time, Signature=${signature}`;
  const calls = [header("key", hmac), header("key", hmac.toUpperCase()), header("key//Rocketmq", hmac)].map(
    (authorization) => ({
      authorization,
      "x-mq-date-time": "20270131T235900Z",
    }),
  );
  for (const call of [
    ...calls,
    signedHeaders({ id: "key", secret: "secret" }, "2027-02-01T07:59:00.123456789+08:00"),
  ]) {
    const { id, signedMs, isSignedWith } = parse(call);
    assert.deepEqual(
      [id, signedMs, isSignedWith("secret"), isSignedWith("secreT")],
      ["key", Date.UTC(2027, 0, 31, 23, 59), true, false],
    );
  }
});

test("a client that signs with an empty access key has no credentials", () => {
  assert.equal(readerOf({}), undefined);
  for (const id of ["", "//Rocketmq"]) assert.equal(readerOf(signedHeaders({ id, secret: "" }, 0)), undefined);
});

test("a malformed header is refused without being repeated", async () => {
  const key = { id: "hunter2", secret: "s" };
  const good = signedHeaders(key, 0);
  for (const headers of [
    { ...good, authorization: "Bearer hunter2" },
    { ...good, authorization: good.authorization.slice(0, -2) },
    { authorization: good.authorization },
    signedHeaders(key, "20271331T000000Z"),
    signedHeaders(key, "hunter2"),
  ]) {
    assert.doesNotMatch((await refusal("CREDENTIALS_REFUSED", async () => parse(headers))).message, /hunter2/);
  }
});

test("a signature with the local time of any zone logs in without waiting, and an older or later one is refused", async () => {
  const { fixture, key, signed } = withKey();
  for (const hours of [-12.2, 0, 14.2])
    assert.equal(Reflect.get(fixture.start(signed(key, hours * HOUR_MS)), "user"), "shop");
  for (const hours of [-12.3, 14.3]) {
    assert.match(
      (await refusal("CREDENTIALS_REFUSED", () => fixture.logIn(signed(key, hours * HOUR_MS)))).message,
      /correct the client's clock/,
    );
  }
});

test("a stream outlives its signature, but not the expiry or revocation of its key", async () => {
  const { fixture, key, signed } = withKey(100 * HOUR_MS);
  const login = await fixture.logIn(signed());
  fixture.clock.advance(99 * HOUR_MS);
  assert.equal(login.refusal(), undefined);
  fixture.view.access.apply({ kind: "delete-token", user: "shop", id: key.id });
  assert.match(login.refusal()?.message ?? "", /access key \w+ was revoked/);
  fixture.clock.advance(HOUR_MS);
  assert.equal(login.refusal()?.reason, "CREDENTIALS_EXPIRED");
});

test("an access key is no bearer token, and neither an API token nor its stored hash can sign", async () => {
  const { fixture, key, signed } = withKey();
  const token = fixture.createToken("shop");
  const hash = fixture.view.access.user("shop")?.tokens[1]?.hash ?? assert.fail();
  const bearers = [key.secret, `quire_${key.id}_${key.secret}`].map((secret) => ({ kind: "token", secret }) as const);
  for (const wrong of [...bearers, ...[token.secret, hash, ""].map((secret) => signed({ id: token.id, secret }))]) {
    await refusal("CREDENTIALS_REFUSED", () => fixture.logIn(wrong));
  }
});

test("a wrong secret and an unknown key get one answer, and neither the audit log nor a list has the secret", async () => {
  const { fixture, key, signed } = withKey();
  await fixture.logIn(signed());
  const wrong = await refusal("CREDENTIALS_REFUSED", () => fixture.logIn(signed({ ...key, secret: "wrong" })));
  const swapped = await refusal("CREDENTIALS_REFUSED", () => fixture.logIn(signed({ id: key.secret, secret: key.id })));
  assert.equal(wrong.message, swapped.message);
  assert.deepEqual(
    fixture.audited.map(({ event, caller }) => `${event} ${caller.principal}`),
    ["login shop", "login-refused shop", "login-refused undefined"],
  );
  assert.ok(
    !JSON.stringify([fixture.audited, [...fixture.view.access.users()].map(describeUser)]).includes(key.secret),
  );
});
