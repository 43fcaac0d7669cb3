import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { MIB } from "../../../../src/base/limits.ts";
import type { RocketmqCall, RocketmqHandlers } from "../../../../src/protocols/rocketmq/listener/edge.ts";
import { messagingService } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { Code, OK, Refusal } from "../../../../src/protocols/rocketmq/listener/status.ts";
import { PING_INTERVAL_MS } from "../../../../src/server/listener/grpc/live-connections.ts";
import { callUnary } from "../../../../src/wire/call.ts";
import { makeCertificates } from "../../../support/certificates.ts";
import { until } from "../../../support/until.ts";
import { codeOf } from "../support/raw-client.ts";
import { signedHeaders } from "../support/signed-headers.ts";
import { listenerScene } from "./listener-scene.ts";

const simple: RocketmqHandlers = {
  Heartbeat: async () => ({}),
  Telemetry:
    (_edge, _call, { send }) =>
    async (command) =>
      void send(command),
};
const headers = signedHeaders({ id: "key", secret: "secret" }, Date.now());

test("without a certificate and authentication, one port serves TLS and plain text, and ignores credentials", async () => {
  await using scene = await listenerScene(simple);
  for (const tls of [true, false]) await scene.raw({ tls, headers }).ok("Heartbeat", {});
  assert.equal(scene.metrics.count("quire_rocketmq_requests_total", { method: "Heartbeat", code: "OK" }), 2);
});

test("the broker's own certificate does not count as encryption for an access key", async () => {
  await using scene = await listenerScene(simple, { guards: { allowPlaintext: false } });
  const answer = await scene.raw({ tls: true, headers }).call("Heartbeat", {});
  assert.match(`${codeOf(answer)} ${answer.status?.message}`, /^UNAUTHORIZED .*tls\.certFile/);
  assert.equal(codeOf(await scene.raw().telemetry().next()), "UNAUTHORIZED");
});

test("tls.mode require refuses plain text, and says so", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const { caFile, broker } = await makeCertificates(folder, { brokers: [1] });
  await using scene = await listenerScene(simple, {
    flags: {
      "tls-ca-file": caFile,
      "tls-cert-file": broker(1).certFile,
      "tls-key-file": broker(1).keyFile,
      "tls-mode": "require",
    },
  });
  await scene.raw({ tls: true }).ok("Heartbeat", {});
  await assert.rejects(scene.raw().call("Heartbeat", {}), /connect with TLS/);
});

test("every kind of call gets its errors as a status", async () => {
  let thrown: unknown;
  const fail = () => Promise.reject(thrown);
  await using scene = await listenerScene({ Heartbeat: fail, ReceiveMessage: fail, Telemetry: () => fail });
  const client = scene.raw();
  const errors = {
    ILLEGAL_TOPIC: new Refusal(Code.ILLEGAL_TOPIC, "why"),
    HA_NOT_AVAILABLE: new QuireError("NOT_LEADER", "why"),
    TOO_MANY_REQUESTS: new QuireError("DISK_FULL", "why"),
    BAD_REQUEST: new QuireError("INVALID_NAME", "why"),
  };
  for (const [code, error] of Object.entries(errors)) {
    thrown = error;
    const telemetry = client.telemetry();
    telemetry.send({});
    for (const answer of [await client.call("Heartbeat", {}), await client.receive({}), await telemetry.next()]) {
      assert.deepEqual([codeOf(answer), answer.status?.message], [code, "why"]);
    }
    assert.match(String(await telemetry.ended), /why/);
    assert.equal(scene.metrics.count("quire_rocketmq_requests_total", { method: "ReceiveMessage", code }), 1);
  }
  const malformed = { ...messagingService.Heartbeat, requestSerialize: () => Buffer.of(10, 9) };
  assert.equal(codeOf(await callUnary(client.channel, malformed, {}, client)), "BAD_REQUEST");
  assert.equal(codeOf(await client.call("SyncLiteSubscription", {})), "NOT_IMPLEMENTED");
  assert.equal(codeOf(await scene.raw({ clientId: "" }).call("Heartbeat", {})), "CLIENT_ID_REQUIRED");
});

test("a broker that is catching up leaves its clients to the next address", async () => {
  await using first = await listenerScene(simple);
  await using second = await listenerScene(simple);
  first.view.ready = false;
  const client = first.raw({ address: `ipv4:${first.address},${second.address}` });
  await client.ok("Heartbeat", {});
  await until(() => first.listener.connections === 0);
});

test("the namespace of the header reaches the resources that have none", async () => {
  await using scene = await listenerScene(simple);
  const telemetry = scene.raw({ headers: { "x-mq-namespace": "shop" } }).telemetry();
  telemetry.send({ settings: { publishing: { topics: [{ name: "a" }, { name: "b", resourceNamespace: "own" }] } } });
  assert.deepEqual(JSON.stringify(await telemetry.next()).match(/(?<=Namespace":")\w*/g), ["shop", "own"]);
});

test("only the bodies of messages may make a request large", async () => {
  await using scene = await listenerScene({ SendMessage: async () => ({}) });
  await scene.raw().ok("SendMessage", { messages: [{ body: Buffer.alloc(16 * MIB) }] });
  await assert.rejects(
    scene.raw().call("SendMessage", { messages: [{ userProperties: { a: "x".repeat(3 * MIB) } }] }),
    /only the values/,
  );
});

test("a stop ends a waiting receive with a status, and its messages are given back", async () => {
  let waiting: RocketmqCall | undefined;
  let undelivered = 0;
  await using scene = await listenerScene({
    async ReceiveMessage(_edge, _request, call) {
      waiting = call;
      await once(call.signal, "abort");
      return { responses: [{ message: {} }], undelivered: () => undelivered++ };
    },
  });
  const received = scene.raw().receive({}, { timeoutMs: 3_600_000 });
  await until(() => waiting !== undefined);
  assert.equal(Math.round((waiting?.remainingMs() ?? 0) / 600_000), 6);
  await scene.stop();
  assert.deepEqual([codeOf(await received), (await received).messages, undelivered], ["HA_NOT_AVAILABLE", [], 1]);
});

test("messages beyond the unread limit of a connection are given back, and it receives again after it has read", async () => {
  const waiting: (() => void)[] = [];
  let undelivered = 0;
  await using scene = await listenerScene({
    async ReceiveMessage(_edge, { batchSize }) {
      if (batchSize > 0) await new Promise<void>((resolve) => waiting.push(resolve));
      return {
        responses: [{ status: OK }, { message: { body: Buffer.alloc(3 * MIB) } }],
        undelivered: () => undelivered++,
      };
    },
  });
  const client = scene.raw();
  const received = Promise.all([1, 2, 3, 4].map((batchSize) => client.receive({ batchSize })));
  await until(() => waiting.length === 4);
  for (const answer of waiting) answer();
  assert.deepEqual([(await received).map(codeOf).sort(), undelivered], [["OK", "OK", "OK", "TOO_MANY_REQUESTS"], 1]);
  assert.equal(codeOf(await client.receive({})), "OK");
});

test("commands are handled one at a time, also after the client's last one, and a lagging client gets no further command", async () => {
  const events: unknown[] = [];
  const large = { recoverOrphanedTransactionCommand: { message: { body: Buffer.alloc(MIB) } } };
  await using scene = await listenerScene({
    Telemetry:
      (_edge, _call, { send }) =>
      async () => {
        events.push("begin");
        await new Promise(setImmediate);
        events.push(send(large), send(large));
      },
  });
  const telemetry = scene.raw().telemetry();
  telemetry.send({});
  telemetry.stream.end({});
  assert.deepEqual(
    [await telemetry.ended, telemetry.commands.length, events],
    [undefined, 2, ["begin", true, false, "begin", true, false]],
  );
});

test("a client that answers no ping loses its connection and its stream, and an idle one that answers keeps them", async (t) => {
  const ended: string[] = [];
  await using scene = await listenerScene({
    Telemetry(_edge, { clientId, signal }, { send }) {
      signal.addEventListener("abort", () => ended.push(clientId));
      send({});
      return async () => {};
    },
  });
  await scene.raw({ clientId: "dead", address: scene.proxy.address }).telemetry().next();
  const listed = t.mock.method(scene.guards.connections, "add");
  await scene.raw({ clientId: "idle" }).telemetry().next();
  scene.proxy.freeze();
  const bytesOfIdle = () => listed.mock.calls[0]?.arguments[0].traffic.bytesRead;
  for (let round = 0; round < 6; round++) {
    const before = bytesOfIdle();
    scene.clock.advance(PING_INTERVAL_MS);
    await until(() => bytesOfIdle() !== before);
  }
  await until(() => ended.length > 0 && scene.listener.connections === 1);
  assert.deepEqual(ended, ["dead"]);
});
