import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { after, before, test } from "node:test";
import Fastify from "fastify";
import { fastifyQuire } from "quiremq/fastify";
import { startTestCluster } from "quiremq/testing";
import { InProcessCluster } from "../../support/in-process-cluster.ts";
import { until } from "../../support/until.ts";

let cluster: InProcessCluster;
before(async () => {
  cluster = await InProcessCluster.start({ brokers: 1 });
});
after(() => cluster[Symbol.asyncDispose]());

test("closing ends requests, then handlers, then the client, and then the plugins that were registered earlier", async () => {
  const steps: string[] = [];
  const probe = new EventEmitter();
  const app = Fastify();
  app.addHook("onClose", async () => void steps.push(`database closed, client ${app.quire.state}`));
  await app.register(fastifyQuire, { brokers: cluster.addresses });
  const [jobs, results] = [app.quire.topic("jobs"), app.quire.topic("results")];
  await Promise.all([jobs.create(), results.create()]);
  const sendWhen = async (name: string, condition: () => boolean): Promise<string> => {
    probe.emit(name);
    await until(condition);
    steps.push(`${name} sent offset ${(await results.send(name)).offset}`);
    return "sent";
  };
  await jobs.work("worker", () => sendWhen("handler", () => app.quire.state === "closing"));
  app.get("/", (_request, reply) => {
    reply.header("connection", "close");
    return sendWhen("request", () => !app.server.listening);
  });
  const address = await app.listen({ host: "127.0.0.1", port: 0 });

  const running = Promise.all([once(probe, "handler"), once(probe, "request")]);
  const response = fetch(address);
  await Promise.all([running, jobs.send(1)]);
  await app.close();

  assert.equal(await (await response).text(), "sent");
  assert.deepEqual(steps, ["request sent offset 0", "handler sent offset 1", "database closed, client closed"]);
});

test("the client logs through Fastify's logger", async (context) => {
  const lines: string[] = [];
  const app = Fastify({ logger: { stream: { write: (line) => void lines.push(line) } } });
  context.after(() => app.close());
  await app.register(fastifyQuire, {
    brokers: cluster.addresses,
    logLevel: "warn",
    logSerializers: { error: (text) => `<${text}>` },
  });
  const topic = app.quire.topic("failing");
  await topic.create();
  await topic.send(1);
  await topic.consume("failing", () => Promise.reject(new Error("broken")), {
    onFailure: "skip",
    retries: { attempts: 2, delayMsMin: 1 },
  });
  await until(() => lines.some((line) => /"level":40.*"plugin":"quiremq".*"error":"<broken>"/.test(line)));
  assert.doesNotMatch(lines.join(""), /"level":30/);
});

test("an existing client, here of a test cluster, stays open unless closeClient is set", async (context) => {
  const memory = await startTestCluster({ brokers: 1 });
  context.after(() => memory.stop());
  const client = await memory.connect();
  for (const [options, state] of [[{}, "ready"] as const, [{ closeClient: true }, "closed"] as const]) {
    const app = Fastify();
    await app.register(fastifyQuire, { client, ...options });
    assert.equal(app.quire, client);
    await app.close();
    assert.equal(client.state, state);
  }
});

test("wrong options fail the start with a remedy", async () => {
  const start = async (options: object): Promise<void> =>
    void (await Fastify().register(fastifyQuire, options as never));
  await assert.rejects(start({ broker: cluster.addresses }), { reason: "INVALID_SETTING", message: /brokers/ });
  await assert.rejects(start({ client: Promise.resolve() }), {
    reason: "INVALID_SETTING",
    message: /pass the awaited result of connect/,
  });
});

test("the readiness route follows the client", async (context) => {
  const app = Fastify();
  context.after(() => app.close());
  await app.register(fastifyQuire, { brokers: cluster.addresses, prefix: "/health/", readinessPath: "/ready" });
  const probe = () => app.inject("/health/ready").then(({ statusCode, body }) => `${statusCode} ${body}`);
  assert.equal(await probe(), '200 {"state":"ready"}');
  await cluster.broker(1).stop();
  await until(async () => (await probe()) === '503 {"state":"disconnected"}');
});
