import assert from "node:assert/strict";
import { test } from "node:test";
import { text } from "quiremq";
import type { FoundRecord, ResetAnswer, WholeRecord } from "../../src/console/api/messages.ts";
import { resumeOf, serveApi } from "../console/api/harness.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { until } from "./test-cluster.ts";

const RECORDS = 200_000;
const SEARCH = "/topics/orders/records";

const idOf = (value: string): number => Number(/"id":(\d+)/.exec(value)?.[1]);
const idsOf = (records: readonly FoundRecord[]): number[] => records.map(({ value }) => idOf(value.preview));

test("the console finds records among hundreds of thousands in a real cluster", async (context) => {
  await using cluster = await InProcessCluster.start();
  const quire = await cluster.connect({ compression: "gzip" });
  const topic = quire.topic<string>("orders", { serializer: text });
  await topic.create({ partitions: 6, replicas: 1 });
  const values = Array.from(
    { length: RECORDS },
    (_, id) => `{"id":${id},"städte":["${id % 3 === 0 ? "KÖLN" : "Ulm"}"]}`,
  );
  await topic.sendAll(values, {
    key: (value) => `customer-${idOf(value) % 1_000}`,
    timestampMs: (value) => 1_000_000 + idOf(value),
  });
  const api = await serveApi(context, await cluster.connect());

  await context.test("forward and backward, in the order of time", async () => {
    const [newest, oldest] = [
      await api.search(`${SEARCH}?limit=1000`),
      await api.search(`${SEARCH}?from=earliest&limit=1000`),
    ];
    assert.deepEqual(
      idsOf(newest.records),
      Array.from({ length: 1_000 }, (_, at) => RECORDS - 1 - at),
    );
    assert.deepEqual(
      idsOf(oldest.records),
      Array.from({ length: 1_000 }, (_, at) => at),
    );
    const since = await api.search(`${SEARCH}?from=time:${1_000_000 + RECORDS - 5}`);
    assert.deepEqual(
      idsOf(since.records),
      [-5, -4, -3, -2, -1].map((at) => RECORDS + at),
    );
  });

  await context.test("by key, in the partition of the key alone", async () => {
    const { records: found, end } = await api.search(`${SEARCH}?key=customer-7&limit=1000&scanMax=1000000`);
    assert.deepEqual(
      idsOf(found),
      Array.from({ length: 200 }, (_, at) => RECORDS - 993 - 1_000 * at),
    );
    assert.ok(end?.kind === "end" && end.scanned < RECORDS / 2);
  });

  await context.test("by text, without regard to case, and continued where the last search has ended", async () => {
    const found: number[] = [];
    let resume = "";
    do {
      const search = await api.search(
        `${SEARCH}?from=earliest&text=${encodeURIComponent('99,"STÄDTE":["köln')}&limit=300&scanMax=90000${resume}`,
      );
      found.push(...idsOf(search.records));
      resume = resumeOf(search.end) === "" ? "" : `&resume=${resumeOf(search.end)}`;
    } while (resume !== "");
    const expected = values.flatMap((_, id) => (id % 100 === 99 && id % 3 === 0 ? [id] : []));
    assert.deepEqual(
      found.toSorted((a, b) => a - b),
      expected,
    );
  });

  await context.test("until the browser closes the request", async () => {
    const closing = new AbortController();
    const response = await fetch(`${api.url}${SEARCH}?text=nowhere&scanMax=100000000`, { signal: closing.signal });
    assert.equal(api.open(), 1);
    closing.abort();
    await assert.rejects(response.text());
    await until("the search has ended", () => api.open() === 0);
  });

  await context.test("and sends one again, byte for byte", async () => {
    const [found] = (await api.search(`${SEARCH}?limit=1`)).records;
    const path = `${SEARCH}/${found?.partition}/${found?.offset}`;
    const download = async (part: string): Promise<object> => {
      const content = await (await fetch(`${api.url}${path}/${part}`)).arrayBuffer();
      return { encoding: "base64", data: Buffer.from(content).toString("base64") };
    };
    const sent = (await api.post(SEARCH, { key: await download("key"), value: await download("value") })).json as {
      partition: number;
      offset: number;
    };
    assert.equal(sent.partition, found?.partition);
    const again = (await api.get(`${SEARCH}/${sent.partition}/${sent.offset}`)).json as WholeRecord;
    assert.deepEqual([again.key, again.value], [found?.key, found?.value]);
  });

  await context.test("and previews a reset of a group that has the announced effect", async () => {
    const group = quire.groups();
    await group.reset("billing", { topics: ["orders"], to: { offset: 20_000 } });
    const reset = async (preview: boolean): Promise<ResetAnswer> =>
      (await api.post("/groups/billing/reset", { topics: ["orders"], to: { timestampMs: 1_200_000 }, preview }))
        .json as ResetAnswer;
    const lag = async (): Promise<number> =>
      (await group.describe("billing")).partitions.reduce((sum, partition) => sum + (partition.lag ?? 0), 0);
    const before = await lag();
    const preview = await reset(true);
    assert.equal(await lag(), before);
    assert.deepEqual(await reset(false), preview);
    assert.equal(await lag(), before - preview.skipped + preview.again);
  });
});
