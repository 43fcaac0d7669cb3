/** The listener on a real socket, with handlers and a clock that the test controls. */

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import type { Quota } from "../../../../../src/base/access/access.ts";
import { QuireError } from "../../../../../src/base/errors.ts";
import { KIB, MIB } from "../../../../../src/base/limits.ts";
import { noOpMetrics } from "../../../../../src/base/ports.ts";
import { type Lane, Scheduler } from "../../../../../src/base/scheduler/scheduler.ts";
import { systemRandom } from "../../../../../src/base/system-ports.ts";
import { type KafkaCall, serve } from "../../../../../src/protocols/kafka/listener/server/api.ts";
import { KafkaListener } from "../../../../../src/protocols/kafka/listener/server/listener.ts";
import type { ApiCodec, ClientCodec } from "../../../../../src/protocols/kafka/protocol/api-codec.ts";
import { encodeRequest } from "../../../../../src/protocols/kafka/protocol/headers.ts";
import { SaslAuthenticateClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/sasl-authenticate.ts";
import { SaslHandshakeClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/sasl-handshake.ts";
import { KafkaConnection } from "../../../../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { ClientSession } from "../../../../../src/server/listener/client-session.ts";
import { ConnectionRegistry } from "../../../../../src/server/listener/connections/connection-registry.ts";
import type { OpenSession } from "../../../../../src/server/listener/listener.ts";
import type { ListenerLimits } from "../../../../../src/server/listener/listener-limits.ts";
import { listenNodeSockets } from "../../../../../src/server/listener/node-sockets.ts";
import { SocketServer } from "../../../../../src/server/listener/socket-server.ts";
import { Authorizer } from "../../../../../src/server/security/authorizer.ts";
import type { LoginPolicy } from "../../../../../src/server/security/logins/login-policy.ts";
import { Quotas } from "../../../../../src/server/security/quotas/quotas.ts";
import { freePorts } from "../../../../../src/tools/local-cluster/free-ports.ts";
import { keepBusy } from "../../../../support/busy-broker.ts";
import { FakeClock, settle } from "../../../../support/fake-clock.ts";
import { immediateLane } from "../../../../support/immediate-lane.ts";
import { recordingLogger } from "../../../../support/recording-logger.ts";
import { until } from "../../../../support/until.ts";

interface Answer {
  readonly throttleTimeMs?: number;
  readonly bytes?: Buffer;
}

/** An API whose request is only bytes. The listener treats it like the real one with this key. */
const fakeApi = (key: number, name: string): ApiCodec<Buffer, Answer> & ClientCodec<Buffer, Answer> => ({
  ...{ key, name, minVersion: 3, maxVersion: 3, flexibleFrom: Number.POSITIVE_INFINITY },
  writeRequest: (writer, bytes) => writer.bytes(bytes),
  readRequest: (reader) => reader.bytes(),
  writeResponse(writer, { throttleTimeMs = 0, bytes = Buffer.alloc(0) }) {
    writer.int32(throttleTimeMs);
    writer.bytes(bytes);
  },
  readResponse: (reader) => ({ throttleTimeMs: reader.int32(), bytes: reader.bytes() }),
});
const [PRODUCE, FETCH, HEARTBEAT] = [fakeApi(0, "Produce"), fakeApi(1, "Fetch"), fakeApi(12, "Heartbeat")];
const SOME = Buffer.from("some");
const requestOf = (api: typeof PRODUCE, bytes = SOME): Buffer =>
  Buffer.concat(encodeRequest(api, { apiVersion: 3, correlationId: 0, clientId: "raw" }, bytes));

interface Scene {
  readonly limits?: Partial<ListenerLimits>;
  readonly loginPolicy?: LoginPolicy & { readonly administrators: readonly string[] };
  readonly quota?: Partial<Quota>;
}

async function listen(t: TestContext, { quota, limits = {}, loginPolicy }: Scene = {}) {
  const [port = 0] = await freePorts(1);
  const [clock, warnings, address] = [new FakeClock(), [] as string[], `127.0.0.1:${port}`];
  const shared = { logger: recordingLogger(warnings), metrics: noOpMetrics };
  const started: {
    readonly call: KafkaCall;
    readonly wasAborted: boolean;
    answer(answer: Answer | undefined): void;
  }[] = [];
  const rates = {
    bytesInPerSecond: 0,
    bytesOutPerSecond: 0,
    recordsInPerSecond: 0,
    recordsOutPerSecond: 0,
    requestsPerSecond: 0,
  };
  const only = quota && { user: "", clientId: "*", connections: 0, ...rates, ...quota };
  const quotaOf = ({ user, clientId }: Pick<Quota, "user" | "clientId">) =>
    user === "" && clientId === "*" ? only : undefined;
  const access = { quotaCount: only ? 1 : 0, quota: quotaOf, watch: () => () => {} };
  const view = { ready: true };
  const audit = (): void => {};
  const authorizer = new Authorizer({
    view: view as never,
    catchUp: async () => {},
    administrators: loginPolicy?.administrators ?? [],
    audit,
  });
  const quotas = new Quotas({ ...shared, access, clock, waitingCallsMax: 10 });
  const scheduler = new Scheduler(clock);
  const connections = new ConnectionRegistry({
    lane: immediateLane,
    scheduler,
    nodeId: 1,
    clock,
    random: systemRandom,
  });
  const guards = {
    logins: undefined,
    isRequired: false,
    allowPlaintext: false,
    ...loginPolicy,
    authorizer,
    quotas,
    audit,
    connections,
  };
  const openSession: OpenSession = (options) => new ClientSession(guards, clock, options);
  const listener = new KafkaListener({
    ...shared,
    ...{ statistics: {} as never, settings: {} as never },
    port: { name: "kafka", title: "Kafka", listen: address, advertise: address },
    sockets: new SocketServer({
      lane: immediateLane,
      ...shared,
      listenSockets: listenNodeSockets,
      tls: undefined,
      view,
      openSession,
      clock,
      limits,
    }),
    routing: { clock, view } as never,
    logBytesOf: () => undefined,
    apis: () =>
      [PRODUCE, FETCH, HEARTBEAT].map((api) =>
        serve(
          api,
          (_request, call) =>
            new Promise<Answer | undefined>((answer) =>
              started.push({ call, answer, wasAborted: call.signal.aborted }),
            ),
        ),
      ),
  });
  await listener.start();
  const clients: { destroy(): void }[] = [];
  t.after(async () => {
    for (const client of clients) client.destroy();
    const stopped = listener.stop(1);
    clock.advance(1);
    await stopped;
  });
  return {
    ...{ listener, clock, warnings, started },
    keepBusy: () => keepBusy(clock, scheduler.of({})),
    /** Resolves when a connection waits in its lane. */
    untilWaiting: () =>
      until(() => [...scheduler.loads().connections].some((lane) => (lane as unknown as Lane).isBehind)),
    /** Waits for the request with this number, from 0. */
    async request(at: number) {
      await until(() => started.length > at);
      return started[at] ?? assert.fail();
    },
    async client(): Promise<KafkaConnection> {
      const connection = await KafkaConnection.open(address);
      clients.push({ destroy: () => connection.close() });
      return connection;
    },
    async raw(): Promise<Socket> {
      const socket = connect(port, "127.0.0.1").on("error", () => {});
      clients.push(socket);
      await once(socket, "connect");
      return socket;
    },
    /** Lets seconds pass until the listener has closed a connection for this reason. */
    untilClosed: (why: RegExp): Promise<void> =>
      until(() => {
        clock.advance(1_000);
        return warnings.some((line) => why.test(line));
      }),
  };
}

test("Produce requests run together and are answered in order, and another request waits for them", async (t) => {
  const scene = await listen(t);
  const client = await scene.client();
  const answers = Promise.all([PRODUCE, PRODUCE, FETCH, PRODUCE].map((api) => client.send(api, 3, SOME)));
  (await scene.request(1)).answer({ bytes: Buffer.from("1") });
  await settle();
  assert.equal(scene.started.length, 2);
  (await scene.request(0)).answer({ bytes: Buffer.from("0") });
  const fetch = await scene.request(2);
  await settle();
  assert.equal(scene.started.length, 3);
  fetch.answer({ bytes: Buffer.from("2") });
  (await scene.request(3)).answer({ bytes: Buffer.from("3") });
  assert.equal((await answers).map(({ bytes }) => bytes).join(""), "0123");
});

test("a request interrupts the fetch before it, and no later one", async (t) => {
  const scene = await listen(t);
  const socket = await scene.raw();
  for (const at of [0, 2]) {
    socket.write(requestOf(FETCH));
    const { call, answer } = await scene.request(at);
    assert.equal(call.interrupt.aborted, false);
    socket.write(requestOf(HEARTBEAT));
    await until(() => call.interrupt.aborted);
    assert.equal(call.signal.aborted, false);
    answer({});
    (await scene.request(at + 1)).answer({});
  }
});

test("the end of a connection cancels its fetch, and the records that were sent before are still handled", async (t) => {
  const scene = await listen(t);
  (await scene.raw()).end(Buffer.concat([requestOf(FETCH), requestOf(PRODUCE), requestOf(PRODUCE)]));
  const fetch = await scene.request(0);
  await until(() => fetch.call.signal.aborted);
  fetch.answer({});
  for (const at of [1, 2]) assert.equal((await scene.request(at)).call.signal.aborted, false);
  assert.deepEqual(scene.warnings, []);
});

test("a client that reads no responses gets no further ones, and loses its connection when memory is short", async (t) => {
  const scene = await listen(t, { limits: { unsentBytes: MIB } });
  (await scene.raw()).pause().write(Buffer.concat([requestOf(FETCH), requestOf(FETCH)]));
  (await scene.request(0)).answer({ bytes: Buffer.alloc(48 * MIB) });
  await scene.untilClosed(/has not read its responses for 5000 ms/);
  assert.equal(scene.started.length, 1);
});

test("a client that reads a large response slowly keeps its connection when memory is short", async (t) => {
  const scene = await listen(t, { limits: { unsentBytes: MIB } });
  const socket = await scene.raw();
  socket.write(requestOf(FETCH));
  (await scene.request(0)).answer({ bytes: Buffer.alloc(64 * MIB) });
  let [received, seconds] = [0, 0];
  socket.on("data", (chunk) => {
    received += chunk.length;
    for (; seconds < received / (4 * MIB); seconds++) scene.clock.advance(1_000);
  });
  await until(() => received > 64 * MIB || socket.destroyed);
  assert.deepEqual(scene.warnings, []);
});

test("half a request keeps its memory only until others have waited for a while", async (t) => {
  const scene = await listen(t, {
    limits: { unfinishedBytes: 128 * KIB, requestMs: Number.POSITIVE_INFINITY, idleMs: Number.POSITIVE_INFINITY },
  });
  const large = requestOf(PRODUCE, Buffer.alloc(100 * KIB));
  for (const at of [0, 1]) {
    // The answered heartbeat shows that the listener has the bytes behind it.
    (await scene.raw()).write(Buffer.concat([requestOf(HEARTBEAT), large.subarray(0, 100)]));
    (await scene.request(at)).answer({});
  }
  await settle();
  (await scene.raw()).write(large);
  await scene.untilClosed(/other clients need its memory/);
  await scene.request(2);
});

test("large requests that wait for a long time leave their memory to a producer, and lose it if they are too many", async (t) => {
  const loginPolicy = { isRequired: false, allowPlaintext: true, administrators: [], logins: {} as never };
  const scene = await listen(t, {
    loginPolicy,
    limits: { unfinishedBytes: 128 * KIB, requestMs: Number.POSITIVE_INFINITY, idleMs: Number.POSITIVE_INFINITY },
  });
  const send = async (api: typeof PRODUCE) => (await scene.raw()).write(requestOf(api, Buffer.alloc(100 * KIB)));
  for (const [at, api] of [FETCH, FETCH, PRODUCE, PRODUCE].entries()) {
    await send(api);
    await until(() => {
      scene.clock.advance(1_000);
      return scene.started.length > at;
    });
  }
  assert.deepEqual(scene.warnings, []);

  (await scene.request(3)).answer({});
  await send(FETCH);
  const { call } = await scene.request(4);
  await send(PRODUCE);
  await scene.untilClosed(/a large request has waited for 5000 ms/);
  assert.deepEqual([(await scene.request(0)).call.signal.aborted, call.signal.aborted], [false, true]);
});

test("no request starts after the login was revoked, even before the periodic check", async (t) => {
  let refusal: QuireError | undefined;
  const logins = {
    logIn: () => ({ user: "ada" }),
    lifetimeMs: () => 0,
    watch: () => () => {},
    refusalOf: () => refusal,
  };
  const scene = await listen(t, {
    loginPolicy: { isRequired: true, allowPlaintext: true, administrators: ["ada"], logins: logins as never },
  });
  const client = await scene.client();
  await client.send(SaslHandshakeClient, 1, { mechanism: "PLAIN" });
  await client.send(SaslAuthenticateClient, 2, { authBytes: Buffer.from("\0ada\0secret") });
  client.sendOneWay(PRODUCE, 3, SOME);
  (await scene.request(0)).answer(undefined);
  refusal = new QuireError("CREDENTIALS_REFUSED", "the password was changed");
  await assert.rejects(client.send(HEARTBEAT, 3, SOME), /closed by the broker/);
  assert.equal(scene.started.length, 1);
  assert.match(scene.warnings.join(), /the password was changed/);
});

test("bytes that are no request of a served API cost one connection, and the log says why", async (t) => {
  const scene = await listen(t);
  const cases = [
    [Buffer.from("GET / HTTP/1.1\r\n\r\n"), /the limit is 8,388,608/],
    [Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), /the client speaks gRPC/],
    [Buffer.from("160301020001", "hex"), /the client uses TLS/],
    [Buffer.from("ffffffff0000", "hex"), /has the length -1/],
    [Buffer.from("00000000", "hex"), /closed the connection/],
    [Buffer.from("0000000a03e7000000000000ffff", "hex"), /API key 999/],
    [Buffer.from("0000000a0000000200000000ffff", "hex"), /Produce has version 2/],
  ] as const;
  for (const [bytes, why] of cases) {
    const socket = await scene.raw();
    socket.resume().write(bytes);
    await until(() => socket.destroyed);
    assert.match(scene.warnings.pop() ?? "", why);
  }
  assert.equal(scene.started.length, 0);
});

test("an exceeded quota is announced, and delays the next Produce even on a new connection, but no heartbeat", async (t) => {
  const scene = await listen(t, { quota: { bytesInPerSecond: 1_000 } });
  const first = (await scene.client()).send(PRODUCE, 3, SOME);
  (await scene.request(0)).call.charge({ bytesInPerSecond: 2_999 });
  (await scene.request(0)).answer({});
  assert.equal((await first).throttleTimeMs, 2_000);

  const timers = scene.clock.timers;
  const second = (await scene.client()).send(PRODUCE, 3, SOME);
  await until(() => scene.clock.timers > timers);
  const heartbeat = (await scene.client()).send(HEARTBEAT, 3, SOME);
  (await scene.request(1)).answer({});
  await heartbeat;
  assert.equal(scene.started.length, 2);
  scene.clock.advance(2_000);
  (await scene.request(2)).answer({});
  assert.equal((await second).throttleTimeMs, 0);
});

test("delayed Produce requests end with their connection, unless they have acks=0", async (t) => {
  const scene = await listen(t, { quota: { bytesInPerSecond: 1_000 } });
  // The length of the bytes is in the place of acks.
  const withAcks = (acks: number): Buffer => requestOf(PRODUCE, Buffer.alloc(acks));
  (await scene.raw()).write(withAcks(1));
  (await scene.request(0)).call.charge({ bytesInPerSecond: 2_999 });
  const timers = scene.clock.timers;
  (await scene.raw()).end(withAcks(0));
  await until(() => scene.clock.timers > timers);
  (await scene.raw()).end(Buffer.concat([withAcks(1), withAcks(1)]));
  await until(() => /gave up a request that waited for its quota/.test(scene.warnings.join()));
  scene.clock.advance(2_000);
  await scene.request(1);
  await settle();
  assert.equal(scene.started.length, 2);
});

test("a quota limits the connections of a client", async (t) => {
  const scene = await listen(t, { quota: { connections: 1 } });
  (await scene.client()).sendOneWay(PRODUCE, 3, SOME);
  await scene.request(0);
  await assert.rejects((await scene.client()).send(FETCH, 3, SOME), /closed by the broker/);
  assert.match(scene.warnings.join(), /limits connections to 1/);
});

test("before a login, requests are small, connections are few, and their time is short", async (t) => {
  const loginPolicy = { isRequired: true, allowPlaintext: true, administrators: [], logins: {} as never };
  const scene = await listen(t, { loginPolicy, limits: { strangers: 2, idleMs: Number.POSITIVE_INFINITY } });
  await assert.rejects((await scene.client()).send(PRODUCE, 3, Buffer.alloc(40 * KIB)));
  assert.match(scene.warnings.join(), /the limit before a login is 32,768/);
  const [oldest, second] = [await scene.client(), await scene.client(), await scene.client()];
  await oldest.closed;
  assert.ok(second.isOpen);
  await scene.untilClosed(/did not log in within 30000 ms/);
  await second.closed;
});

test("a listener that stops ends the waits, and sends the responses that are in progress", async (t) => {
  const scene = await listen(t);
  const client = await scene.client();
  const response = client.send(FETCH, 3, SOME);
  const { call, answer } = await scene.request(0);
  const stopped = scene.listener.stop(1_000);
  assert.equal(call.signal.aborted, true);
  const bytes = randomBytes(MIB);
  answer({ bytes });
  assert.deepEqual((await response).bytes, bytes);
  await Promise.all([client.closed, stopped]);
});

test("a request that waits for its turn outlasts the idle time, and starts before the end of its input cancels it", async (t) => {
  const scene = await listen(t, { limits: { idleMs: 2_000 } });
  const socket = await scene.raw();
  const free = scene.keepBusy();
  socket.end(requestOf(HEARTBEAT));
  await Promise.all([once(socket, "finish"), scene.untilWaiting()]);
  await settle();
  scene.clock.advance(5_000);
  free();
  const { call, wasAborted, answer } = await scene.request(0);
  assert.equal(wasAborted, false);
  await until(() => call.signal.aborted);
  answer({});
});

test("a broker that stops answers the requests that wait for their turn", async (t) => {
  const scene = await listen(t);
  const client = await scene.client();
  const free = scene.keepBusy();
  const answered = client.send(HEARTBEAT, 3, SOME);
  await scene.untilWaiting();
  const stopped = scene.listener.stop(60_000);
  await settle();
  free();
  const { call, answer } = await scene.request(0);
  await until(() => call.signal.aborted);
  answer({ bytes: SOME });
  assert.deepEqual((await answered).bytes, SOME);
  await stopped;
});
