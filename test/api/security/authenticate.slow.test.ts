import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { createMethodTable } from "../../../src/api/method-table.ts";
import type { Reason } from "../../../src/base/errors.ts";
import { MIB } from "../../../src/base/limits.ts";
import type { ActiveCall } from "../../../src/server/listener/grpc/active-call.ts";
import { type AuthenticateOptions, authenticate } from "../../../src/server/listener/grpc/authenticate.ts";
import { refusePlaintextSecrets } from "../../../src/server/listener/grpc/refuse-plaintext-secrets.ts";
import { setConnection } from "../../../src/wire/server/call-connection.ts";
import type { ConnectionSecurity } from "../../../src/wire/tls/connection-security.ts";
import { LoginFixture } from "../../server/security/logins/login-fixture.ts";
import { MockProvider, signingKey } from "../../server/security/logins/mock-provider.ts";
import { refusal } from "../../support/refusals.ts";
import { type Stream, Stubs, until } from "../../support/stubs.ts";
import { failure, PlainClient } from "../../system/plain-client.ts";
import { startEdge } from "../edge-fixture.ts";

const basic = (text: string) => ({ authorization: `Basic ${Buffer.from(text).toString("base64")}` });
const bearer = (secret: string) => ({ authorization: `Bearer ${secret}` });

async function start(context: TestContext, options: Partial<AuthenticateOptions> = {}, issuer = "") {
  const fixture = new LoginFixture({ issuer });
  await fixture.setPassword("alice", "ü: a secret");
  let closedConnections = 0;
  const whenDisconnected = (address: string, closed: () => void): void =>
    edge.server.whenDisconnected(address, () => {
      closedConnections += 1;
      closed();
    });
  const step = authenticate(fixture.logins, {
    isRequired: true,
    allowPlaintext: true,
    rules: createMethodTable(),
    whenDisconnected,
    ...options,
  });
  /** What the step learns about the connections of the next calls, which really have no TLS. */
  const pretended: { connection?: ConnectionSecurity } = {};
  const login: typeof step = (call) => {
    if (pretended.connection !== undefined) setConnection(call.headers, pretended.connection);
    return step(call);
  };
  const edge = await startEdge(context, {
    login,
    steps: [refusePlaintextSecrets({ allowPlaintext: false }, createMethodTable())],
    limits: { streamsMax: 10 },
  });
  const whoIs = async (metadata: Record<string, string> = {}): Promise<string> => {
    const { user, credential } = await edge.stubs.ask("SecurityService.GetCaller", {}, { metadata });
    return `${user} ${credential}`;
  };
  return { ...edge, fixture, whoIs, pretended, closedConnections: () => closedConnections };
}

test("the header authorization names the caller, and each wrong one is refused on unary calls and streams", async (context) => {
  const { fixture, stubs, whoIs } = await start(context);
  const expired = fixture.createToken("alice", 1);
  assert.equal(await whoIs(basic("alice:ü: a secret")), "alice password");
  assert.equal(await whoIs({ authorization: `bearer ${fixture.createToken("alice").secret}` }), "alice token");
  const wrong: [Reason, Record<string, string>][] = [
    ["CREDENTIALS_REQUIRED", {}],
    ["CREDENTIALS_REFUSED", basic("alice:hunter2")],
    ["CREDENTIALS_REFUSED", basic("hunter2")],
    ["CREDENTIALS_REFUSED", { authorization: "Basic hunter2!" }],
    ["CREDENTIALS_REFUSED", { authorization: "hunter2" }],
    ["CREDENTIALS_REFUSED", bearer("quire_hunter2")],
    ["CREDENTIALS_REFUSED", bearer("hunter2")],
    ["CREDENTIALS_EXPIRED", bearer(expired.secret)],
  ];
  for (const [reason, headers] of wrong) {
    // Earlier failures are forgiven, so nothing waits for the clock.
    fixture.clock.advance(60_000);
    assert.doesNotMatch((await refusal(reason, () => whoIs(headers))).message, /hunter2/);
    await stubs.open("ProduceService.Produce", undefined, headers).endsWith(reason);
  }
});

test("a request is decoded only after its login is accepted", async (context) => {
  const { fixture, stubs } = await start(context);
  const cut = Buffer.from("0affffff", "hex");
  const logins: [Reason, Record<string, string>][] = [
    ["CREDENTIALS_REQUIRED", {}],
    ["CREDENTIALS_REFUSED", bearer("quire_unknown")],
    ["INVALID_FIELD", bearer(fixture.createToken("alice").secret)],
  ];
  for (const method of ["ProduceService/Append", "ClusterService/WatchMetadata", "ProduceService/Produce"]) {
    for (const [reason, headers] of logins) {
      const stream = stubs.openRaw(`/quire.v1.${method}`, headers);
      stream.call.end(cut);
      await stream.endsWith(reason);
    }
  }
});

test("where logins are optional, only a call without credentials is anonymous", async (context) => {
  const { whoIs } = await start(context, { isRequired: false });
  assert.equal(await whoIs(), " ");
  await refusal("CREDENTIALS_REFUSED", () => whoIs(basic("alice:hunter2")));
});

test("without TLS, credentials are refused, and so are new passwords and tokens", async (context) => {
  const { fixture, stubs, whoIs } = await start(context, { isRequired: false, allowPlaintext: false });
  for (const headers of [basic("alice:ü: a secret"), bearer(fixture.createToken("alice").secret)])
    await refusal("ENCRYPTION_REQUIRED", () => whoIs(headers));
  await refusal("ENCRYPTION_REQUIRED", () =>
    stubs.ask("SecurityService.SetUser", { name: "bob", password: "bob's secret" }),
  );
  await refusal("ENCRYPTION_REQUIRED", () => stubs.ask("SecurityService.CreateToken", { user: "bob" }));
  // A request without a secret reaches its handler.
  await refusal("INVALID_NAME", () => stubs.ask("SecurityService.SetUser", { name: "*" }));
});

test("a certificate names the caller of a call without the header, until it expires, and a wrong one is never anonymous", async (context) => {
  const { fixture, stubs, whoIs, pretended } = await start(context, { isRequired: false, allowPlaintext: false });
  pretended.connection = {
    isEncrypted: true,
    certificate: { user: "root", expiresMs: fixture.clock.wallMs() + 1_000 },
  };
  assert.equal(await whoIs(), "root certificate");
  assert.equal(await whoIs(basic("alice:ü: a secret")), "alice password");
  await refusal("CREDENTIALS_REFUSED", () => whoIs(basic("root:hunter2")));
  const stream = stubs.open("ClusterService.WatchMetadata", {});
  await stream.next();
  fixture.clock.advance(5_000);
  await stream.endsWith("CREDENTIALS_EXPIRED");

  pretended.connection = { isEncrypted: true, certificate: undefined, certificateProblem: "it has expired" };
  await refusal("CREDENTIALS_EXPIRED", () => whoIs());
  pretended.connection = { isEncrypted: true, certificate: undefined, certificateProblem: "it belongs to a broker" };
  await refusal("CREDENTIALS_REFUSED", () => whoIs());
});

test("a stream or a waiting fetch ends within seconds when its credentials are revoked or expire, and other streams continue", async (context) => {
  const key = await signingKey("key");
  const provider = await MockProvider.start(key);
  context.after(() => provider.close());
  const { fixture, stubs, view, lead } = await start(context, {}, provider.issuer);
  const { clock } = fixture;
  const [revoked, brief, lasting] = [
    fixture.createToken("alice"),
    fixture.createToken("alice", 7_000),
    fixture.createToken("alice"),
  ];
  const jwt = await key.sign({ iss: provider.issuer, aud: "quire", sub: "ann", exp: clock.wallMs() / 1_000 + 12 });
  const open = async (headers: Record<string, string>): Promise<Stream> => {
    const stream = stubs.open("ClusterService.WatchMetadata", {}, headers);
    await stream.next();
    return stream;
  };
  view.addTopic("orders");
  lead("orders", 0);
  const fetch = stubs.ask(
    "FetchService.Fetch",
    { topic: "orders", maxWaitMs: 30_000 },
    { metadata: bearer(revoked.secret) },
  );
  const fetchEnds = refusal("CREDENTIALS_REFUSED", () => fetch);
  await until(() => fixture.audited.length === 1);
  const ofRevoked = await open(bearer(revoked.secret));
  const [ofBrief, ofJwt, ofLasting] = [
    await open(bearer(brief.secret)),
    await open(bearer(jwt)),
    await open(bearer(lasting.secret)),
  ];
  const ofPassword = await open(basic("alice:ü: a secret"));
  const steps: [Stream, Reason, () => unknown][] = [
    [
      ofRevoked,
      "CREDENTIALS_REFUSED",
      () => fixture.view.access.apply({ kind: "delete-token", user: "alice", id: revoked.id }),
    ],
    [
      ofBrief,
      "CREDENTIALS_EXPIRED",
      () => fixture.setPassword("alice", "rotated secret", { keepOldPasswordMs: 1_000 }),
    ],
    [ofJwt, "CREDENTIALS_EXPIRED", () => {}],
    [ofPassword, "CREDENTIALS_REFUSED", () => fixture.setPassword("alice", "replaced secret")],
    [ofLasting, "CREDENTIALS_REFUSED", () => fixture.view.access.apply({ kind: "delete-user", user: "alice" })],
  ];
  for (const [at, [stream, reason, change]] of steps.entries()) {
    view.addTopic(`topic-${at}`);
    for (const [remaining] of steps.slice(at)) await remaining.next();
    await change();
    clock.advance(5_000);
    await stream.endsWith(reason);
  }
  await fetchEnds;
  assert.equal(clock.timers, 0);
});

test("every unary call that waits for records ends when its token is revoked", async (context) => {
  const fixture = new LoginFixture();
  await fixture.setPassword("alice", "a secret");
  const { id, secret } = fixture.createToken("alice");
  const login = authenticate(fixture.logins, {
    isRequired: true,
    allowPlaintext: true,
    rules: createMethodTable(),
    whenDisconnected: () => {},
  });
  const calls: ActiveCall[] = [];
  const hold = (call: ActiveCall): Promise<void> => new Promise(() => calls.push(call));
  const { stubs } = await startEdge(context, { login, steps: [hold] });
  const methods = ["FetchService.Fetch", "QueueService.Take", "CopyService.ReadCopy"];
  const ended = methods.map((method) =>
    refusal("CREDENTIALS_REFUSED", () => stubs.ask(method, {}, { metadata: bearer(secret) })),
  );
  await until(() => calls.length === methods.length);
  fixture.view.access.apply({ kind: "delete-token", user: "alice", id });
  fixture.clock.advance(1_000);
  assert.deepEqual(
    calls.filter(({ hasEnded }) => !hasEnded).map(({ method }) => method),
    [],
  );
  await Promise.all(ended);
});

test("reflection needs a login, and a health check does not", async (context) => {
  const { server } = await start(context);
  const client = new PlainClient(server.address);
  context.after(() => client.close());
  const answer = await client.firstAnswer("grpc.reflection.v1.ServerReflection.ServerReflectionInfo", {
    list_services: "",
  });
  assert.equal(failure(answer).ErrorInfo.reason, "CREDENTIALS_REQUIRED");
  const stubs = new Stubs(server.address);
  context.after(() => stubs.close());
  const health = stubs.openRaw("/grpc.health.v1.Health/Watch");
  health.call.end(Buffer.alloc(0));
  assert.deepEqual(await health.next(), Buffer.from([8, 1]), "the status is SERVING");
});

test("a connection is audited once, and forgotten when it closes", async (context) => {
  const { fixture, stubs, whoIs, closedConnections } = await start(context);
  for (let call = 0; call < 3; call++) {
    await refusal("CREDENTIALS_REQUIRED", () => whoIs());
    await whoIs(basic("alice:ü: a secret"));
  }
  assert.deepEqual(
    fixture.audited.map(({ event }) => event),
    ["login-refused", "login"],
  );
  assert.equal(
    fixture.metrics.count("quire_logins_refused_total", { credential: "none", reason: "CREDENTIALS_REQUIRED" }),
    3,
  );
  stubs.close();
  await until(() => closedConnections() === 1);
});

test("large requests that wait for their login have limited memory, and small ones still wait", async (context) => {
  const { fixture, stubs, whoIs } = await start(context);
  const answers: (() => void)[] = [];
  fixture.catchUp = () => new Promise((resolve) => answers.push(() => resolve(true)));
  const append = (): Promise<unknown> =>
    stubs.ask(
      "ProduceService.Append",
      { topic: "orders", records: [{ value: Buffer.alloc(2 * MIB) }] },
      { metadata: bearer("quire_unknown") },
    );
  const waiting = Promise.allSettled(Array.from({ length: 32 }, append));
  await until(() => answers.length === 32);
  await refusal("THROTTLED", append);
  assert.equal(await whoIs(basic("alice:ü: a secret")), "alice password");
  for (const answer of answers.splice(0)) answer();
  await until(() => fixture.clock.timers === 28);
  fixture.clock.advance(1_000);
  await waiting;

  fixture.clock.advance(200_000);
  fixture.catchUp = async () => true;
  await refusal("CREDENTIALS_REFUSED", append);
});
