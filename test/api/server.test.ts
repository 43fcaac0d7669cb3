import assert from "node:assert/strict";
import { test } from "node:test";
import { promisify } from "node:util";
import * as grpc from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { protoPath as healthProtoPath } from "grpc-health-check";
import { createMethodTable } from "../../src/api/method-table.ts";
import { PublicServer } from "../../src/api/server.ts";
import { noOpMetrics, silentLogger } from "../../src/base/ports.ts";
import { createServer } from "../../src/wire/server/grpc-server.ts";
import { refusal } from "../support/refusals.ts";
import { type Message, Stream, until } from "../support/stubs.ts";
import { defaultLimits, startEdge, startPair } from "./edge-fixture.ts";

const healthPackage: Message = grpc.loadPackageDefinition(loadSync(healthProtoPath, { enums: String }));

function healthClient(address: string): {
  check(service: string): Promise<string>;
  list(): Promise<Message>;
  watch(service: string): Stream;
  close(): void;
} {
  const client = new healthPackage.grpc.health.v1.Health(address, grpc.credentials.createInsecure());
  return {
    check: (service) =>
      new Promise((resolve, reject) =>
        client.check({ service }, (error: Error | null, response: Message) =>
          error ? reject(error) : resolve(response.status),
        ),
      ),
    list: async () => ((await promisify(client.list.bind(client))({})) as Message).statuses,
    watch: (service) => new Stream(client.watch({ service })),
    close: () => client.close(),
  };
}

test("health reports every service as serving only while the broker is ready", async (context) => {
  const { readiness, server } = await startEdge(context);
  const health = healthClient(server.address);
  context.after(() => health.close());
  const services = [
    "",
    "quire.v1.ProduceService",
    "quire.v1.FetchService",
    "quire.v1.ClusterService",
    "quire.v1.AdminService",
    "quire.v1.StatisticsService",
  ];
  for (const service of services) assert.equal(await health.check(service), "SERVING");
  const watch = health.watch("quire.v1.ProduceService");
  context.after(() => watch.call.cancel());
  assert.equal((await watch.next()).status, "SERVING");
  readiness.set(false);
  assert.equal((await watch.next()).status, "NOT_SERVING");
  for (const service of services) assert.equal(await health.check(service), "NOT_SERVING");
  readiness.set(true);
  assert.equal(await health.check(""), "SERVING");
  await assert.rejects(health.check("quire.v1.Nothing"), /NOT_FOUND/);
  const unknown = health.watch("quire.v1.Nothing");
  context.after(() => unknown.call.cancel());
  assert.equal((await unknown.next()).status, "SERVICE_UNKNOWN");
  const statuses = await health.list();
  for (const service of services) assert.equal(statuses[service].status, "SERVING");
});

test("an address in use is refused with the name of the setting", async (context) => {
  const { server, routing, connections, completeness, statistics, readiness } = await startEdge(context);
  const shared = {
    routing,
    connections,
    completeness,
    statistics,
    readiness,
    metrics: noOpMetrics,
    logger: silentLogger,
    limits: defaultLimits,
  };
  const second = new PublicServer({
    methods: createMethodTable(),
    ...shared,
    load: { report: async () => [] },
    requestVerification: async () => [],
    diskLimits: { percentMax: 85, reserveBytes: 0 },
    listen: server.address,
    createServer,
  });
  const error = await refusal("INVALID_SETTING", () => second.start());
  assert.match(error.message, /listen/);
});

test("a broker that stops ends its streams and refuses new calls", async (context) => {
  const { server, stubs, view, lead } = await startEdge(context);
  view.addTopic("orders");
  lead("orders", 0);
  const subscribe = stubs.open("FetchService.Subscribe");
  subscribe.send({ add: { subscriptionId: 1, topic: "orders", partition: 0, position: { named: 1 } } });
  const watch = stubs.open("ClusterService.WatchMetadata", {});
  await Promise.all([subscribe.next(), watch.next()]);
  let isStopped = false;
  const stopping = server.stop(3_600_000).then(() => {
    isStopped = true;
  });
  await subscribe.endsWith("SHUTTING_DOWN");
  await watch.endsWith("SHUTTING_DOWN");
  await until(() => isStopped, "the broker stops without waiting for the end of the grace period");
  await stopping;
  await refusal("BROKER_UNREACHABLE", () => stubs.ask("ClusterService.GetMetadata", {}));
});

test("a broker that stops tells the watchers of its health, and does not wait for them", async (context) => {
  const { server } = await startEdge(context);
  const health = healthClient(server.address);
  const [watch, unknown] = [health.watch(""), health.watch("quire.v1.Nothing")];
  context.after(() => health.close());
  await Promise.all([watch.next(), unknown.next()]);
  const stopping = server.stop(2_000);
  assert.equal((await watch.next()).status, "NOT_SERVING");
  await Promise.all([watch.endsWith("SHUTTING_DOWN"), unknown.endsWith("SHUTTING_DOWN"), stopping]);
});

test("a deadline that is too far away for a timer does not end a call", async (context) => {
  const { asked } = await startPair(context);
  const DAY_MS = 86_400_000;
  for (const deadlineMs of [20 * DAY_MS, 2 ** 31 - 700, 30 * DAY_MS, 2 ** 32, 365 * DAY_MS, 7_000 * DAY_MS]) {
    const { records } = await asked.stubs.ask(
      "ProduceService.Append",
      { topic: "orders", records: [{ value: Buffer.from("a") }] },
      { deadlineMs },
    );
    assert.equal(records[0].error, null, `${deadlineMs} ms`);
  }
});

test("the number of calls in progress is limited, and a cancelled call makes room for another", async (context) => {
  const { stubs, view, admin } = await startEdge(context, { limits: { unaryCallsMax: 1 } });
  view.addTopic("orders");
  admin.answer = () => new Promise(() => {});
  const abort = new AbortController();
  const hanging = stubs.ask("AdminService.DeleteTopic", { name: "orders" }, { signal: abort.signal });
  const ended = refusal("CANCELLED", () => hanging);
  await until(() => admin.calls.length > 0);
  const error = await refusal("THROTTLED", () => stubs.ask("ClusterService.GetMetadata", {}));
  assert.ok(error.retryAfterMs !== undefined);
  abort.abort();
  await ended;
  const isAnswered = (): Promise<boolean> =>
    stubs.ask("ClusterService.GetMetadata", {}).then(
      () => true,
      () => false,
    );
  await until(isAnswered, "the broker knows that the call was cancelled");
});

test("a request that cannot be decoded is refused by name, on every service", async (context) => {
  const { server } = await startEdge(context);
  const client = new grpc.Client(server.address, grpc.credentials.createInsecure());
  context.after(() => client.close());
  const raw = (bytes: Buffer): Buffer => bytes;
  for (const path of [
    "ProduceService/Append",
    "FetchService/Fetch",
    "FetchService/ListOffsets",
    "ClusterService/GetMetadata",
    "AdminService/CreateTopic",
  ]) {
    const error = await new Promise<grpc.ServiceError>((resolve, reject) => {
      client.makeUnaryRequest(`/quire.v1.${path}`, raw, raw, Buffer.from([0xa7, 0x06]), (failed) =>
        failed === null ? reject(new Error("answered")) : resolve(failed),
      );
    });
    assert.equal(error.code, grpc.status.INVALID_ARGUMENT, path);
    assert.match(error.details, /cannot be decoded/);
  }
});
