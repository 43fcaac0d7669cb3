/** Sending, reading and working over plain HTTP, through brokers that may lead nothing. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as connectSocket } from "node:net";
import { after, before, test } from "node:test";
import { Validator } from "@seriousme/openapi-schema-validator";
import { bytes, type Quire } from "../../src/client/index.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { type Call, call, DOCUMENT, succeed } from "./http-calls.ts";
import { numbers, untilQueue } from "./queue-workload.ts";

let cluster: InProcessCluster;
let quire: Quire;
const at = (broker: number): string => cluster.httpAddresses[broker % 3] as string;
const post = (path: string, options?: Call, broker = 0) => succeed("POST", at(broker), path, options);
const get = (path: string, broker = 0) => succeed("GET", at(broker), path);
const batchOf = (records: readonly object[]): string => JSON.stringify({ records });
const keyed = (key: string) => ({ "Idempotency-Key": key });

before(async () => {
  cluster = await InProcessCluster.start({
    http: true,
    flags: ["--http-api", "on", "--producers-per-partition-max", "64"],
  });
  quire = await cluster.connect();
});
after(() => cluster[Symbol.asyncDispose]());

async function create(name: string, partitions = 3) {
  const topic = quire.topic(name, { serializer: bytes });
  await topic.create({ partitions });
  const stored = async () => {
    const records = [];
    for await (const record of topic.read({ from: "earliest", to: "latest" })) records.push(record);
    return records;
  };
  return { topic, stored };
}

test("the OpenAPI document is valid, and brokers serve it", async () => {
  assert.deepEqual(await new Validator().validate(structuredClone(DOCUMENT)), { valid: true });
  assert.deepEqual(await (await fetch(`http://${at(0)}/v1/openapi.json`)).json(), DOCUMENT);
});

test("a body is stored and read byte for byte, with or without an idempotency key, and never as a page", async () => {
  const { stored } = await create("exact", 1);
  const texts = ['{"id": 12345678901234567890 }', "\ufeff<script>alert(1)</script>\r\n", ""];
  const bodies = [...texts.map((text) => Buffer.from(text)), Buffer.from([0xff, 0, 0xc3])];
  const path = "/topics/exact/records?key=%C3%A4+b&header=a:1:2&header=a:";
  for (const [number, body] of [...bodies, ...bodies].entries()) {
    const headers = { "Content-Type": "text/html", ...(number >= bodies.length && keyed(`k${number}`)) };
    assert.deepEqual(await post(path, { body, headers }, number), { partition: 0, offset: number });
  }

  const { json, headers } = await call("GET", at(1), "/topics/exact/records?limit=4", {
    headers: { Accept: "text/html" },
  });

  assert.deepEqual(
    (await stored()).map(({ value }) => value),
    [...bodies, ...bodies],
  );
  const [first] = json.records;
  assert.deepEqual([first.value, first.key], [texts[0], "ä b"]);
  assert.deepEqual(first.headers, [
    { name: "a", value: "1:2" },
    { name: "a", value: "" },
  ]);
  assert.equal((await get("/topics/exact/records?partition=0&offset=1&limit=1")).records[0].value, texts[1]);
  assert.equal((await get("/topics/exact/records?partition=0&offset=7")).records[0].valueBase64, "/wDD");
  assert.match(
    `${headers.get("content-type")} ${headers.get("x-content-type-options")}`,
    /^application\/json.* nosniff$/,
  );
});

test("polls that pass on their cursor get each record once, at any broker, and wait for the next", async () => {
  await create("polled");
  const records = numbers(50).map((number) => ({ key: `k${number % 7}`, value: String(number) }));
  await post("/topics/polled/batches", { body: batchOf(records) });
  const values: number[] = [];
  let cursor = "";
  for (let broker = 0; values.length < 50; broker++) {
    const page = await get(`/topics/polled/records?limit=7&cursor=${cursor}`, broker);
    values.push(...page.records.map(({ value }: { value: string }) => Number(value)));
    cursor = page.cursor;
  }
  const atEnd = await get("/topics/polled/records?from=latest&waitMs=0");
  const waiting = get(`/topics/polled/records?cursor=${cursor}`);
  await post("/topics/polled/records", { body: "new" });

  assert.deepEqual(
    values.toSorted((a, b) => a - b),
    numbers(50),
  );
  const later = await get(`/topics/polled/records?from=latest&cursor=${atEnd.cursor}`);
  assert.deepEqual([atEnd.records, (await waiting).records[0].value, later.records[0].value], [[], "new", "new"]);
});

/** Returns the first events that have data, and then drops the connection. */
async function eventsOf(address: string, path: string, count: number, lastId?: string) {
  const headers = { Accept: "text/event-stream", ...(lastId !== undefined && { "Last-Event-ID": lastId }) };
  const { body } = await fetch(`http://${address}/v1${path}`, { headers });
  let text = "";
  for await (const piece of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += piece;
    const events = [...text.matchAll(/^(?:id|event): (.*)\ndata: (.*)\n\n/gm)];
    if (events.length >= count)
      return events.slice(0, count).map(([, id, data]) => ({ id, ...JSON.parse(data ?? "") }));
  }
  return assert.fail(text);
}

test("events resume after any of them at another broker, and a cursor does not read a topic's successor", async () => {
  const { topic } = await create("events");
  const records = numbers(12).map((number) => ({ key: `k${number}`, value: `line\n\ndata: ${number}` }));
  await post("/topics/events/batches", { body: batchOf(records) });
  const seen: { id: string; value: string }[] = [];
  for (let broker = 0; broker < 4; broker++)
    seen.push(...(await eventsOf(at(broker), "/topics/events/records", 3, seen.at(-1)?.id)));
  assert.deepEqual(seen.map(({ value }) => value).sort(), records.map(({ value }) => value).sort());

  await topic.delete();
  await topic.create();
  const path = `/topics/events/records?cursor=${seen.at(-1)?.id}`;
  assert.equal((await call("GET", at(0), path)).json.reason, "TOPIC_NOT_FOUND");
});

test("parallel reads of a huge record of control characters leave the port alive", async () => {
  const topic = quire.topic("huge");
  await topic.create({ partitions: 1, settings: { recordBytesMax: 16 << 20 } });
  await post("/topics/huge/records", { body: Buffer.alloc(15 << 20) });

  const sizes = numbers(6).map(async () => (await get("/topics/huge/records")).records[0].valueBase64.length);

  assert.deepEqual(await Promise.all(sizes), Array(6).fill(20 << 20));
  await topic.delete();
});

test("a job is taken with its options, extended, and settled in each way", async () => {
  const { topic } = await create("jobs", 1);
  const queue = topic.queue("g");
  await queue.create({ keepFinished: { ms: 600_000 }, retries: { delayMsMin: 1 } });
  const first = await post("/topics/jobs/records?jobId=a&priority=7", { body: "first" });
  const again = await post("/topics/jobs/records?jobId=a", { body: "again", headers: keyed("again") });
  await post("/topics/jobs/records?delayMs=3600000", { body: "later" });
  assert.deepEqual(again.duplicateOf, first);
  const attempts = [];
  let token = "";
  for (const [broker, verb] of ["release", "retry", "fail", "done"].entries()) {
    const [job] = (await post("/topics/jobs/groups/g/take", {}, broker)).jobs;
    attempts.push([job.value, job.jobId, job.priority, job.attempt]);
    token = job.token;
    await post(`/jobs/${token}/extend?progress=0.5`, {}, broker + 1);
    await post(`/jobs/${token}/${verb}`, verb === "done" ? { body: '{"sent": true}' } : {}, broker + 2);
  }
  await post("/topics/jobs/records", { body: "hopeless" });
  await post(`/jobs/${(await post("/topics/jobs/groups/g/take")).jobs[0].token}/dead-letter`, { body: "no recipient" });

  assert.deepEqual(
    attempts,
    [1, 1, 2, 3].map((attempt) => ["first", "a", 7, attempt]),
  );
  assert.deepEqual(await queue.result("a"), { sent: true });
  await untilQueue(queue, ({ dead, delayed, totals }) => dead === 1 && delayed === 1 && totals.failedAttempts >= 1);
  assert.equal((await queue.jobs("dead"))[0]?.error, "no recipient");
  assert.deepEqual(await post("/topics/jobs/groups/g/take?waitMs=0"), { jobs: [] });
  const stale = await call("POST", at(0), `/jobs/${token}/extend`);
  assert.deepEqual([stale.status, stale.json.reason], [409, "LEASE_LOST"]);
  assert.doesNotMatch(stale.json.message, /lease_ms|OUTCOME/);
});

test("bad requests get their status and a remedy, and store nothing", async () => {
  const { stored } = await create("refusals");
  const [records, batches] = ["POST /topics/refusals/records", "POST /topics/refusals/batches"];
  const cases: [request: string, call: Call, status: number, message: RegExp][] = [
    ["POST /topics/missing/records", {}, 404, /missing/],
    ["POST /topics/missing/records", { headers: keyed("k") }, 404, /missing/],
    ["GET /topics/missing/records", {}, 404, /missing/],
    ["GET /topics", {}, 404, /openapi/],
    ["DELETE /topics/refusals/records", {}, 405, /DELETE/],
    [`${records}?delay=5`, {}, 400, /delayMs/],
    [`${records}?priority=10`, {}, 400, /priority/],
    [`${records}?key=%FF`, {}, 400, /keyBase64/],
    [`${records}?timestampMs=9007199254740993`, {}, 400, /timestampMs/],
    [`${records}?partition=3`, {}, 404, /partition/],
    [records, { headers: keyed("k".repeat(257)) }, 400, /256/],
    [records, { headers: keyed("") }, 400, /256/],
    [records, { headers: { "Content-Encoding": "gzip" } }, 415, /uncompressed/],
    [records, { body: "x".repeat(2 << 20) }, 413, /limit/],
    [batches, { body: " ".repeat(5 << 20) }, 413, /4194304/],
    [batches, { body: "[".repeat(4_000_000) }, 400, /levels/],
    [batches, { body: `[${"[],".repeat(1_000_000)}0]` }, 413, /items/],
    [batches, { body: batchOf([{ value: "good" }, { value: { id: 1 } }]) }, 400, /records\[1\]\.value.*string/],
    [batches, { body: batchOf([{ value: "good" }, { priority: 10 }]) }, 400, /priority/],
    [batches, { body: '{"records": [{"value": "\\ud800"}]}' }, 400, /surrogate/],
    [batches, { body: batchOf([]) }, 400, /records.*1 to 10000 records/],
    ["GET /topics/refusals/records?cursor=5", {}, 400, /cursor/],
    ["GET /topics/refusals/records?offset=5", {}, 400, /partition/],
    ["GET /topics/refusals/records?partition=0&offset=5", {}, 404, /offsets 0 to 0, not 5; start at/],
    ["POST /topics/refusals/groups/g/take", { body: '{"limit": 5}' }, 413, /URL/],
    ["POST /jobs/nonsense/done", {}, 400, /token/],
  ];
  for (const [request, options, status, message] of cases) {
    const [method = "", path = ""] = request.split(" ");
    const answer = await call(method, at(0), path, options);
    assert.deepEqual(
      [request, answer.status, message.test(answer.json.message) || answer.json],
      [request, status, true],
    );
  }
  assert.deepEqual(await stored(), []);
});

test("a body that stops arriving is refused, and one that is cut off is not stored", async () => {
  const { stored } = await create("partial");
  const begin = () => {
    const socket = connectSocket(Number(at(0).split(":")[1]), "127.0.0.1");
    socket.write("POST /v1/topics/partial/records HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\nhalf");
    return socket;
  };
  begin().end().resume();
  const stalled = begin();

  assert.match(String((await once(stalled, "data"))[0]), /^HTTP\/1.1 408/);
  stalled.destroy();
  assert.deepEqual(await stored(), []);
});

test("a full partition forgets its oldest idempotency keys, and keeps the newest", async () => {
  const { topic, stored } = await create("flooded", 1);
  const send = (number: number) => post("/topics/flooded/records", { headers: keyed(`k${number}`) });
  for (let round = 0; round < 10; round++) await Promise.all(numbers(10).map((each) => send(10 * round + each)));
  const count = (await stored()).length;

  await Promise.all([send(99), send(90)]);
  assert.deepEqual([count, (await stored()).length], [100, 100]);
  await send(0);
  assert.equal((await topic.offsets("latest")).get(0), 101);
});

test("a retry with the same idempotency key stores nothing new, also at another broker and after a failover", async () => {
  const { topic, stored } = await create("retried");
  const records = numbers(9).map((number) => ({ value: String(number), ...(number > 0 && { key: `k${number}` }) }));
  const sendAll = (broker: number) =>
    Promise.all([
      ...numbers(6).map((key) => post("/topics/retried/records", { body: "one", headers: keyed(`r${key}`) }, broker)),
      post("/topics/retried/batches", { body: batchOf(records), headers: keyed("batch") }, broker),
    ]);
  const [first, concurrent] = await Promise.all([sendAll(0), sendAll(1)]);
  const other = { body: batchOf([...records, ...records]), headers: keyed("batch") };
  assert.match((await call("POST", at(0), "/topics/retried/batches", other)).json.message, /used for other records/);
  for (const key of numbers(6)) {
    const reused = await call("POST", at(key), "/topics/retried/records", { body: "two", headers: keyed(`r${key}`) });
    assert.match(reused.json.message, /used for other records/);
  }

  const leader = (await topic.partitions())[first[0].partition]?.leader as number;
  await cluster.broker(leader).stop();

  assert.deepEqual([concurrent, await sendAll(leader)], [first, first]);
  assert.equal((await stored()).length, 6 + 9);
});
