import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { partitionOfKey } from "../../../../src/base/algorithms/murmur2.ts";
import { text } from "../../../../src/client/index.ts";
import type { FoundRecord, SearchLine } from "../../../../src/console/api/messages.ts";
import { connected, until } from "../../../client/harness.ts";
import { resumeOf, serveApi } from "../harness.ts";

const values = (records: readonly FoundRecord[]): string[] => records.map(({ value }) => value.preview);
const numbers = (from: number, to: number): string[] => {
  const all = Array.from({ length: Math.abs(to - from) + 1 }, (_, at) => Math.min(from, to) + at);
  return (from > to ? all.reverse() : all).map(String);
};

/** Sends the values `0` to `records - 1`, one millisecond apart, in turn to the partitions. */
async function served(context: TestContext, partitions = 3, records = 300) {
  const { cluster, quire, clock } = await connected(context);
  cluster.createTopic("t", partitions);
  const topic = quire.topic<string>("t", { serializer: text });
  const sent = Array.from({ length: records }, (_, at) =>
    topic.send(String(at), { partition: at % partitions, timestampMs: 1_000 + at }),
  );
  await Promise.all(sent);
  return { cluster, clock, topic, api: await serveApi(context, quire, {}, clock) };
}

test("the newest records of all partitions are found in the order of their time, and the search can be continued", async (context) => {
  const { api, topic } = await served(context);
  const first = await api.search("/topics/t/records");
  assert.deepEqual(values(first.records), numbers(299, 200));
  assert.deepEqual({ ...first.end, resume: undefined }, { kind: "end", scanned: 100, matches: 100, resume: undefined });
  await topic.send("newer", { partition: 0 });
  const second = await api.search(`/topics/t/records?limit=150&resume=${resumeOf(first.end)}`);
  assert.deepEqual(values(second.records), numbers(199, 50));
  const last = await api.search(`/topics/t/records?resume=${resumeOf(second.end)}`);
  assert.deepEqual(values(last.records), numbers(49, 0));
  assert.deepEqual(last.end, { kind: "end", scanned: 50, matches: 50 });
});

test("records are searched forward from the earliest record, an offset or a time", async (context) => {
  const { api } = await served(context);
  const all = await api.search("/topics/t/records?from=earliest&limit=250");
  assert.deepEqual(values(all.records), numbers(0, 249));
  assert.deepEqual(
    values((await api.search(`/topics/t/records?resume=${resumeOf(all.end)}`)).records),
    numbers(250, 299),
  );
  assert.deepEqual(values((await api.search("/topics/t/records?from=offset:97&partition=1")).records), [
    "292",
    "295",
    "298",
  ]);
  assert.deepEqual(values((await api.search("/topics/t/records?from=time:1290")).records), numbers(290, 299));
});

test("a search by text finds every match once, however often it is continued", async (context) => {
  const { api } = await served(context);
  const expected = numbers(299, 0).filter((value) => value.includes("7"));
  const found: string[] = [];
  let resume = "";
  do {
    const { records, end } = await api.search(`/topics/t/records?text=7&limit=7&scanMax=40${resume}`);
    found.push(...values(records));
    resume = resumeOf(end) === "" ? "" : `&resume=${resumeOf(end)}`;
  } while (resume !== "");
  assert.deepEqual(found.sort(), expected.sort());
});

test("matches are found without regard to case in keys, values and headers, also in other scripts", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t", 1);
  const topic = quire.topic<string | null>("t");
  await topic.send("Straße in KÖLN (1+1)", { key: "k" });
  await topic.send(null, { key: "ΑΘΗΝΑ" });
  await topic.send("x", { headers: { Trace: "4bf92f35" } });
  const api = await serveApi(context, quire);
  const offsets = async (text: string): Promise<number[]> =>
    (await api.search(`/topics/t/records?from=earliest&text=${encodeURIComponent(text)}`)).records.map(
      ({ offset }) => offset,
    );
  assert.deepEqual(await offsets("köln (1+"), [0]);
  assert.deepEqual(await offsets("STRASSE"), []);
  assert.deepEqual(await offsets("αθηνα"), [1]);
  assert.deepEqual(await offsets("trace"), [2]);
  assert.deepEqual(await offsets("4BF9"), [2]);
  assert.deepEqual(await offsets("."), []);
});

test("deleted records end a search without an error, and a deleted topic with one", async (context) => {
  const { api, topic, cluster } = await served(context, 2, 200);
  const first = await api.search("/topics/t/records?limit=100");
  await topic.trim(0, 40);
  await topic.trim(1, 70);
  const second = await api.search(`/topics/t/records?resume=${resumeOf(first.end)}`);
  assert.deepEqual(values(second.records), ["98", "96", "94", "92", "90", "88", "86", "84", "82", "80"]);
  assert.deepEqual(second.end, { kind: "end", scanned: 10, matches: 10 });
  cluster.topics.delete("t");
  assert.equal((await api.get("/topics/t/records")).status, 404);
});

test("partitions without a leader are named, and searched when the search is continued", async (context) => {
  const { api, cluster, clock } = await served(context, 2, 20);
  cluster.elect("t", 1, 0);
  const first = await clock.hurry(api.search("/topics/t/records"));
  assert.deepEqual(values(first.records), ["18", "16", "14", "12", "10", "8", "6", "4", "2", "0"]);
  assert.ok(first.end?.kind === "end" && first.end.unavailable?.join() === "1");
  cluster.elect("t", 1, 1);
  const second = await api.search(`/topics/t/records?resume=${resumeOf(first.end)}`);
  assert.deepEqual(values(second.records), ["19", "17", "15", "13", "11", "9", "7", "5", "3", "1"]);
  assert.deepEqual(second.end, { kind: "end", scanned: 10, matches: 10 });
});

test("a live search sends new records until the browser closes the request", async (context) => {
  const { api, topic } = await served(context, 2, 10);
  const closing = new AbortController();
  const response = await fetch(`${api.url}/topics/t/records?from=live&text=new`, { signal: closing.signal });
  const lines: string[] = [];
  const reading = (async () => {
    for await (const text of response.body?.pipeThrough(new TextDecoderStream()) ?? [])
      lines.push(...text.trim().split("\n"));
  })();
  await until(() => lines.length > 0);
  await topic.send("old", { partition: 0 });
  await topic.send("new", { partition: 1 });
  await until(() => lines.length >= 3);
  const found = lines
    .map((line) => JSON.parse(line) as SearchLine)
    .flatMap((line) => (line.kind === "record" ? values([line.record]) : []));
  assert.deepEqual(found, ["new"]);
  closing.abort();
  await assert.rejects(reading);
  await until(() => api.open() === 0);
});

test("searches are refused when they would need too much memory, and answered when browsers have closed others", async (context) => {
  const { api } = await served(context, 1, 10);
  const closing = new AbortController();
  const live = (): Promise<Response> => fetch(`${api.url}/topics/t/records?from=live`, { signal: closing.signal });
  while ((await live()).ok);
  const refused = await api.get("/topics/t/records");
  assert.equal(refused.status, 503);
  assert.match((refused.json as { message: string }).message, /stop a search, or try again/);
  assert.equal((await api.get("/topics/none")).status, 404, "small requests need little");
  closing.abort();
  await until(() => api.open() === 0);
  assert.equal((await api.search("/topics/t/records")).records.length, 10);
});

test("the newest records of one busy partition among many are found without reading the partition again and again", async (context) => {
  const { api, topic, cluster } = await served(context, 500, 0);
  const partitionBytes = (): number =>
    cluster.partition("t", 0).batches.reduce((sum, { body }) => sum + body.length, 0);
  for (let first = 0; first < 20_000; first += 100) await topic.sendAll(numbers(first, first + 99), { partition: 0 });
  assert.deepEqual(values((await api.search("/topics/t/records")).records), numbers(19_999, 19_900));
  const readBytes = cluster.brokers.reduce((sum, { sentBytes }) => sum + sentBytes, 0);
  assert.ok(readBytes < partitionBytes(), `read ${readBytes} bytes of a partition with ${partitionBytes()}`);
});

test("offsets that compaction has emptied do not use up the limit of a search", async (context) => {
  const { api, topic, cluster } = await served(context, 1, 1);
  await topic.sendAll(numbers(1, 20_000));
  await topic.send("last");
  const emptied = cluster
    .partition("t", 0)
    .batches.slice(1, -1)
    .map(({ baseOffset }) => baseOffset);
  cluster.removeBatches("t", 0, emptied);
  assert.deepEqual(values((await api.search("/topics/t/records?scanMax=10000")).records), ["last", "0"]);
  assert.deepEqual(values((await api.search("/topics/t/records?scanMax=10000&from=earliest")).records), ["0", "last"]);
  assert.notEqual(
    resumeOf((await api.search("/topics/t/records?scanMax=500")).end),
    "",
    "the limit also ends a search in a gap",
  );
});

for (const from of ["newest", "earliest"]) {
  test(`a search by key from the ${from} record continues in its partition after partitions were added`, async (context) => {
    const { api, cluster, topic } = await served(context, 1, 0);
    const key = ["a", "b", "c", "d", "e"].find((one) => partitionOfKey(Buffer.from(one), 2) === 1) ?? assert.fail();
    await Promise.all(numbers(0, 5).map((value) => topic.send(value, { key })));
    const path = `/topics/t/records?from=${from}&key=${key}&limit=2`;
    const first = await api.search(path);
    cluster.addPartition("t");
    const second = await api.search(`${path}&resume=${resumeOf(first.end)}`);
    const third = await api.search(`${path}&resume=${resumeOf(second.end)}`);
    assert.deepEqual(
      values([...first.records, ...second.records, ...third.records]),
      from === "newest" ? numbers(5, 0) : numbers(0, 5),
    );
  });
}
