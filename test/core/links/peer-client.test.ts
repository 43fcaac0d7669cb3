import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type * as grpc from "@grpc/grpc-js";
import { limits, MIB } from "../../../src/base/limits.ts";
import { PeerClient } from "../../../src/core/links/peer-client.ts";
import { type ProbeResponse, peerService } from "../../../src/core/links/peer-service.ts";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { ON_TLS_HANDSHAKE, peerServerOptions } from "../../../src/wire/channel-options.ts";
import { GrpcServer } from "../../../src/wire/server/grpc-server.ts";
import { fetchService, produceService } from "../../../src/wire/services.ts";
import { refusal } from "../../support/refusals.ts";
import { TurnClock } from "../../support/turn-clock.ts";
import { until, WAIT_MS_MAX } from "../../support/until.ts";
import { listen, startProxy } from "./peer-harness.ts";

type Answer = grpc.sendUnaryData<Partial<ProbeResponse>>;

async function startServer(
  context: TestContext,
  { port = 0, probe = (done: Answer): void => done(null, { founders: "f" }) } = {},
): Promise<string> {
  const server = new GrpcServer(peerServerOptions);
  server.addService({ Probe: peerService.Probe }, { Probe: (_call: unknown, done: Answer) => probe(done) });
  context.after(() => server.forceShutdown());
  return `127.0.0.1:${await listen(server, port)}`;
}

function createClient(context: TestContext) {
  const clock = new TurnClock();
  clock.speed = 0;
  const client = new PeerClient(dial, clock);
  context.after(() => client.close());
  const probe = async (address: string, timeoutMs = WAIT_MS_MAX) =>
    (await client.call(address, peerService.Probe, {}, { timeoutMs })).founders;
  return { clock, client, probe };
}

test("requests to one address share a connection, which is closed after a minute without requests", async (context) => {
  const proxy = await startProxy(await startServer(context));
  context.after(() => proxy.close());
  const { clock, probe } = createClient(context);
  assert.deepEqual(await Promise.all([probe(proxy.address), probe(proxy.address)]), ["f", "f"]);
  clock.advance(59_000);
  await probe(proxy.address);
  clock.advance(59_000);
  await probe(proxy.address);
  assert.equal(proxy.connections(), 1);
  clock.advance(120_000);
  assert.equal(clock.timers, 0, "no connection is open");
  await probe(proxy.address);
  assert.equal(proxy.connections(), 2);
});

test("large appends and large fetches at the same time do not block each other", async (context) => {
  const large = Buffer.alloc(2 * MIB);
  const server = new GrpcServer(peerServerOptions);
  server.addService(
    { Append: produceService.Append, Fetch: fetchService.Fetch },
    {
      Append: (_call: unknown, done: grpc.sendUnaryData<object>) => done(null, {}),
      Fetch: (_call: unknown, done: grpc.sendUnaryData<object>) => done(null, { batches: [{ body: large }] }),
    },
  );
  context.after(() => server.forceShutdown());
  const proxy = await startProxy(`127.0.0.1:${await listen(server, 0)}`);
  context.after(() => proxy.close());
  const { client } = createClient(context);
  const options = { timeoutMs: 60_000 };
  const fetches = Array.from({ length: 8 }, () => client.call(proxy.address, fetchService.Fetch, {}, options));
  const appends = Array.from({ length: 8 }, () =>
    client.call(proxy.address, produceService.Append, { records: [{ value: large }] }, options),
  );
  await Promise.all(appends);
  for (const { batches } of await Promise.all(fetches)) assert.equal(batches[0]?.body.length, large.length);
  assert.equal(proxy.connections(), 2);
});

test("requests have a connection of their own beside the other channels to the same address", async (context) => {
  const proxy = await startProxy(await startServer(context));
  context.after(() => proxy.close());
  for (const { probe } of [createClient(context), createClient(context)]) await probe(proxy.address);
  assert.equal(proxy.connections(), 2);
});

test("a broker that did not answer is reached as soon as it listens", async (context) => {
  const { probe } = createClient(context);
  const [port = 0] = await freePorts(1);
  for (let attempt = 0; attempt < 5; attempt++) await refusal("BROKER_UNREACHABLE", () => probe(`127.0.0.1:${port}`));
  const address = await startServer(context, { port });
  assert.equal(await probe(address), "f");
});

test("a connection that has been silent for a second is not used again", async (context) => {
  let isAnswering = true;
  const proxy = await startProxy(await startServer(context, { probe: (done) => isAnswering && done(null, {}) }));
  context.after(() => proxy.close());
  const { clock, probe } = createClient(context);
  await probe(proxy.address);
  isAnswering = false;
  for (const silentMs of [999, 1_000]) {
    const unanswered = refusal("DEADLINE", () => probe(proxy.address, 100));
    clock.advance(silentMs);
    await unanswered;
  }
  assert.equal(proxy.connections(), 1);
  isAnswering = true;
  await probe(proxy.address);
  assert.equal(proxy.connections(), 2);
});

test("a request without an answer fails at its deadline, and other requests on the connection continue", async (context) => {
  const waiting: Answer[] = [];
  const address = await startServer(context, { probe: (done) => waiting.push(done) });
  const { probe } = createClient(context);
  const patient = probe(address);
  await until(() => waiting.length === 1);
  await refusal("DEADLINE", () => probe(address, 100));
  waiting[0]?.(null, { founders: "late" });
  assert.equal(await patient, "late");
});

test("calls end soon after the link to their broker goes down, unless their answer is on its way", async (context) => {
  const waiting: Answer[] = [];
  const address = await startServer(context, { probe: (done) => waiting.push(done) });
  const { clock, client } = createClient(context);
  const probe = (nodeId: number) => client.call(address, peerService.Probe, {}, { nodeId, timeoutMs: WAIT_MS_MAX });
  const [answered, unanswered, other] = [probe(2), probe(2), probe(3)];
  await until(() => waiting.length === 3);

  client.peerDown(2);
  waiting[0]?.(null, { founders: "last" });
  assert.equal((await answered).founders, "last");
  clock.advance(200);

  await assert.rejects(unanswered, { reason: "BROKER_UNREACHABLE", message: /the link to broker 2 went down/ });
  waiting[2]?.(null, { founders: "other" });
  assert.equal((await other).founders, "other");
});

test("when a link comes up, later calls leave a silent connection, but not one that answers", async (context) => {
  const waiting: Answer[] = [];
  const proxy = await startProxy(await startServer(context, { probe: (done) => void waiting.push(done) }));
  context.after(() => proxy.close());
  const { clock, client, probe } = createClient(context);
  const probes = [probe(proxy.address)];
  await until(() => waiting.length === 1);
  clock.advance(1_000);

  for (const count of [2, 3]) {
    client.peerUp(proxy.address);
    const probing = probe(proxy.address);
    await until(() => waiting.length === count);
    waiting.at(-1)?.(null, { founders: "new" });
    await probing;
    assert.equal(proxy.connections(), 2);
  }

  waiting[0]?.(null, { founders: "old" });
  assert.deepEqual(await Promise.all(probes), ["old"]);
});

test("a TLS handshake outlasts the deadlines of calls, up to its own limit", async (context) => {
  const address = await startServer(context, { probe: () => {} });
  const clock = new TurnClock();
  clock.speed = 0;
  const handshakes: (() => void)[] = [];
  const client = new PeerClient((at, options) => {
    handshakes.push(options[ON_TLS_HANDSHAKE] ?? assert.fail());
    return dial(at, options);
  }, clock);
  context.after(() => client.close());
  const dials: number[] = [];
  for (const silentMs of [1_000, limits.tlsHandshakeMs, 0]) {
    const unanswered = refusal("DEADLINE", () => client.call(address, peerService.Probe, {}, { timeoutMs: 20 }));
    if (dials.length === 0) handshakes[0]?.();
    dials.push(handshakes.length);
    clock.advance(silentMs);
    await unanswered;
  }
  assert.deepEqual(dials, [1, 1, 2]);
});
