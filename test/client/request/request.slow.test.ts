import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { z } from "zod";
import { type Quire, type QuireError, type Topic, text } from "../../../src/client/index.ts";
import { PENDING_MAX } from "../../../src/client/request/requester.ts";
import { startTestCluster, type TestCluster } from "../../../src/testing/index.ts";
import { until } from "../../support/until.ts";

let cluster: TestCluster;
let caller: Quire;
let service: Quire;
before(async () => {
  cluster = await startTestCluster({ seed: 1 });
  [caller, service] = await Promise.all([cluster.connect(), cluster.connect()]);
});
after(() => cluster.stop());

const PATIENT = { timeoutMs: 120_000 };

/** Creates a topic, and returns it as the requester and the responder see it. */
async function create<Value>(name: string, partitions = 1): Promise<[Topic<Value>, Topic<Value>]> {
  await caller.topic(name).create({ partitions });
  return [caller.topic<Value>(name), service.topic<Value>(name)];
}

test("concurrent requests of two clients get their own replies, through one reply topic", async () => {
  const [requests, served] = await create<number>("double", 2);
  await using _ = await served.respond(
    "doubler",
    (value, { key, headers }) => `${key} ${headers[0]?.value} ${value * 2}`,
  );
  const numbers = Array.from({ length: 200 }, (_, at) => at);

  const replies = await Promise.all(
    numbers.map((at) =>
      (at % 2 ? requests : served).request(at, { ...PATIENT, key: `k${at}`, headers: { h: `h${at}` } }),
    ),
  );

  assert.deepEqual(
    replies,
    numbers.map((at) => `k${at} h${at} ${at * 2}`),
  );
  assert.deepEqual(
    (await caller.topics({ prefix: "double" })).map(({ name }) => name),
    ["double", "double.replies"],
  );
});

test("a handler's error, an unreadable request and a reply that is too large reach the caller, and run once", async () => {
  const [requests] = await create<string>("failing");
  const calls: string[] = [];
  const deserialize = (bytes: Buffer | undefined): string =>
    String(bytes) === "unreadable" ? assert.fail("no such format") : String(bytes);
  await using _ = await service
    .topic("failing", { serializer: { ...text, deserialize } })
    .respond("failer", (value) => {
      calls.push(value);
      if (value === "large") return Buffer.alloc(3_000_000);
      if (value === "nothing") return undefined;
      throw Object.assign(new RangeError("sold out", { cause: new Error("secret") }), { code: "E_STOCK" });
    });

  const details = { topic: "failing", message: "sold out", name: "RangeError", code: "E_STOCK" };
  await assert.rejects(requests.request("throw", PATIENT), { reason: "REQUEST_FAILED", details });
  await assert.rejects(requests.request("unreadable", PATIENT), {
    reason: "REQUEST_FAILED",
    message: /no such format/,
  });
  await assert.rejects(
    requests.request("large", PATIENT),
    (error: QuireError) => error.details["code"] === "RECORD_TOO_LARGE",
  );
  assert.equal(await requests.request("nothing", PATIENT), null);
  assert.deepEqual(calls, ["throw", "large", "nothing"]);
});

test("a request that does not fit the responder's schema fails with the validator's message", async () => {
  const [requests] = await create<unknown>("checked");
  const served = service.topic("checked", { schema: z.object({ count: z.number().default(3) }) });
  await using _ = await served.respond("checker", ({ count }) => count);

  const isViolation = ({ details, message }: QuireError): boolean =>
    details["code"] === "SCHEMA_VIOLATION" && message.includes("count");
  await assert.rejects(requests.request({ count: "many" }, PATIENT), isViolation);
  assert.equal(await requests.request({}, PATIENT), 3);
});

test("a request has the value that it had at the call", async () => {
  const [requests, served] = await create<{ n: number }>("reused");
  await using _ = await served.respond("reader", ({ n }) => n);
  const value = { n: 0 };

  const replies = [1, 2, 3].map((n) => requests.request(Object.assign(value, { n }), PATIENT));

  assert.deepEqual(await Promise.all(replies), [1, 2, 3]);
});

test("the requester's schema refuses a request before it is sent, also if it is asynchronous", async () => {
  const [plain, served] = await create<number>("refused");
  await assert.rejects(caller.topic("refused", { schema: z.number().positive() }).request(-1, PATIENT), {
    reason: "SCHEMA_VIOLATION",
  });
  assert.equal((await caller.topics({ prefix: "refused" })).length, 1);
  await using _ = await served.respond("negator", (value) => -value);
  const requests = caller.topic("refused", { schema: z.number().refine(async (n) => n > 0) });

  await assert.rejects(requests.request(-2, PATIENT), { reason: "SCHEMA_VIOLATION" });

  assert.equal(await requests.request(3, PATIENT), -3);
  assert.equal((await plain.offsets("latest")).get(0), 1);
});

test("a responder upgrades an older request, and leaves a newer one to a newer responder", async () => {
  await create("versions");
  const topicOf = (quire: Quire, version: number) =>
    quire.topic("versions", {
      schema: z.string(),
      version,
      ...(version > 1 && { upgrade: (old: string, from: number) => `${old} from ${from}` }),
    });
  const queue = service.topic("versions").queue("versioned");
  await using second = await topicOf(service, 2).respond("versioned", (value) => `${value} by 2`);
  assert.equal(await topicOf(caller, 1).request("old", PATIENT), "old from 1 by 2");

  const reply = topicOf(caller, 3).request("new", PATIENT);
  await until(async () => (await queue.describe()).retrying === 1);
  await second.close();
  await using _ = await topicOf(service, 3).respond("versioned", (value) => `${value} by 3`);
  await cluster.clock.advance("6 seconds");

  assert.equal(await reply, "new by 3");
});

test("a request of a newer version is discarded after its deadline, and frees its key", async () => {
  const [requests] = await create<string>("outdated");
  const served = service.topic("outdated", { schema: z.string(), version: 1 });
  const queue = served.queue("ordered");
  await using _ = await served.respond("ordered", (value) => value, { order: "key" });
  const newer = caller.topic("outdated", { schema: z.string(), version: 2, upgrade: String });
  const expiring = assert.rejects(newer.request("new", { key: "k", timeoutMs: 3_000 }), { reason: "DEADLINE" });
  await until(async () => (await queue.describe()).retrying === 1);

  await cluster.clock.advance("6 seconds");

  await expiring;
  assert.equal((await queue.describe()).retrying, 0);
  assert.equal(await requests.request("old", { ...PATIENT, key: "k" }), "old");
});

test("an invalid request gets its error and goes where onInvalid says", async () => {
  const [[requests], [dead]] = await Promise.all([create<unknown>("sorted"), create<unknown>("sorted-out")]);
  const served = service.topic("sorted", {
    schema: z.number().refine(async (n) => n > 0, "not positive"),
    onInvalid: { deadLetter: dead.name },
  });
  await using _ = await served.respond("sorter", () => assert.fail("the handler has run"));

  await assert.rejects(requests.request(-1, PATIENT), { reason: "REQUEST_FAILED", message: /not positive/ });

  await until(async () => (await served.queue("sorter").describe()).totals.done === 1);
  assert.equal((await dead.offsets("latest")).get(0), 1);
});

test("a request that is cancelled or times out while it waits never runs", async () => {
  const [requests, served] = await create<string>("waiting");
  const queue = served.queue("late");
  await queue.create({ onExpiry: "discard" });
  const controller = new AbortController();
  const cancelled = requests.request("cancelled", { ...PATIENT, signal: controller.signal });
  await until(async () => (await queue.describe()).waiting === 1);

  controller.abort(new Error("never mind"));
  await assert.rejects(cancelled, /never mind/);
  await until(async () => (await queue.describe()).totals.cancelled === 1);
  await assert.rejects(requests.request("expired", { timeoutMs: 20 }), { reason: "DEADLINE" });

  const calls: string[] = [];
  await using _ = await served.respond("late", (value) => calls.push(value));
  await requests.request("wanted", PATIENT);
  assert.deepEqual(calls, ["wanted"]);
});

test("cancellation and the deadline reach the signal of a running handler", async () => {
  const [requests, served] = await create<string>("running");
  const controller = new AbortController();
  const reasons = new Map<string, string>();
  await using responder = await served.respond("slow", async (value, { signal }) => {
    if (value === "cancel") controller.abort();
    await once(signal, "abort");
    reasons.set(value, (signal.reason as QuireError).reason);
  });

  await assert.rejects(requests.request("cancel", { ...PATIENT, signal: controller.signal }), { name: "AbortError" });
  await until(() => reasons.get("cancel") === "JOB_CANCELLED");
  const expiring = assert.rejects(requests.request("expire", PATIENT), { reason: "DEADLINE" });
  await until(() => responder.running === 1);
  await cluster.clock.advance(PATIENT.timeoutMs + 1_000);
  await expiring;
  await until(() => reasons.get("expire") === "DEADLINE");
});

test("the request of a responder that closes is answered by the next one, not with the error of its signal", async () => {
  const [requests, served] = await create<string>("handover");
  const first = await served.respond("both", async (_, { signal }) => {
    await once(signal, "abort");
    throw signal.reason;
  });
  const reply = requests.request("x", PATIENT);
  await until(() => first.running === 1);

  await first.close({ timeoutMs: 0 });
  await using _ = await served.respond("both", () => "second");

  assert.equal(await reply, "second");
});

test("plain records with the documented headers get replies, and invalid headers make dead letters", async () => {
  const [requests, served] = await create<string>("plain");
  const calls: string[] = [];
  await using _ = await served.respond(
    "echo",
    (value, { expectsReply }) => calls.push(`${value} ${expectsReply}`) && value,
    { concurrency: 1 },
  );

  await requests.send("event");
  await requests.send("topic", { headers: { "quire-request-id": "a", "quire-reply-partition": "double" } });
  await requests.send("missing", { headers: { "quire-request-id": "b", "quire-reply-partition": "7" } });
  await requests.send("hello", { headers: { "quire-request-id": "c" } });

  for await (const { value, headers } of caller.topic("plain.replies").read()) {
    assert.deepEqual([value, headers], ["hello", [{ key: "quire-request-id", value: Buffer.from("c") }]]);
    break;
  }
  await until(async () => (await served.queue("echo").describe()).dead === 2);
  assert.deepEqual(calls, ["event false", "missing true", "hello true"]);
});

test("a missing topic gets no reply topic, and invalid options are refused", async () => {
  const missing = caller.topic("missing");
  await assert.rejects(missing.request(1), { reason: "TOPIC_NOT_FOUND", message: /missing(?!\.replies)/ });
  await assert.rejects(missing.respond("g", String), { reason: "TOPIC_NOT_FOUND" });
  assert.deepEqual(await caller.topics({ prefix: "missing" }), []);
  await assert.rejects(missing.request(1, { timeoutMs: 0 }), { reason: "INVALID_SETTING" });
  await assert.rejects(missing.respond("g", String, { transactional: true } as object), { reason: "INVALID_SETTING" });
  await assert.rejects(caller.topic("x".repeat(245)).request(1), { reason: "INVALID_NAME" });
});

test("a request is answered after the client's inbox has closed for idleness", async () => {
  const [requests, served] = await create<string>("idle");
  await using _ = await served.respond("idler", (value) => value);
  assert.equal(await requests.request("before", PATIENT), "before");

  await cluster.clock.advance("61 seconds");

  assert.equal(await requests.request("after", PATIENT), "after");
});

test("pending requests are bounded, and end with their client", async () => {
  await create("bounded");
  const client = await cluster.connect();
  const topic = client.topic("bounded");
  const reasons = Array.from({ length: PENDING_MAX }, () =>
    topic.request(1, PATIENT).catch((error: QuireError) => error.reason),
  );

  await assert.rejects(topic.request(1), { reason: "BUFFER_FULL" });
  await client.close();

  assert.deepEqual(new Set(await Promise.all(reasons)), new Set(["CANCELLED"]));
  await assert.rejects(topic.request(1), { reason: "CANCELLED" });
});

test("a request is answered although the leader of the reply topic dies while its handler runs", async () => {
  const [requests, served] = await create<string>("failover");
  let killed: number | undefined;
  await using _ = await served.respond("survivor", async (value) => {
    killed ??= (await service.topic("failover.replies").partitions())[0]?.leader as number;
    cluster.kill(killed);
    return value;
  });

  assert.equal(await requests.request("during", PATIENT), "during");
  assert.equal(await requests.request("after", PATIENT), "after");
});
