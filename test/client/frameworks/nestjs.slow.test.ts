import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { type EventEmitter, once } from "node:events";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import { after, before, test } from "node:test";
import type { INestMicroservice } from "@nestjs/common";
import type { MessageHandler } from "@nestjs/microservices";
import { QuireClientProxy, type QuireClientProxyOptions, QuireRecord, QuireServer } from "quiremq/nestjs";
import { firstValueFrom, from, lastValueFrom, NEVER, type Observable, range } from "rxjs";
import type { Quire } from "../../../src/client/index.ts";
import { startTestCluster } from "../../../src/testing/index.ts";
import { InProcessCluster } from "../../support/in-process-cluster.ts";
import { until } from "../../support/until.ts";
import { clusterWithTopic } from "../../testing/support.ts";
import { gate } from "../harness.ts";

interface NestApp {
  readonly probe: EventEmitter;
  start(options: QuireClientProxyOptions): Promise<INestMicroservice>;
}

let nest: NestApp;
let cluster: InProcessCluster;
let quire: Quire;
let app: INestMicroservice;
let proxy: QuireClientProxy;

before(async () => {
  const compiled = spawnSync(resolve("node_modules/.bin/tsc"), ["-p", "test/client/frameworks/nest-app"], {
    encoding: "utf8",
  });
  assert.deepEqual([compiled.stdout, compiled.status], ["", 0]);
  nest = createRequire(import.meta.url)(resolve("dist/nest-app/app.cjs")) as NestApp;
  cluster = await InProcessCluster.start({ brokers: 1 });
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
  const sent = await lastValueFrom(
    proxy.emit("order:Placed", new QuireRecord({ id: 1 }, { key: "ada", headers: { shop: "north" }, priority: 3 })),
  );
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
  await assert.rejects(quire.topic("cmd.answer").request("refuse"), {
    reason: "REQUEST_FAILED",
    message: /no such item/,
  });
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
  const { cluster: memory, quire: client, topic } = await clusterWithTopic(t, { brokers: 1 });
  const server = new QuireServer({ client, group: "import" });
  server.addHandler(topic.name, async () => range(0, 20_000), true);
  await server.listen(assert.ifError);

  await topic.send(1);
  await memory.clock.advance("1 second");

  const { done, failedAttempts } = (await topic.queue("import").describe()).totals;
  assert.deepEqual({ done, failedAttempts }, { done: 1, failedAttempts: 0 });
});

test("an event takes the options of a job, and its result is the last value of its only handler", async (t) => {
  const { quire: client } = await clusterWithTopic(t, { brokers: 1 });
  const server = new QuireServer({
    client,
    group: "shop",
    events: { keepFinished: { ms: 3_600_000 }, tenantLimits: { concurrency: 1 } },
  });
  server.addHandler("count", async (last: number) => range(1, last), true);
  // Nest's handlers call their successor like this.
  const first: MessageHandler = async (...args) => ({ current: 1, next: await first.next?.(...args) });
  for (const handler of [first, async () => 2]) server.addHandler("shared", handler, true);
  await server.listen(assert.ifError);
  const sender = new QuireClientProxy({ client });

  await lastValueFrom(sender.emit("count", new QuireRecord(2, { jobId: "a", debounceMs: 3_600_000 })));
  await lastValueFrom(
    sender.emit("count", new QuireRecord(3, { jobId: "a", replace: true, retries: { attempts: 1 } })),
  );
  await lastValueFrom(sender.emit("shared", new QuireRecord(1, { jobId: "a", unique: true })));

  assert.equal(await client.topic("count").queue("shop").result("a"), 3);
  assert.equal(await client.topic("shared").queue("shop").result("a"), undefined);
});

test("requests and their handlers refuse the options that only jobs have", async (t) => {
  const { quire: client, topic } = await clusterWithTopic(t, { brokers: 1 });
  const sender = new QuireClientProxy({ client });

  for (const options of [
    { jobId: "a" },
    { unique: true },
    { replace: true },
    { debounceMs: 1 },
    { retries: { attempts: 1 } },
  ])
    await assert.rejects(lastValueFrom(sender.send(topic.name, new QuireRecord(1, options))), /request has no option/);
  for (const requests of [{ keepFinished: { ms: 1_000 } }, { tenantLimits: { concurrency: 1 } }] as object[]) {
    const server = new QuireServer({ client, group: "shop", requests });
    server.addHandler(topic.name, async () => 1);
    assert.match(String(await new Promise((done) => void server.listen(done))), /respond has no option/);
  }
});

test("an asynchronous handler keeps its slot until it ends, also after its signal is aborted", async (t) => {
  const { cluster: memory, quire: client, topic } = await clusterWithTopic(t, { brokers: 1 });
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

for (const [kind, resultOf] of Object.entries({ promise: (ended: Promise<void>) => ended, observable: from })) {
  test(`a handler that returns a ${kind} runs once, although the broker was away for longer than its lease`, async (t) => {
    const { cluster: memory, quire: client, topic } = await clusterWithTopic(t, { brokers: 1 });
    const server = new QuireServer({
      client,
      group: "billing",
      events: { leaseMs: 1_000 },
      requests: { leaseMs: 1_000 },
    });
    const outage = gate();
    const runs: unknown[] = [];
    const handler = () => async (value: unknown) => runs.push(value) && resultOf(outage.opened);
    server.addHandler(topic.name, handler(), true);
    server.addHandler("price", handler());
    await server.listen(assert.ifError);
    await topic.send(1);
    const reply = client.topic("price").request(2);
    await until(() => runs.length === 2);

    memory.kill(1);
    await memory.clock.advance("3 seconds");
    outage.open();
    memory.restart(1);
    await memory.clock.advance("10 seconds");

    assert.deepEqual(
      [runs.sort(), await reply, (await topic.queue("billing").describe()).totals.done],
      [[1, 2], null, 1],
    );
  });
}

test("a cancelled event is done if its handler has ended, and not if it was unsubscribed", async (t) => {
  const { cluster: memory, quire: client, topic } = await clusterWithTopic(t, { brokers: 1 });
  const server = new QuireServer({ client, group: "billing", events: { concurrency: 2 } });
  const cancelled = gate();
  server.addHandler(topic.name, async (value) => (value === 1 ? await cancelled.opened : NEVER), true);
  await server.listen(assert.ifError);
  const jobs = [await topic.send(1), await topic.send(2)];
  await memory.clock.advance("1 second");

  for (const job of jobs) await topic.queue("billing").cancel(job);
  await memory.clock.advance("1 second");
  cancelled.open();
  await memory.clock.advance("1 second");

  const { running, totals } = await topic.queue("billing").describe();
  assert.deepEqual([running, totals.done, totals.cancelled], [0, 1, 1]);
});

test("a closing server answers the request of its own running handler", async (t) => {
  const { cluster: memory, quire: client, topic } = await clusterWithTopic(t, { brokers: 1 });
  const server = new QuireServer({ client, group: "billing" });
  const closing = gate();
  server.addHandler("price", async () => 4);
  server.addHandler(topic.name, () => closing.opened.then(() => client.topic("price").request("tea")), true);
  await server.listen(assert.ifError);
  await topic.send(1);
  await memory.clock.advance("1 second");

  const closed = server.close();
  await memory.clock.advance("1 second");
  closing.open();
  await memory.clock.advance("1 second");

  assert.equal((await topic.queue("billing").describe()).totals.done, 1);
  await closed;
});

test("the options of all handlers of an event apply, and Nest's hooks surround them", async (t) => {
  const { cluster: memory, quire: client, topic } = await clusterWithTopic(t, { brokers: 1 });
  const server = new QuireServer({ client, group: "shop", events: { limits: { rate: 5 } } });
  const steps: string[] = [];
  server.addHandler(topic.name, async () => steps.push("handler"), true, {
    quire: { order: "key", limits: undefined },
  });
  server.addHandler(topic.name, async () => {}, true, { quire: { order: "key", retries: { attempts: 10 } } });
  server.setOnProcessingStartHook((_transport, _context, run) => void (steps.push("start") && run()));
  server.setOnProcessingEndHook(() => steps.push("end"));
  await server.listen(assert.ifError);
  await topic.send(1);
  await memory.clock.advance("2 seconds");

  const { order, retries, limits } = await topic.queue("shop").describe();
  assert.deepEqual([order, retries.attempts, limits.rate, steps], ["key", 10, 5, ["start", "handler", "end"]]);
});

test("a server does not start with handlers or options that it would have to ignore", async () => {
  await using memory = await startTestCluster({ brokers: 1 });
  const client = await memory.connect();
  let patterns = 0;
  const refusalOf = async (...handlers: [isEvent: boolean, options?: unknown][]): Promise<string> => {
    const [server, pattern] = [
      new QuireServer({ client, group: "other", createTopics: { partitions: 1 } }),
      `ignored${patterns++}`,
    ];
    for (const [isEvent, options] of handlers) server.addHandler(pattern, async () => {}, isEvent, { quire: options });
    const refusal = await new Promise((resolve) => server.listen(resolve));
    await server.close();
    return String(refusal);
  };
  assert.match(
    await refusalOf([true, { retries: { attempts: 7 } }], [true, { retries: { attempts: 2 } }]),
    /share one worker, but differ in retries/,
  );
  assert.match(await refusalOf([true, 10]), /are a number/);
  assert.match(await refusalOf([false, { replySerializer: {} }]), /remove replySerializer/);
  for (const isEvent of [true, false])
    assert.match(await refusalOf([isEvent], [!isEvent]), /both an @EventPattern and a @MessagePattern/);
});

test("an application on a test cluster gets a delayed event and answers a request after a broker has died", async () => {
  await using memory = await startTestCluster();
  const tested = await nest.start({ client: await memory.connect() });
  const client = tested.get<QuireClientProxy>("QUIRE");
  const placed = once(nest.probe, "placed");
  await lastValueFrom(client.emit("order:Placed", new QuireRecord({ id: 2 }, { delayMs: 600_000 })));
  memory.kill((await client.unwrap().topic("order.placed").partitions())[0]?.leader ?? 0);
  await memory.clock.advance("10 minutes");
  assert.deepEqual((await placed)[0][0], { id: 2 });
  assert.equal(await firstValueFrom(client.send({ cmd: "answer" }, "yes")), "yes");
  await tested.close();
});
