// `npm run suite packages installed` runs this file in a project with the packed package and the oldest accepted
// version of each peer dependency.
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { test } from "node:test";
import { fastifyQuire } from "quiremq/fastify";
import { QUIRE_TRANSPORT, QuireClientProxy, QuireServer } from "quiremq/nestjs";
import { Outbox } from "quiremq/outbox";
import { startTestCluster } from "quiremq/testing";

const require = createRequire(import.meta.url);
const { Controller, Module, Scope } = require("@nestjs/common");
const { NestFactory } = require("@nestjs/core");
const { EventPattern, MessagePattern, RpcException } = require("@nestjs/microservices");
const { EMPTY, lastValueFrom } = require("rxjs");
const { PostgresServer, withoutPostgres } = await import(process.env.POSTGRES_SERVER_MODULE);

async function start(context) {
  const cluster = await startTestCluster({ brokers: 1, seed: 1 });
  context.after(() => cluster.stop());
  const client = await cluster.connect();
  const orders = client.topic("orders");
  await orders.create({ partitions: 1 });
  return { cluster, client, orders };
}

/** Applies the decorators by hand, which needs no compiler. */
function controller(decorator, handle, scope = Scope.DEFAULT) {
  class Handler {}
  Handler.prototype.handle = handle;
  decorator(Handler.prototype, "handle", Object.getOwnPropertyDescriptor(Handler.prototype, "handle"));
  Controller({ scope })(Handler);
  return Handler;
}

async function listen(client, controllers) {
  class Application {}
  Module({ controllers })(Application);
  const app = await NestFactory.createMicroservice(Application, {
    logger: false,
    abortOnError: false,
    strategy: new QuireServer({ client, group: "shop" }),
  });
  await app.listen();
  return app;
}

test("Nest answers a request with a value or an error", async (context) => {
  const { client } = await start(context);
  const price = (item) => (item === "tea" ? 4 : Promise.reject(new RpcException({ code: 404 })));
  const app = await listen(client, [controller(MessagePattern({ cmd: "price" }, QUIRE_TRANSPORT), price)]);
  const proxy = new QuireClientProxy({ client });

  assert.equal(await lastValueFrom(proxy.send({ cmd: "price" }, "tea")), 4);
  await assert.rejects(lastValueFrom(proxy.send({ cmd: "price" }, "ale")), { code: 404 });
  await Promise.all([app.close(), proxy.close()]);
});

for (const scope of ["DEFAULT", "REQUEST"]) {
  test(`Nest repeats an event whose handler fails between two that return EMPTY, in the scope ${scope}`, async (context) => {
    const { cluster, client, orders } = await start(context);
    const payloads = [];
    const fail = async (payload) => {
      payloads.push(payload);
      await orders.describe();
      throw new RpcException("out of stock");
    };
    const empty = () => controller(EventPattern("orders"), () => EMPTY, Scope[scope]);
    const app = await listen(client, [
      empty(),
      controller(EventPattern("orders", { quire: { retries: { attempts: 2 } } }), fail, Scope[scope]),
      empty(),
    ]);

    await lastValueFrom(new QuireClientProxy({ client }).emit("orders", "7"));
    await cluster.clock.advance("5 seconds");

    assert.deepEqual(payloads, ["7", "7"]);
    assert.match((await orders.queue("shop").jobs("dead"))[0].error, /out of stock/);
    await app.close();
  });
}

test("Fastify offers the client, reports its readiness, and closes it", async (context) => {
  const { client } = await start(context);
  const app = require("fastify")({ logger: { level: "warn" } });
  await app.register(fastifyQuire, {
    client,
    closeClient: true,
    prefix: "/health",
    readinessPath: "/ready",
    logLevel: "error",
  });

  assert.equal(app.quire, client);
  assert.equal((await app.inject("/health/ready")).body, '{"state":"ready"}');
  await app.close();
  assert.equal(client.state, "closed");
});

test("the outbox delivers through pg, in binary mode and with other type parsers", {
  skip: withoutPostgres,
}, async (context) => {
  const { client, orders } = await start(context);
  const server = await PostgresServer.start();
  context.after(() => server[Symbol.asyncDispose]());
  const { host, port, user, database } = server.pool().options;
  const pool = new (require("pg").Pool)({
    host,
    port,
    user,
    database,
    ssl: false,
    binary: true,
    types: { getTypeParser: () => () => "parsed" },
  });
  const outbox = new Outbox();
  await outbox.install(pool);
  const connection = await pool.connect();
  await connection.query("BEGIN");
  await outbox.send(connection, orders, { id: 7 }, { key: "ada" });
  await connection.query("COMMIT");
  connection.release();

  const failed = new AbortController();
  const relay = await outbox.relay(client, pool, { onError: (error) => failed.abort(error) });
  const { value: record } = await orders.read({ signal: failed.signal })[Symbol.asyncIterator]().next();
  await relay.close();
  await pool.end();

  assert.deepEqual([record?.key, record?.value, failed.signal.reason], ["ada", { id: 7 }, undefined]);
});

test("the client creates spans with the provider that the API of OpenTelemetry has registered", async (context) => {
  const { INVALID_SPAN_CONTEXT, trace } = require("@opentelemetry/api");
  const names = [];
  const startSpan = (name) => names.push(name) && trace.wrapSpanContext(INVALID_SPAN_CONTEXT);
  trace.setGlobalTracerProvider({ getTracer: () => ({ startSpan }) });
  const { cluster, orders } = await start(context);

  await orders.work("shop", () => {});
  await orders.send(1);
  await cluster.clock.advance("1 second");

  assert.deepEqual(names, ["send orders", "process orders"]);
});
