import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { bytes } from "../../../src/client/index.ts";
import type { FlowAnswer, JobAnswer, JobsAnswer, WholeSchedule } from "../../../src/console/api/messages.ts";
import { editable, newDataOf } from "../../../src/console/web/model/content.ts";
import { queueChangeOf, queueFormOf } from "../../../src/console/web/model/queue-form.ts";
import { startTestCluster } from "../../../src/testing/start-test-cluster.ts";
import { serveApi } from "./harness.ts";

async function start(t: TestContext) {
  const cluster = await startTestCluster({ brokers: 1, seed: 1 });
  const quire = await cluster.connect();
  const api = await serveApi(t, await cluster.connect());
  t.after(() => cluster.stop());
  const topic = quire.topic("t");
  await topic.create({ partitions: 1 });
  const queue = topic.queue("g");
  await queue.create({ retries: { attempts: 1 } });
  const read = async <Answer>(path: string) => (await api.get(`/queues/t/g/${path}`)).json as Answer;
  return {
    ...{ clock: cluster.clock, quire, topic, queue, api, read },
    job: async (id: string) => (await read<JobAnswer>(`job?${new URLSearchParams({ id })}`)).job,
    ids: async (query: string) => (await read<JobsAnswer>(`jobs?${query}`)).jobs.map(({ id }) => id),
    change: (action: string, body: object) => api.post(`/queues/t/g/${action}`, body),
  };
}

test("a job is found by its id, moved, promoted, and then has its whole result", async (t) => {
  const { clock, topic, api, job, ids, change } = await start(t);
  const [jobId, result] = ["a/b ?&", { text: "€".repeat(2_000) }];
  await topic.work("g", () => result, { keepFinished: { ms: 3_600_000 } });
  const { json: place } = await api.post("/topics/t/records", {
    value: { encoding: "text", data: "1" },
    jobId,
    delayMs: 3_600_000,
  });
  const deliverAtMs = Math.round(clock.now()) + 86_400_000;
  await change("reschedule", { job: place, deliverAtMs });
  assert.equal((await job(jobId))?.timeMs, deliverAtMs);
  for (const time of [{}, { delayMs: 0, deliverAtMs }])
    assert.equal((await change("reschedule", { job: place, ...time })).status, 400);

  await change("reschedule", { job: place, delayMs: 0 });
  await clock.advance(1_000);
  assert.equal((await job(jobId))?.result.preview, JSON.stringify(result));
  assert.deepEqual(await ids("state=finished"), [jobId]);
  assert.deepEqual((await change("reschedule", { job: place, delayMs: 0 })).json, { count: 0 });
  assert.equal(await job("other"), undefined);
});

test("dead letters come newest first, and only the chosen ones are discarded", async (t) => {
  const { clock, topic, job, ids, change } = await start(t);
  await topic.work("g", function deliver(value) {
    throw new Error(`bounced ${value}`);
  });
  for (const jobId of ["a", "b", "c", "d"]) {
    await topic.send(jobId, { jobId });
    await clock.advance(1_000);
  }
  assert.match((await job("a"))?.stack ?? "", /at .*deliver/);
  assert.deepEqual(await ids("state=dead&search=Bounced+b"), ["b"]);
  assert.deepEqual((await change("discard-dead", { job: [] })).json, { count: 0 });
  await change("discard-dead", { job: [0, 2].map((offset) => ({ partition: 0, offset })) });
  assert.deepEqual(await ids("state=dead"), ["d", "b"]);
});

test("a parent is blocked, and its child leads to the whole flow", async (t) => {
  const { clock, quire, topic, read, job, ids } = await start(t);
  const common = { topic, group: "g", value: 1 };
  await quire.sendFlow({ ...common, jobId: "parent", children: [{ ...common, jobId: "child" }] });
  await clock.advance(1_000);
  assert.deepEqual([await ids("state=blocked"), (await job("parent"))?.state], [["parent"], "blocked"]);
  const { root } = await read<FlowAnswer>(`flow?partition=0&offset=${(await job("child"))?.offset}`);
  assert.deepEqual([root?.id, root?.children.map(({ id }) => id)], ["parent", ["child"]]);
});

test("the form of the settings changes every one of them", async (t) => {
  const { topic, api } = await start(t);
  const queue = topic.queue("ordered");
  const form = {
    ...{
      "retries.attempts": "7",
      "retries.delayMsMin": "1,500 ms",
      "retries.delayMsMax": "2 h",
      "retries.lostLeases": "4",
    },
    ...{
      "limits.concurrency": "5",
      "limits.rate": "6",
      "limits.ratePeriodMs": "1 min",
      "keepFinished.ms": "1 d",
      "keepFinished.bytes": "1 MiB",
    },
    ...{ "tenantLimits.concurrency": "2", "tenantLimits.rate": "3", "tenantLimits.ratePeriodMs": "10 s" },
    ...{ deadLetterTopic: "bin", onExpiry: "discard", afterDeadLetter: "hold", abandonAfterMs: "9 d", strict: "true" },
    ...{ "filter.key": "a/#", "filter.separator": "/", "filter.where": "n > 1" },
  };
  const defaults = queueFormOf(await queue.create({ order: "key" }));
  const turnedOff = { ...form, "tenantLimits.concurrency": "", "tenantLimits.rate": "" };
  const submit = async (wanted: typeof defaults) => {
    await api.post("/queues/t/ordered/update", queueChangeOf(await queue.describe(), wanted).change);
    return queueFormOf(await queue.describe());
  };
  for (const wanted of [form, { ...form, "filter.where": "" }]) assert.deepEqual(await submit(wanted), wanted);
  // The cluster still stores the period of 10 s, which the form no longer shows.
  await submit(turnedOff);
  for (const wanted of [{ ...defaults, "tenantLimits.rate": "3" }, defaults])
    assert.deepEqual(await submit(wanted), wanted);
  for (const body of [
    { timeoutMs: 1 },
    { retries: { attempt: 1 } },
    { limits: null },
    { keepFinished: { ms: "1" } },
    { filter: 7 },
  ]) {
    assert.equal((await api.post("/queues/t/ordered/update", body)).status, 400, JSON.stringify(body));
  }
});

test("an edited schedule keeps every byte, and a new one replaces none", async (t) => {
  const { quire, api } = await start(t);
  const valueBytes = Buffer.from(Array.from({ length: 5_000 }, (_, at) => at % 256));
  const headers = [Buffer.from([195, 40]), Buffer.from("\ufeff a\n"), Buffer.from("a\r\n"), Buffer.alloc(0)].map(
    (value) => ({ key: "h", value }),
  );
  const options = { priority: 3, tenant: "acme", overlap: "wait", missed: "last" } as const;
  await quire
    .topic("t", { serializer: bytes })
    .schedule("s", valueBytes, { cron: "@yearly", key: "", headers, ...options });
  const shown = (await api.get("/topics/t/schedules/s")).json as WholeSchedule;
  const body = {
    ...{
      name: "s",
      everyMs: 3_600_000,
      ...options,
      tenant: shown.tenant,
      key: newDataOf(editable(shown.key)),
      value: newDataOf(editable(shown.value)),
    },
    headers: shown.headers.map(({ name, value }) => ({ name, value: newDataOf(editable(value)) })),
  };
  const set = async (more: object) => (await api.post("/topics/t/schedules", { ...body, ...more })).status;
  assert.deepEqual(
    [await set({ isNew: true }), await set({ isNew: false, name: "deleted" }), await set({ isNew: false })],
    [409, 404, 200],
  );
  const [stored] = await quire.schedules();
  assert.deepEqual(stored, {
    ...stored,
    ...options,
    everyMs: 3_600_000,
    keyBytes: Buffer.alloc(0),
    valueBytes,
    headers,
  });
});
