import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../../src/base/errors.ts";
import { KIB, MIB } from "../../../../../src/base/limits.ts";
import { newAccessKey } from "../../../../../src/server/security/logins/api-token.ts";
import { ConnectionClosed } from "../../support/remoting-client.ts";
import { frameBytes, framed, signedFields } from "../../support/remoting-frames.ts";
import { Code, connectionScene } from "./connection-scene.ts";

const LARGE = Buffer.alloc(100 * KIB);
const FRAME = { opaque: 1, flag: 0, version: 1, remark: "", fields: {}, body: Buffer.alloc(0), isBinary: false };
const ignore = (): void => {};

test("an answer has the form of its request, and passes earlier requests that wait", async () => {
  const { connect, net, started } = await connectionScene();
  for (const isBinary of [false, true]) {
    const client = connect({ isBinary });
    const waiting = client.request(Code.WAIT);
    const fields = { text: 'ü"\u0001', empty: "" };
    const echo = await net.until(client.request(Code.ECHO, fields, "body"));
    assert.deepEqual([echo.isBinary, echo.fields, String(echo.body), echo.remark], [isBinary, fields, "body", "é"]);
    const { answer, peer } = started.at(-1) ?? assert.fail();
    assert.ok(peer.send(40, { group: "g" }));
    answer({ code: 19, fields: { next: 2n ** 62n, none: undefined }, body: [Buffer.from("a"), Buffer.from("b")] });
    const { code, fields: answered, body } = await net.until(waiting);
    assert.deepEqual([code, answered, String(body)], [19, { next: "4611686018427387904" }, "ab"]);
    assert.deepEqual(
      client.commands.map((command) => [command.code, command.flag, command.fields, command.isBinary]),
      [[40, 2, { group: "g" }, isBinary]],
    );
  }
});

test("a request that is not served is answered with a remedy, counted each time, and logged once", async () => {
  const { connect, net, lines, requests } = await connectionScene();
  const client = connect();
  for (let count = 0; count < 3; count++) {
    const { code, remark } = await net.until(client.request(17));
    assert.deepEqual([code, /code 17: .*"quire topic"/.test(remark)], [3, true]);
  }
  assert.deepEqual([requests("Unsupported", "REQUEST_CODE_NOT_SUPPORTED"), lines.length], [3, 1]);
});

test("one-way requests, responses and silent failures get no answer, and the failures are logged", async () => {
  const { connect, settle, started, lines } = await connectionScene();
  const client = connect();
  client.oneWay(Code.ECHO);
  client.oneWay(Code.WAIT);
  client.request(Code.SILENT).catch(ignore);
  client.socket.write(frameBytes({ ...FRAME, code: Code.ECHO, flag: 1 }));
  let bytes = 0;
  client.socket.on("data", (chunk: Buffer) => (bytes += chunk.length));
  await settle();
  for (const [at, { fail }] of started.entries()) fail(new QuireError("NOT_READY", `failure ${at}`));
  await settle();
  assert.deepEqual([bytes, lines.length, client.isClosed], [0, 2, false]);
});

test("a refused retry or dead letter is logged once, and another refused send is only answered", async () => {
  const { connect, net, settle, started, lines } = await connectionScene();
  const client = connect();
  const linesAfter = async (code: number, topic: string): Promise<number> => {
    const answer = client.request(code, { b: topic });
    await settle();
    started.at(-1)?.fail(new QuireError("PERMISSION_DENIED", `denied for ${topic}`));
    assert.equal((await net.until(answer)).code, 16);
    return lines.length;
  };
  assert.equal(await linesAfter(Code.SEND, "Orders"), 0);
  for (const _ of ["first", "repeated"]) assert.equal(await linesAfter(Code.SEND, "%RETRY%Ship"), 1);
  assert.equal(await linesAfter(Code.SEND_BACK, "Orders"), 2);
});

test("a malformed or oversized frame costs its connection, no other one, and no memory", async () => {
  const { connect, net, closes, budget, listener, settle } = await connectionScene();
  const other = connect();
  const json = (text: string): Buffer => framed(Buffer.from(text));
  const frames = [
    Buffer.from("ffffffff0000", "hex"),
    Buffer.from("00000000", "hex"),
    Buffer.from("0000000400000001", "hex"),
    ...["{", "[]", '{"code":"1"}', '{"code":1,"extFields":{"a":{}}}'].map(json),
    framed(Buffer.alloc(30), { form: 2 }),
    framed(Buffer.alloc(30, 1), { form: 1 }),
    Buffer.from("010000010000", "hex"),
    json(" ".repeat(300 * KIB)),
  ];
  for (const frame of frames) {
    const client = connect();
    client.socket.write(frame);
    await net.until(assert.rejects(client.request(Code.ECHO), ConnectionClosed));
  }
  assert.equal((await net.until(other.request(Code.ECHO))).code, 0);
  await settle();
  assert.deepEqual([closes("malformed"), closes("too_large"), budget.bytes, listener.connections], [9, 2, 0, 1]);
});

test("the requests in progress are bounded, and long polls have a bound of their own", async () => {
  const { connect, settle, started, requests } = await connectionScene();
  const client = connect();
  for (let count = 0; count < 9; count++) client.oneWay(Code.POLL, {}, Buffer.alloc(MIB - KIB));
  for (let count = 0; count < 1_100; count++) client.oneWay(Code.WAIT);
  await settle();
  assert.deepEqual([started.length, requests("Poll", "SYSTEM_BUSY")], [8 + 1_024, 1]);
  started.at(-1)?.answer();
  await settle();
  assert.equal(started.length, 8 + 1_025);
});

test("a hold delays the later requests, and so does a client that does not read", async () => {
  const { connect, settle, started } = await connectionScene();
  const client = connect();
  client.request(Code.WAIT).catch(ignore);
  await settle();
  const { peer, answer } = started[0] ?? assert.fail();
  let release = ignore;
  peer.hold(new Promise<void>((resolve) => (release = resolve)));
  client.oneWay(Code.WAIT);
  await settle();
  assert.equal(started.length, 1);

  client.socket.pause();
  answer({ body: Buffer.alloc(15 * MIB) });
  await settle();
  release();
  await settle();
  assert.deepEqual([started.length, peer.isLagging, peer.send(40, {})], [1, true, false]);
  client.socket.resume();
  await settle();
  assert.deepEqual([started.length, peer.isLagging], [2, false]);
});

test("when a client closes, its waits end, its sends may continue for a while, and then the close is reported", async () => {
  const { connect, settle, started, passSeconds, listener } = await connectionScene();
  const client = connect();
  for (const code of [Code.POLL, Code.SEND]) client.oneWay(code);
  client.end();
  await settle();
  const closes: boolean[] = [];
  started[0]?.peer.onClose((isByClient) => closes.push(isByClient));
  const aborted = () => started.map(({ call }) => call.signal.aborted);
  await passSeconds(30);
  assert.deepEqual([aborted(), closes], [[true, false], []]);
  await passSeconds(1);
  assert.deepEqual(aborted(), [true, true]);
  for (const { answer } of started) answer();
  await settle();
  assert.deepEqual([closes, listener.connections], [[true], 0]);
});

test("a broker that stops answers the requests in progress, starts no others, and does not blame the client", async () => {
  const { connect, settle, started, listener, net } = await connectionScene();
  const client = connect();
  const sent = client.request(Code.SEND);
  await settle();
  const closes: boolean[] = [];
  started[0]?.peer.onClose((isByClient) => closes.push(isByClient));
  const stopped = listener.stop(1_000);
  const late = assert.rejects(client.request(Code.ECHO), ConnectionClosed);
  await settle();
  started[0]?.answer();
  const [{ code }] = await net.until(Promise.all([sent, late, stopped]));
  assert.deepEqual([code, closes], [0, [false]]);
});

test("large requests that wait make room for other clients, and a stalled one loses its connection", async () => {
  const { connect, settle, started, passSeconds, budget, closes } = await connectionScene({
    limits: { unfinishedBytes: 250 * KIB },
  });
  for (let count = 0; count < 3; count++) connect().oneWay(Code.SEND, {}, LARGE);
  await settle();
  assert.equal(started.length, 2);
  await passSeconds(1);
  assert.equal(started.length, 3);
  for (const { answer } of started) answer();
  for (let count = 0; count < 2; count++)
    connect().socket.write(frameBytes({ ...FRAME, code: Code.SEND, body: LARGE }).subarray(0, KIB));
  await settle();
  connect().oneWay(Code.ECHO, {}, LARGE);
  await settle();
  await passSeconds(6);
  assert.equal(closes("too_slow"), 1);
  await passSeconds(30);
  assert.deepEqual([closes("too_slow"), budget.bytes], [2, 0]);
});

async function withLogins() {
  const scene = await connectionScene({ guards: {} });
  const keyOf = (user: string) => {
    const key = newAccessKey();
    scene.fixture.view.access.apply({ kind: "set-user", user });
    scene.fixture.view.access.apply({ kind: "create-token", user, ...key, description: "", lifetimeMs: 0 }, 0);
    return key;
  };
  return { ...scene, key: keyOf("shop"), otherKey: keyOf("other") };
}

test("every request needs its own signature, also on a connection that has logged in", async () => {
  const { connect, key, otherKey, settle, passSeconds, fixture } = await withLogins();
  const client = connect();
  const body = Buffer.from("body");
  // printf keybbody | openssl dgst -sha1 -hmac secret -binary | base64
  assert.equal(
    signedFields({ a: "b" }, body, { id: "key", secret: "secret" })["Signature"],
    "4gew2dvQDXG08l4gqzdw8xc1H2M=",
  );
  const signed = signedFields({ topic: "a" }, body, key);
  const codes: number[] = [];
  for (const [fields, content] of [
    [{}, body],
    [signed, body],
    [{ ...signed, topic: "b" }, body],
    [signed, "other"],
    [{ ...signed, Signature: "" }, body],
    [{}, body],
    [signedFields({}, body, otherKey), body],
    [signed, body],
  ] as const) {
    void client.request(Code.ECHO, fields, content).then(({ code }) => codes.push(code));
    await settle();
    await passSeconds(2);
  }
  assert.deepEqual(codes, [16, 0, 16, 16, 16, 16, 16, 0]);
  assert.ok(!JSON.stringify(fixture.audited).includes(key.secret));
});

test("a first request may be large, and unauthenticated clients take no memory from the others", async () => {
  const { connect, key, net, settle, budget, strangersBudget } = await withLogins();
  const client = connect({ key });
  assert.equal((await net.until(client.request(Code.ECHO, {}, LARGE))).code, 0);
  for (let count = 0; count < 5; count++) connect().socket.write(Buffer.from("00ffffff0000", "hex"));
  await settle();
  assert.deepEqual([budget.bytes, strangersBudget.hasWaiters], [0, true]);
  assert.equal((await net.until(client.request(Code.ECHO, {}, LARGE))).code, 0);
});
