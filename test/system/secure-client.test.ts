/** The client at a real broker that requires TLS and logins. Each test has users and topics of its own. */
import assert from "node:assert/strict";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { inspect } from "node:util";
import type { ConnectOptions, Quire, QuireError, RuleOptions } from "../../src/client/index.ts";
import { MockProvider, signingKey } from "../server/security/logins/mock-provider.ts";
import { makeCertificates } from "../support/certificates.ts";
import { startSecureBroker } from "./secure-broker.ts";
import { until } from "./test-cluster.ts";

const HOUR_MS = 3_600_000;

const key = await signingKey("key");
const provider = await MockProvider.start(key);
const { cluster, certificates, admin, stop } = await startSecureBroker([
  "--jwt-issuer",
  provider.issuer,
  "--jwt-audience",
  "quire",
]);
after(() => stop().finally(() => provider.close()));
const { security } = admin;
const tls = { caFile: certificates.caFile };
const connect = (options: Omit<ConnectOptions, "brokers">): Promise<Quire> =>
  cluster.connect({ tls, connectTimeoutMs: 600_000, ...options });
const jwtOf = (sub: string, lifetimeMs: number): Promise<string> =>
  key.sign({ iss: provider.issuer, aud: "quire", sub, exp: (Date.now() + lifetimeMs) / 1_000 });

/**
 * Creates a topic, and lets a user of the same name do everything with the topics and groups whose names begin with
 * this name.
 */
async function setUp(name: string, principal = `user:${name}`): Promise<RuleOptions[]> {
  const add = (["topic", "group"] as const).map((resource) => ({
    principal,
    operation: "all" as const,
    resource,
    name: `${name}*`,
  }));
  await Promise.all([
    security.createUser(name),
    admin.topic(name).create({ partitions: 2 }),
    security.changeRules({ add }),
  ]);
  return add;
}

/**
 * Opens every kind of stream on a topic. Each list collects the values that have arrived, and each promise of `ends`
 * has the error of one stream.
 */
async function openStreams(quire: Quire, name: string) {
  const topic = quire.topic<number>(name);
  const got = { read: [] as number[], consumed: [] as number[], worked: [] as number[] };
  const consumer = await topic.consume(`${name}-consumers`, ({ value }) => void got.consumed.push(value), {
    from: "earliest",
  });
  const worker = await topic.work(`${name}-workers`, (value) => void got.worked.push(value));
  const events = await topic.queue(`${name}-workers`).events();
  const reading = async (): Promise<void> => {
    for await (const { value } of topic.read()) got.read.push(value);
  };
  const watching = async (): Promise<void> => {
    for await (const _ of events);
  };
  const ends = [reading(), consumer.done, worker.done, watching()].map((done) =>
    done.catch((error: QuireError) => error.reason),
  );
  const arrived = (count: number): Promise<void> =>
    until(`${count} values`, () => Object.values(got).every(({ length }) => length >= count));
  return { topic, got, ends, arrived };
}

/**
 * Sends records and transactions until `isDone`. Checks that each value has arrived exactly once on every stream, and
 * that no stream has ended.
 */
async function checkUninterrupted(quire: Quire, name: string, isDone: () => Promise<boolean> | boolean): Promise<void> {
  const { topic, got, ends, arrived } = await openStreams(quire, name);
  const sent: number[] = [];
  const next = (): number => sent.push(sent.length) - 1;
  const send = (): Promise<unknown> =>
    Promise.all([topic.send(next()), quire.transaction((tx) => void tx.send(topic, next()))]);
  await until("the change of the credential", () => send().then(isDone));
  await send();
  await arrived(sent.length);
  for (const [stream, values] of Object.entries(got))
    assert.deepEqual(
      values.toSorted((a, b) => a - b),
      sent,
      stream,
    );
  assert.equal(await Promise.race([...ends, new Promise((resolve) => setImmediate(resolve, "open"))]), "open");
  await quire.close();
}

describe("refusals", { concurrency: true, timeout: 120_000 }, () => {
  test("connect fails at once with the reason of each refusal", async () => {
    await security.createUser("refused", { password: "the right one" });
    const foreign = await makeCertificates(join(cluster.folder, "foreign"), { users: ["admin"] });
    await assert.rejects(connect({ tls: false }), { reason: "ENCRYPTION_REQUIRED" });
    await assert.rejects(connect({}), { reason: "CREDENTIALS_REQUIRED" });
    await assert.rejects(connect({ user: "refused", password: () => "the wrong one" }), {
      reason: "CREDENTIALS_REFUSED",
    });
    await assert.rejects(connect({ jwt: await jwtOf("refused", -1_000) }), { reason: "CREDENTIALS_EXPIRED" });
    await assert.rejects(connect({ jwt: () => Promise.reject(new Error("provider down")) }), {
      reason: "CREDENTIALS_REQUIRED",
      message: /provider down/,
    });
    const details = { address: cluster.addresses[0], problem: "client-certificate-refused" };
    await assert.rejects(connect({ tls: { ...tls, ...foreign.user("admin") } }), { reason: "TLS_FAILED", details });
    const quire = await connect({ user: "refused", password: "the right one" });
    assert.deepEqual(await quire.security.caller(), {
      user: "refused",
      roles: [],
      credential: "password",
      unrestricted: false,
      rules: [],
    });
  });

  test("a forbidden topic is refused as such, and works as soon as it is allowed", async () => {
    const rules = await setUp("hidden");
    await security.changeRules({ remove: rules });
    const token = await security.createToken({ user: "hidden" });
    assert.ok(!inspect(token).includes(token.secret));
    const topic = (await connect({ token: token.secret })).topic<number>("hidden");
    const denied = { reason: "PERMISSION_DENIED" };
    await assert.rejects(topic.send(1), denied);
    await assert.rejects(topic.read()[Symbol.asyncIterator]().next(), denied);
    await assert.rejects(
      topic.consume("hidden", () => {}),
      denied,
    );
    await security.changeRules({
      add: [{ principal: "user:hidden", operation: "read", resource: "topic", name: "hidden" }],
    });
    await assert.rejects(topic.send(2), denied);
    await assert.rejects(
      topic.consume("hidden", () => {}),
      denied,
    );
    await assert.rejects(
      topic.work("hidden", () => {}),
      denied,
    );
    await security.changeRules({ add: rules });
    await topic.send(3);
    const values = [];
    for await (const { value } of topic.read({ to: "latest" })) values.push(value);
    assert.deepEqual(values, [3]);
  });

  for (const reason of ["PERMISSION_DENIED", "CREDENTIALS_REFUSED"]) {
    test(`every stream ends with ${reason}, and later records are certainly not written`, async () => {
      const name = reason.toLowerCase();
      const remove = await setUp(name);
      const { id, secret } = await security.createToken({ user: name });
      const quire = await connect({ token: () => secret });
      const { topic, ends, arrived } = await openStreams(quire, name);
      await topic.send(1);
      await arrived(1);
      await (reason === "PERMISSION_DENIED"
        ? security.changeRules({ remove })
        : security.deleteToken(id, { user: name }));
      assert.deepEqual(await Promise.all(ends), [reason, reason, reason, reason]);
      await assert.rejects(topic.send(2), { reason });
      await assert.rejects(
        quire.transaction((tx) => void tx.send(topic, 3)),
        { reason },
      );
      await quire.close();
    });
  }
});

// The broker and its clients share `Date`. It stands still in the tests of expiry, so that a credential expires only
// when a test moves it.
describe("renewals", { timeout: 120_000 }, () => {
  test("all streams continue when the function has a new token for a revoked one", async () => {
    await setUp("rotated");
    const tokens = await Promise.all([1, 2].map(() => security.createToken({ user: "rotated" })));
    let asked = 0;
    const quire = await connect({ token: () => tokens[Math.min(asked++, 1)]?.secret ?? "" });
    let revoking: Promise<void> | undefined;
    await checkUninterrupted(quire, "rotated", () => {
      revoking ??= security.deleteToken(tokens[0]?.id ?? "", { user: "rotated" });
      return revoking.then(() => asked > 1);
    });
  });

  test("all streams outlive their JWTs", async ({ mock: { timers } }) => {
    await setUp("expiring", "user:oidc:expiring");
    timers.enable({ apis: ["Date"], now: Date.now() });
    const lifetimeMs = 4_000;
    const issued: string[] = [];
    const jwt = async (): Promise<string> => {
      const next = await jwtOf("expiring", lifetimeMs);
      issued.push(next);
      return next;
    };
    // The client replaces each JWT after half of its time. That time passes only once for each new JWT, so the newest
    // one never expires.
    let [seen, halves] = [0, 0];
    await checkUninterrupted(await connect({ jwt }), "expiring", () => {
      if (issued.length === seen) return false;
      seen = issued.length;
      timers.tick(lifetimeMs / 2);
      return ++halves >= 4;
    });
    await assert.rejects(connect({ jwt: issued[0] ?? "" }), { reason: "CREDENTIALS_EXPIRED" });
  });

  test("all streams continue with a renewed certificate when the former one expires", async ({ mock: { timers } }) => {
    await setUp("renewed");
    // TLS checks a certificate by the real clock, so the certificate is valid for an hour, and `Date` jumps to shortly
    // before its end.
    const expiring = { user: "renewed", expiresInMs: HOUR_MS };
    const startMs = Date.now();
    const [files, unrenewed, renewed] = await Promise.all([
      certificates.issue(expiring),
      certificates.issue(expiring),
      certificates.issue({ user: "renewed" }),
    ]);
    const endMs = Date.now() + HOUR_MS;
    timers.enable({ apis: ["Date"], now: startMs + HOUR_MS - 2_000 });
    const quire = await connect({ tls: { ...tls, ...files } });
    copyFileSync(renewed.keyFile, files.keyFile);
    copyFileSync(renewed.certFile, files.certFile);
    await checkUninterrupted(quire, "renewed", () => {
      const hasExpired = Date.now() >= endMs;
      timers.setTime(endMs);
      return hasExpired;
    });
    await assert.rejects(connect({ tls: { ...tls, ...unrenewed } }), { reason: "CREDENTIALS_EXPIRED" });
  });
});
