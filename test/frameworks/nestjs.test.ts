import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { type EventEmitter, once } from "node:events";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import { after, before, test } from "node:test";
import type { INestMicroservice } from "@nestjs/common";
import { firstValueFrom, lastValueFrom, type Observable, range } from "rxjs";
import type { Quire } from "../../src/client/index.js";
import { QuireClientProxy, type QuireClientProxyOptions, QuireRecord, QuireServer } from "../../src/frameworks/nestjs/index.js";
import { startTestCluster } from "../../src/testing/index.js";
import { until } from "../support/until.js";
import { TestCluster } from "../system/test-cluster.js";
import { clusterWithTopic } from "../testing/support.js";

interface NestApp {
  readonly probe: EventEmitter;
  start(options: QuireClientProxyOptions): Promise<INestMicroservice>;
}

let nest: NestApp;
let cluster: TestCluster;
let quire: Quire;
let app: INestMicroservice;
let proxy: QuireClientProxy;

before(async () => {
  const compiled = spawnSync(resolve("node_modules/.bin/tsc"), ["-p", "test/frameworks/nest-app"], { encoding: "utf8" });
  assert.deepEqual([compiled.stdout, compiled.status], ["", 0]);
  nest = createRequire(import.meta.url)(resolve("dist/nest-app/app.cjs")) as NestApp;
  cluster = await TestCluster.start({ brokers: 1 });
  quire = await cluster.connect();
  app = await nest.start({ brokers: cluster.addresses, createTopics: { partitions: 2 } });
  proxy = app.get("QUIRE");
});
after(async () => {
  await app?.close();
  await cluster?.[Symbol.asyncDispose]();
});

const ask = (question: unknown): Observable<unknown> => proxy.send({ cmd: "answer" }, question);

async function valuesOf(topic: string): Promise<unknown[]> {
  const values = [];
  for await (const { value } of quire.topic(topic).read({ to: "latest" })) values.push(value);
  return values;
}

/** Returns the error of `listen` for a server with these event patterns. */
function listenError(patterns: readonly string[]): Promise<unknown> {
  const server = new QuireServer({ brokers: cluster.addresses, group: "other" });
  for (const pattern of patterns) server.addHandler(pattern, async () => {}, true);
  return new Promise((done) => void server.listen(done));
}

test("an event reaches its handler with its context, and is a plain record in a topic that the server has created", async () => {
  const placed = once(nest.probe, "placed");
  const sent = await lastValueFrom(proxy.emit("order:Placed", new QuireRecord({ id: 1 }, { key: "ada", headers: { shop: "north" }, priority: 3 })));
  assert.equal(sent.offset, 0);
  assert.deepEqual(await placed, [[{ id: 1 }, "order:Placed", "ada", "north", 1, 3]]);
  assert.deepEqual(await valuesOf("order.placed"), [{ id: 1 }]);
  assert.equal((await quire.topic("order.placed").describe()).partitions, 2);
});

test("an event whose handler throws runs as often as the handler's options say, and becomes a dead letter", async () => {
  const attempts: unknown[] = [];
  nest.probe.on("placed", (seen: unknown[]) => attempts.push(seen[4]));
  await quire.topic("order.placed").send({ fails: true });
  const queue = quire.topic("order.placed").queue("shop");
  await until(async () => (await queue.jobs("dead")).length === 1);
  nest.probe.removeAllListeners("placed");
  assert.deepEqual(attempts, [1, 2]);
  assert.match((await queue.jobs("dead"))[0]?.error ?? "", /out of stock/);
});

test("send gets the handler's result, and strings stay strings", async () => {
  for (const question of ["7", 7, { a: [1] }, false]) assert.deepEqual(await firstValueFrom(ask(question)), question);
});

test("send fails with the object of an RpcException, and learns nothing about other errors", async () => {
  await assert.rejects(firstValueFrom(ask("refuse")), { code: 404, message: "no such item" });
  await assert.rejects(firstValueFrom(ask("crash")), { status: "error", message: "Internal server error" });
});

test("send gets the values of an observable before its error, and at most 10,000", async () => {
  const values: unknown[] = [];
  const ended = ask("stream").forEach((value) => values.push(value));
  await assert.rejects(ended, { message: "no more" });
  assert.deepEqual(values, [1, 2]);
  await assert.rejects(lastValueFrom(ask("flood")), { message: /more than 10000 values/ });
});

test("unsubscribing from send unsubscribes from the handler's observable", async () => {
  const [hanging, unsubscribed] = [once(nest.probe, "hanging"), once(nest.probe, "unsubscribed")];
  const subscription = ask(new QuireRecord("hang", { timeoutMs: 3_600_000 })).subscribe();
  await hanging;
  subscription.unsubscribe();
  await unsubscribed;
});

test("send fails with DEADLINE if nobody answers, and emit with TOPIC_NOT_FOUND if it may create no topic", async () => {
  const impatient = new QuireClientProxy({ client: quire, replyTimeoutMs: 50, createTopics: false });
  await quire.topic("unanswered").create();
  await assert.rejects(firstValueFrom(impatient.send("unanswered", 1)), { reason: "DEADLINE" });
  await assert.rejects(firstValueFrom(impatient.emit("missing", 1)), { reason: "TOPIC_NOT_FOUND" });
  await impatient.close();
  assert.equal(quire.state, "ready");
});

test("Nest and plain clients answer each other's requests", async () => {
  assert.deepEqual(await quire.topic("cmd.answer").request({ a: 1 }), { a: 1 });
  await assert.rejects(quire.topic("cmd.answer").request("refuse"), { reason: "REQUEST_FAILED", message: /no such item/ });
  await quire.topic("double").create();
  await quire.topic<number>("double").respond("plain", (value) => 2 * value);
  assert.equal(await firstValueFrom(proxy.send("double", 21)), 42);
});

test("listen refuses wildcards, and two patterns with one topic", async () => {
  assert.match(String(await listenError(["orders.*"])), /topic name "orders\.\*" has characters that are not allowed/);
  assert.match(String(await listenError(["a:b", "a/b"])), /the patterns a:b and a\/b both have the topic a\.b/);
});

test("the server reports the error that has ended a worker", async () => {
  const server = new QuireServer({ client: quire, group: "other" });
  server.addHandler("doomed", async () => {}, true);
  const failed = new Promise((done) => server.on("error", done));
  await server.listen(assert.ifError);
  await quire.topic("doomed").queue("other").delete();
  assert.match(String(await failed), /QuireError/);
  await server.close();
});

test("a proxy that closes delivers, in order, the events that nobody has subscribed to, and refuses later ones", async () => {
  const brief = new QuireClientProxy({ brokers: cluster.addresses });
  for (const value of [1, 2, 3]) brief.emit("numbers", value);
  await brief.close();
  assert.deepEqual(await valuesOf("numbers"), [1, 2, 3]);
  await assert.rejects(firstValueFrom(brief.emit("numbers", 4)), { reason: "CANCELLED" });
});

test("closing the application waits for a running handler, delivers what it emits, and closes both clients", async () => {
  const placed = once(nest.probe, "placed");
  proxy.emit("order:Placed", { waits: true });
  await placed;
  const closed = app.close();
  await until(async () => (await firstValueFrom(app.status)) === "disconnected");
  nest.probe.emit("release");
  await closed;
  assert.deepEqual(await valuesOf("invoices"), [{ waits: true }]);
  assert.deepEqual([app.unwrap<Quire>().state, proxy.unwrap().state], ["closed", "closed"]);
  const { waiting, running, totals } = await quire.topic("order.placed").queue("shop").describe();
  assert.deepEqual([waiting, running, totals.done], [0, 0, 2]);
});

test("an event is done when its observable completes, however many values it has emitted", async (t) => {
  const { cluster: memory, quire: client, topic } = await clusterWithTopic(t);
  const server = new QuireServer({ client, group: "import" });
  server.addHandler(topic.name, async () => range(0, 20_000), true);
  await server.listen(assert.ifError);

  await topic.send(1);
  await memory.clock.advance("1 second");

  const { done, failedAttempts } = (await topic.queue("import").describe()).totals;
  assert.deepEqual({ done, failedAttempts }, { done: 1, failedAttempts: 0 });
});

test("an asynchronous handler keeps its slot until it ends, also after its signal is aborted", async (t) => {
  const { cluster: memory, quire: client, topic } = await clusterWithTopic(t);
  const server = new QuireServer({ client, group: "slow" });
  const ends: (() => void)[] = [];
  server.addHandler(topic.name, () => new Promise<void>((end) => ends.push(end)), true);
  await server.listen(assert.ifError);
  const first = await topic.send(1);
  await topic.send(2);
  await until(() => ends.length === 1);

  await topic.queue("slow").cancel(first);
  await memory.clock.advance("1 second");
  assert.equal(ends.length, 1);

  ends[0]?.();
  await until(() => ends.length === 2);
});

test("an application on a test cluster gets a delayed event and answers a request after a broker has died", async () => {
  const memory = await startTestCluster();
  try {
    const tested = await nest.start({ client: await memory.connect() });
    const client = tested.get<QuireClientProxy>("QUIRE");
    const placed = once(nest.probe, "placed");
    await lastValueFrom(client.emit("order:Placed", new QuireRecord({ id: 2 }, { delayMs: 600_000 })));
    memory.kill((await client.unwrap().topic("order.placed").partitions())[0]?.leader ?? 0);
    await memory.clock.advance("10 minutes");
    assert.deepEqual((await placed)[0][0], { id: 2 });
    assert.equal(await firstValueFrom(client.send({ cmd: "answer" }, "yes")), "yes");
    await tested.close();
  } finally {
    await memory.stop();
  }
});
