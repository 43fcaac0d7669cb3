import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { after, before, test } from "node:test";
import type { INestMicroservice, Type } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import type { ClientProxy } from "@nestjs/microservices";
import fastify, { type FastifyInstance } from "fastify";
import type { Quire } from "quiremq";
import { QuireRecord } from "quiremq/nestjs";
import { lastValueFrom } from "rxjs";
import { Guide } from "../../support/guide.ts";
import { InProcessCluster } from "../../support/in-process-cluster.ts";
import { until } from "../../support/until.ts";

const guide = new Guide("docs/build/frameworks.md");

let cluster: InProcessCluster;
let quire: Quire;

// The integrations call `connect` themselves, so they need a real port.
before(async () => {
  cluster = await InProcessCluster.start({ brokers: 1 });
  await cluster.untilComplete();
  quire = await cluster.connect();
});
after(() => cluster[Symbol.asyncDispose]());

test("the Fastify application ships a posted order, reports its readiness, and closes on SIGTERM", async (t) => {
  const logged: { msg: string; item?: string }[] = [];
  const app = fastify({ logger: { stream: { write: (line) => logged.push(JSON.parse(line)) } } }) as FastifyInstance;
  t.after(() => app.close());
  const signals = new EventEmitter();
  await guide.run(
    "fastifyQuire",
    { process: signals },
    {
      imports: { Fastify: () => app },
      replace: { "localhost:9701": cluster.addresses.join(), "port: 3000": 'port: 0, host: "127.0.0.1"' },
    },
  );

  assert.equal((await app.inject("/ready")).statusCode, 200);
  const response = await app.inject({ method: "POST", url: "/orders", body: { item: "tea" } });
  assert.deepEqual([response.statusCode, response.json().offset], [202, 0]);
  await until(() => logged.some(({ msg, item }) => msg === "shipped" && item === "tea"));

  signals.emit("SIGTERM");
  await until(() => app.quire.state === "closed");
});

test("the NestJS service answers a request, and turns an order into a delayed invoice", async (t) => {
  let app: INestMicroservice | undefined;
  t.after(() => app?.close());
  async function createMicroservice(module: Type, options: object): Promise<INestMicroservice> {
    app = await NestFactory.createMicroservice(module, { ...options, logger: false, abortOnError: false });
    return app;
  }
  await guide.run(
    "QuireServer",
    {},
    {
      imports: { NestFactory: { createMicroservice } },
      replace: { "localhost:9701": cluster.addresses.join(), "void bootstrap()": "await bootstrap()" },
    },
  );
  const proxy: ClientProxy = app?.get("QUIRE") ?? assert.fail("the program has created no application");

  await assert.rejects(lastValueFrom(proxy.send({ cmd: "price" }, "cake")), {
    code: 404,
    message: "no price for cake",
  });

  const invoices = quire.topic("invoice.due");
  await invoices.create();
  await invoices.queue("dunning").create();
  await lastValueFrom(proxy.emit("order.placed", new QuireRecord({ item: "tea" }, { key: "ada" })));
  await until(async () => (await invoices.queue("dunning").describe()).delayed > 0, "the invoice is delayed");
  const records = [];
  for await (const { key, value } of invoices.read({ to: "latest" })) records.push([key, value]);
  assert.deepEqual(records[0], ["ada", { euros: 4 }]);
});

test("every program of the page has run", () => guide.assertAllRun());
