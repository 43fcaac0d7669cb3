import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import type { ClientGuards } from "../../../src/server/listener/client-guards.ts";
import { ClientSession } from "../../../src/server/listener/client-session.ts";
import { PLAINTEXT } from "../../../src/wire/tls/connection-security.ts";
import { settle } from "../../support/fake-clock.ts";
import { NO_LIMITS } from "../../support/quotas.ts";
import { guardsFixture, MESSAGES } from "./guards-fixture.ts";

const REQUEST = { clientId: "app", timeoutMs: 1_000 };
const STREAM = { clientId: "app", timeoutMs: Number.POSITIVE_INFINITY };
const READ_ORDERS = { operation: "read", resource: "topic", name: "orders" } as const;
const GONE = new QuireError("CANCELLED", "the client has gone");

function scene(overrides: Partial<ClientGuards> = {}) {
  const { fixture, guards, counts, scheduler } = guardsFixture(overrides);
  const { access } = fixture.view;
  for (const user of ["ada", "eve"]) access.apply({ kind: "set-user", user });
  const disconnects: string[] = [];
  let port = 0;
  const open = (): ClientSession => {
    const peer = { address: `client:${++port}`, security: PLAINTEXT };
    return new ClientSession(guards, fixture.clock, {
      ...peer,
      protocol: "toy",
      messages: MESSAGES,
      listing: { traffic: { bytesRead: 0, bytesWritten: 0 }, close() {} },
      disconnect: ({ reason }) => disconnects.push(reason),
    });
  };
  const rule = { ...READ_ORDERS, principal: "user:ada", deny: false };
  return {
    ...{ fixture, access, counts, disconnects, open, scheduler },
    allow: () => access.apply({ kind: "change-rules", add: [rule], remove: [] }),
    withdraw: () => access.apply({ kind: "change-rules", add: [], remove: [rule] }),
    events: (event: string) => fixture.audited.filter((each) => each.event === event),
    async loggedIn(token = fixture.createToken("ada")): Promise<ClientSession> {
      const session = open();
      await session.login.logIn(token, "app");
      return session;
    },
  };
}

test("a protocol that forgets the login gets no call, and a missing login is audited", async () => {
  const { open, events } = scene();
  const session = open();
  assert.throws(() => session.call("Read", REQUEST), { reason: "CREDENTIALS_REQUIRED" });
  await assert.rejects(session.login.logIn(undefined, ""), {
    reason: "CREDENTIALS_REQUIRED",
    message: MESSAGES.credentialsRequired,
  });
  assert.equal(events("login-refused").length, 1);
});

test("a valid secret is refused without TLS, and ignored if logins are off", async () => {
  await assert.rejects(scene({ allowPlaintext: false }).loggedIn(), { reason: "ENCRYPTION_REQUIRED" });
  const session = await scene({ logins: undefined, isRequired: false, allowPlaintext: false }).loggedIn();
  assert.equal(session.call("Read", REQUEST).caller.principal, undefined);
});

test("the user of a connection cannot change, nor can an anonymous client become one", async () => {
  const { fixture, open, loggedIn } = scene({ isRequired: false });
  const [named, anonymous] = [await loggedIn(), open()];
  await anonymous.login.logIn(undefined, "");
  await assert.rejects(anonymous.login.logIn(fixture.createToken("eve"), ""), /cannot change/);
  for (const secret of [fixture.createToken("eve"), undefined])
    await assert.rejects(named.login.logIn(secret, ""), /cannot change/);
  assert.equal(named.call("Read", REQUEST).caller.principal, "ada");
});

test("a revocation refuses the next call at once, and then ends the subscriptions and the connection", async () => {
  const { fixture, access, loggedIn, disconnects } = scene();
  const token = fixture.createToken("ada");
  const [session, closed] = [await loggedIn(token), await loggedIn(token)];
  const { signal } = session.call("Read", STREAM);
  closed.close(GONE);
  access.apply({ kind: "delete-token", user: "ada", id: token.id });
  assert.throws(() => session.call("Read", REQUEST), { reason: "CREDENTIALS_REFUSED" });
  fixture.clock.advance(2_000);
  assert.deepEqual([signal.reason.reason, disconnects], ["CREDENTIALS_REFUSED", ["CREDENTIALS_REFUSED"]]);
});

test("a request asks the controller once and audits 20 denials, but a subscription does both every time", async () => {
  const { loggedIn, counts, events } = scene();
  const session = await loggedIn();
  for (const [options, expected] of [[REQUEST, [1, 20]] as const, [STREAM, [31, 50]] as const]) {
    const call = session.call("Read", options);
    for (let at = 0; at < 30; at++) assert.equal(await call.may("read", "topic", `t${at}`), false);
    assert.deepEqual([counts.catchUps, events("denied").length], expected);
  }
  assert.equal(events("denied")[0]?.fields["method"], "toy/Read");
});

test("a rule that arrives while the controller is asked counts, and its withdrawal is reported once to the watches that remain", async () => {
  const { loggedIn, allow, withdraw } = scene();
  const call = (await loggedIn()).call("Read", STREAM);
  await assert.rejects(call.require([READ_ORDERS]) ?? assert.fail(), { reason: "PERMISSION_DENIED" });
  const required = call.require([READ_ORDERS]);
  allow();
  await required;
  const withdrawn: string[] = [];
  call.whenWithdrawn([READ_ORDERS], () => withdrawn.push("kept"));
  call.whenWithdrawn([READ_ORDERS], () => withdrawn.push("ended"))();
  for (const change of [withdraw, allow, withdraw]) change();
  await settle();
  assert.deepEqual(withdrawn, ["kept"]);
});

test("a turn waits for the debt of the client, and ends with the session, which frees its place among the connections", async () => {
  const { fixture, access, loggedIn } = scene();
  access.apply({
    kind: "set-quota",
    quota: { ...NO_LIMITS, user: "ada", clientId: "", bytesInPerSecond: 100, connections: 1 },
  });
  const [first, second] = [await loggedIn(), await loggedIn()];
  const call = first.call("Write", STREAM);
  assert.equal(call.turn({ bytesInPerSecond: 300 }), undefined);
  const abandoned = call.turn({ bytesInPerSecond: 1_000 }) ?? assert.fail();
  assert.throws(() => second.call("Write", STREAM), { reason: "THROTTLED" });
  first.close(GONE);
  await assert.rejects(abandoned, GONE);
  const turn = second.call("Write", STREAM).turn({ bytesInPerSecond: 1 }) ?? assert.fail();
  fixture.clock.advance(2_100);
  await turn;
});

test("the calls of a session share the lane of its user, which ends with the session", async () => {
  const { loggedIn, scheduler } = scene();
  const session = await loggedIn();
  assert.equal(session.call("Read", REQUEST).lane, session.lane);
  const lanes = () => Array.from(scheduler.loads().connections, ({ user, connection }) => `${user} ${connection}`);
  assert.deepEqual(lanes(), ["ada 1-000000-1"]);
  session.close(new QuireError("CANCELLED", "closed"));
  assert.deepEqual(lanes(), []);
});
