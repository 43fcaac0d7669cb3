import assert from "node:assert/strict";
import { test } from "node:test";
import type { Job, SendResult } from "quiremq";
import { Guide } from "../../support/guide.ts";
import { until } from "../../support/until.ts";
import { MINUTE_MS, setUp, valuesOf } from "./set-up.ts";

const guide = new Guide("docs/build/jobs.md");

const KEEP = { keepFinished: { ms: 600 * MINUTE_MS } };

interface Email {
  readonly to: string;
}

test("the first program runs its delayed job, and ends with its client", async (t) => {
  const { cluster, quire, noted, run, runUntilClosed } = await setUp(t, guide);
  await runUntilClosed(run("closeOnSignal"), async () => {
    await until(() => cluster.clock.advance(500).then(() => noted.length > 0), "the job has run");
    assert.deepEqual(noted, [["ada@example.com", 1]]);
    assert.equal((await quire.topic("emails").describe()).partitions, 6);
  });
});

test("a handler gives up without a retry, or asks for an attempt that is no failure", async (t) => {
  const { quire, emails, note, notedAfter, run } = await setUp(t, guide, ["emails"]);
  await emails.queue("mailer").create({ retries: { attempts: 1 } });
  const statuses = [429, 200];
  function deliver({ to }: Email, { signal }: { signal: AbortSignal }) {
    note(to, signal.aborted);
    return { status: statuses.shift() };
  }
  await run("no recipient", { deliver });
  await emails.sendAll([{}, { to: "ada" }]);

  assert.deepEqual(await notedAfter(), [["ada", false]]);
  assert.deepEqual(await notedAfter("1 minute"), [["ada", false]]);
  assert.deepEqual(await valuesOf(quire, "emails.mailer.dead"), [{}]);
});

test("a job has the attempts of its group, unless it has its own", async (t) => {
  const { emails, note, notedAfter, run } = await setUp(t, guide, ["emails"]);
  function deliver(value: string): never {
    note(value);
    throw new Error("the mail server is down");
  }
  await run("delayMsMin: 5_000", { deliver, invoice: "invoice" });
  await emails.send("other");

  const attempts = await notedAfter("1 hour");
  assert.deepEqual(attempts.sort(), [...Array(10).fill("invoice"), ...Array(5).fill("other")]);
});

test("a retried dead letter keeps its offset", async (t) => {
  const { emails, note, notedAfter, run } = await setUp(t, guide, ["emails"]);
  let isDown = true;
  await emails.work("mailer", (_, job) => (isDown ? assert.fail("timeout") : note(job.offset)));
  await emails.sendAll(["first", "second"]);
  assert.deepEqual(await notedAfter("1 minute"), []);
  isDown = false;

  await run("retryDead");

  assert.deepEqual((await notedAfter()).sort(), [0, 1]);
});

test("a sender gets the result of its job", async (t) => {
  const { run } = await setUp(t, guide, ["reports"]);
  const url = await run("renderer.result(", { render: (month: string) => `/${month}.pdf` }, { result: "url" });
  assert.equal(url, "/2026-11.pdf");
});

test("a unique, a debounced and a replaced job each run once, although they are sent twice", async (t) => {
  const stage = await setUp(t, guide, ["reports", "search", "emails"]);
  const { cluster, reports, search, emails, note, notedAfter, run } = stage;
  for (const topic of [reports, search, emails]) await topic.queue("workers").create();
  const tomorrow = new Date(cluster.clock.now() + 24 * 60 * MINUTE_MS);
  for (const reminder of ["old", "new"]) await run("debounceMs", { reminder, tomorrow });
  for (const topic of [reports, search, emails]) await topic.work("workers", (value, job) => note(value, job.offset));

  assert.deepEqual(await notedAfter("1 minute"), [
    [{ account: 7 }, 0],
    [{ page: 12 }, 1],
  ]);
  assert.deepEqual(await notedAfter("1 day"), [["new", 1]]);
});

test("a job waits for the retry of an earlier job with its key, and other keys continue", async (t) => {
  const { accounts, note, notedAfter, run } = await setUp(t, guide, ["accounts"]);
  const book = ({ cents }: { cents: number }, job: Job<unknown>) =>
    cents === 500 && job.attempt === 1 ? job.retryAfter(MINUTE_MS) : note(cents);
  await run('order: "key"', { book });
  await accounts.send({ cents: 1 }, { key: "account-7" });
  await accounts.send({ cents: 2 }, { key: "account-8" });

  assert.deepEqual(await notedAfter(), [2]);
  assert.deepEqual(await notedAfter("1 minute"), [500, 1]);
});

test("a limited group starts 100 jobs a minute, and runs 20 at once", async (t) => {
  const { cluster, emails, note, notedAfter, run } = await setUp(t, guide, ["emails"]);
  const mailer = emails.queue("mailer");
  await mailer.create();
  await run("mailer.update(", { mailer });
  await emails.sendAll(Array(30).fill("endless"));
  const startMs = cluster.clock.now();
  const neverEnd = () => new Promise(() => note(cluster.clock.now() - startMs));
  await emails.work("mailer", neverEnd, { concurrency: 30 });

  const startsMs = (await notedAfter("30 seconds")) as number[];
  assert.equal(startsMs.length, 20);
  assert.ok(Math.max(...startsMs) >= 18 * 600, `the jobs started at ${startsMs}`);
});

test("a 429 pauses only its own tenant", async (t) => {
  const { emails, note, notedAfter, run } = await setUp(t, guide, ["emails"]);
  let calls = 0;
  function deliver({ to }: Email) {
    note(to);
    return { status: ++calls === 1 ? 429 : 200 };
  }
  await run("pauseTenant", { deliver });
  assert.deepEqual(await notedAfter(), ["ada@example.com"]);
  await emails.send({ to: "same tenant" }, { tenant: "acme" });
  await emails.send({ to: "other tenant" }, { tenant: "other" });

  assert.deepEqual(await notedAfter("5 seconds"), ["other tenant"]);
  assert.deepEqual((await notedAfter("1 minute")).sort(), ["ada@example.com", "same tenant"]);
});

test("a schedule appends a record for each occurrence until it is removed", async (t) => {
  const mondayAt0820InBerlin = Date.parse("2027-03-01T07:20:30Z");
  const stage = await setUp(t, guide, ["emails", "imports"], { now: mondayAt0820InBerlin });
  const { quire, imports, note, notedAfter, run } = stage;
  await imports.work("importer", (value) => note(value));
  await run("unschedule");

  assert.deepEqual(await notedAfter("11 minutes"), [{ source: "crm" }, { source: "crm" }]);
  assert.deepEqual(await valuesOf(quire, "emails"), []);
});

test("the parent of a flow gets the results of its children, and runs although an ignored child fails", async (t) => {
  const { queries, note, notedAfter, run } = await setUp(t, guide, ["queries", "reports"]);
  await queries.queue("sql").create({ retries: { attempts: 1 } });
  const countRows = (table: string): number => (table === "orders" ? 7 : assert.fail("the table is locked"));
  await run("sendFlow", { countRows, render: note });

  assert.deepEqual(await notedAfter("5 seconds"), [["2026-11", [7, undefined]]]);
});

test("a batch has at most 500 jobs", async (t) => {
  const { clicks, note, notedAfter, run } = await setUp(t, guide, ["clicks"]);
  await clicks.sendAll(Array(501).fill("click"));
  await run("insertAll", { database: { insertAll: (values: unknown[]) => note(values.length) } });

  assert.deepEqual(await notedAfter("5 seconds"), [500, 1]);
});

test("the jobs of a batch succeed, fail and wait individually", async (t) => {
  const { cluster, emails, run } = await setUp(t, guide, ["emails"]);
  const mailer = emails.queue("mailer");
  await mailer.create({ ...KEEP, retries: { attempts: 1 } });
  const sent: SendResult[] = await Promise.all([200, 500, 429].map((status) => emails.send(status)));
  const deliverAll = (statuses: number[]) => statuses.map((status) => ({ status, messageId: "m-1" }));
  await run("deliverAll", { deliverAll });
  await cluster.clock.advance("5 seconds");

  const [good, bad, throttled] = await Promise.all(sent.map((job) => mailer.job(job)));
  assert.deepEqual([good?.result, bad?.state, throttled?.state], ["m-1", "dead", "retrying"]);
  assert.match(bad?.error ?? "", /status 500/);
});

test("a program inspects, cancels, pauses and drains jobs, and then prints events", async (t) => {
  const { cluster, emails, noted, run, runUntilClosed } = await setUp(t, guide, ["emails"]);
  const mailer = emails.queue("mailer");
  await mailer.create(KEEP);
  await emails.send("reminder", { jobId: "remind-7", delayMs: 60 * MINUTE_MS });
  await emails.send("waiting");

  await runUntilClosed(run("mailer.drain()", { mailer }), async () => {
    await until(async () => (await mailer.describe()).totals.discarded === 1, "the queue is drained");
    await cluster.clock.advance("1 second");
    assert.deepEqual(noted.splice(0), [["delayed", 0, undefined, undefined, undefined, undefined]]);
    await assert.rejects(mailer.result("remind-7"), { reason: "JOB_CANCELLED" });
    assert.equal((await mailer.describe()).paused, true);

    await emails.send("later", { jobId: "later" });
    await mailer.cancel("later");
    await cluster.clock.advance("1 second");
    assert.deepEqual(noted.at(-1), ["cancelled", "later"]);
  });
});

test("every program of the page has run", () => guide.assertAllRun());
