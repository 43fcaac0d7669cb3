/** What operators see of queue groups and do with them: the command line, the console's requests, and the metrics. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Queue, QueueStatistics, Quire, StatisticsPage } from "../../src/client/index.ts";
import type { JobsAnswer, SchedulesAnswer } from "../../src/console/api/messages.ts";
import { serveApi } from "../console/api/harness.ts";
import { InProcessCluster, STEADY_LEADERS } from "../support/in-process-cluster.ts";
import { ReusedQuire, type ReusedQuireOptions } from "../support/reused-quire.ts";
import type { QuireResult } from "../support/run-quire.ts";
import { Stubs } from "../support/stubs.ts";
import { gate, numbers, untilQueue } from "./queue-workload.ts";
import { until } from "./test-cluster.ts";

let cluster: InProcessCluster;
let client: Quire;
before(async () => {
  cluster = await InProcessCluster.start({ http: true, flags: STEADY_LEADERS });
  await cluster.untilComplete();
  client = await cluster.connect();
});
const commands = new ReusedQuire();
after(() => Promise.all([commands.close(), cluster[Symbol.asyncDispose]()]));

const run = (line: string, options: ReusedQuireOptions = {}): Promise<QuireResult> =>
  commands.run([...line.split(" "), "--brokers", cluster.addresses.join(",")], options);

/** Runs a command that must succeed, and returns its output. */
async function quire(line: string, options: ReusedQuireOptions = {}): Promise<string> {
  const { code, stdout, stderr } = await run(line, options);
  assert.equal(code, 0, `${line}: ${stderr}`);
  return stdout;
}

/** Makes a command believe that a user answers its question. */
const typing = (answer: string): ReusedQuireOptions => ({ input: `${answer}\n`, isTerminal: true });

/** Creates a topic with one partition, and a queue group on it. */
async function createQueue(topic: string, group: string): Promise<Queue> {
  await client.topic(topic).create({ partitions: 1 });
  const queue = client.topic(topic).queue(group);
  await queue.create();
  return queue;
}

/** Creates a group whose jobs 0:0 to 0:2 are dead letters, and which has no worker. */
async function createDeadLetters(topic: string, group: string): Promise<Queue> {
  const queue = await createQueue(topic, group);
  await client.topic(topic).sendAll(["€".repeat(100), "b", "c"]);
  const worker = await client
    .topic(topic)
    .work(group, (_, job) => job.deadLetter("user \u001b[2Junknown\nsecond line"));
  await untilQueue(queue, ({ dead, unwrittenDeadLetters }) => dead === 3 && unwrittenDeadLetters === 0);
  await worker.close();
  return queue;
}

test("jobs are produced with a priority and a delay, described, cancelled and drained", async () => {
  const queue = await createQueue("emails", "mailer");
  await Promise.all([
    quire("produce emails --priority 5", { input: "a\nb\n" }),
    quire("produce emails --delay 2h", { input: "later\n" }),
  ]);
  await client.topic("emails").send("c", { jobId: "welcome-7" });
  const [described, delayed, trim] = await Promise.all([
    quire("queue describe mailer"),
    quire("queue jobs mailer --state delayed"),
    run("topic trim emails --before latest --dry-run"),
  ]);
  assert.match(
    described,
    /state +no worker.*\nWAITING +DELAYED +RUNNING +RETRYING +DEAD\n3 +1 +0 +0 +0\n\nPRIORITY +WAITING\n5 +2\n0 +1\n.*\nattempts +3\n/s,
  );
  assert.match(delayed, /^JOB +PRIORITY +DUE +VALUE\n0:\d +0 +in 2 h +later\n$/);
  assert.match(trim.stderr, /discards the unfinished jobs and dead letters of queue group mailer/);

  assert.equal(await quire("queue cancel mailer --id welcome-7"), "Job welcome-7 is cancelled.\n");
  const again = await run("queue cancel mailer --job 0:3 --json");
  assert.deepEqual([again.code, JSON.parse(again.stdout).cancelled], [4, false]);
  assert.equal(
    await quire("queue drain mailer", typing("mailer")),
    "Discarded 3 jobs of queue group mailer of topic emails.\n",
  );
  assert.equal((await queue.describe()).totals.discarded, 3);
});

test("the command line debounces, reschedules and promotes a job that has its own attempts", async () => {
  const queue = await createQueue("pages", "indexer");
  await quire("produce pages --job-id p --debounce 1h --attempts 1", { input: "1\n2\n" });
  const deliverAt = new Date(Date.now() + 5 * 3_600_000).toISOString();
  assert.equal(await quire(`queue reschedule indexer --id p --at ${deliverAt}`), `Job p is due at ${deliverAt}.\n`);
  assert.match(await quire("queue jobs indexer --state delayed"), /VALUE\n0:1 .* in 5 h +2\n$/);
  assert.equal((await run("queue promote indexer --job 0:0")).code, 4);
  assert.match((await run("produce pages --unique", { input: "3\n" })).stderr, /--unique needs --job-id/);
  assert.equal(await quire("queue promote indexer --id p"), "Job p is due now.\n");
  const worker = await client.topic("pages").work("indexer", () => Promise.reject(new Error("failed")));
  await untilQueue(queue, ({ totals }) => totals.deadLettered === 1 && totals.failedAttempts === 1);
  await worker.close();
  await queue.delete();
});

test("a group needs its topic only if its name is ambiguous, and is paused, changed and deleted", async () => {
  const [first, second] = [await createQueue("first", "audit"), await createQueue("second", "audit")];
  const [ambiguous, missing, changed] = await Promise.all([
    run("queue pause audit"),
    run("queue describe nobody"),
    quire("queue update audit --topic second --attempts 5 --rate 100 --rate-period 1min"),
    quire("queue pause audit --topic first"),
  ]);
  assert.deepEqual([ambiguous.code, missing.code], [2, 4]);
  assert.match(ambiguous.stderr, /\(first, second\); name one with --topic/);
  assert.match(changed, /attempts +3 +5\nrate +no limit +at most 100 jobs in 1 min/);
  assert.match(await quire("queue list --prefix au"), /\naudit +first +paused .*\naudit +second +idle .*\n$/);
  await quire("queue delete audit --topic second");
  await assert.rejects(second.describe(), { reason: "GROUP_NOT_FOUND" });
  await until("every broker knows one group", async () => (await run("queue resume audit")).code === 0);
  await untilQueue(first, ({ paused }) => !paused);
});

test("a group is created with its order and start, and a second creation changes nothing", async () => {
  const topic = client.topic("Payments");
  await topic.create({ partitions: 1 });
  await topic.send("old");
  assert.match(
    await quire("queue create Fifo --topic Payments --order key --attempts 17"),
    /^Created queue group Fifo of topic Payments/,
  );
  await quire("queue create Late --topic Payments --from latest");
  assert.match((await run("queue create Fifo --topic Payments --order key --attempts 1")).stderr, /already exists/);
  await topic.send("new");
  await untilQueue(
    topic.queue("Fifo"),
    ({ order, retries, waiting }) => order === "key" && retries.attempts === 17 && waiting === 2,
  );
  await untilQueue(topic.queue("Late"), ({ order, waiting }) => order === "none" && waiting === 1);
  await topic.delete();
});

test("an update that lets a group discard jobs asks at a terminal, and a refusal changes nothing", async () => {
  const queue = await createQueue("reports", "renderer");
  const update = "queue update renderer --topic reports --on-expiry discard --abandon-after 40d";
  const refused = await run(update, typing("n"));
  assert.equal(refused.code, 130);
  assert.match(refused.stderr, /discards the jobs of queue group renderer that expire.*no worker for 40/s);
  await untilQueue(queue, ({ onExpiry, abandonAfterMs }) => onExpiry === "deadLetter" && abandonAfterMs === undefined);
  await quire(update, typing("renderer"));
  await untilQueue(
    queue,
    ({ onExpiry, abandonAfterMs }) => onExpiry === "discard" && abandonAfterMs === 40 * 86_400_000,
  );
  await client.topic("reports").send("waiting");
  await untilQueue(queue, ({ waiting }) => waiting === 1);
  assert.match(await quire("queue describe renderer"), /After 40\s?d without one, retention discards them/);
});

test("a filter is set after a confirmation, shown with what it has skipped, and removed", async () => {
  const queue = await createQueue("shipments", "carrier");
  await client.topic("shipments").sendAll(["eu", "us"], { key: (value) => `${value}.1` });
  const update = "queue update carrier --key eu.#";
  assert.match(
    (await run(update, typing("n"))).stderr,
    /discards the jobs of queue group carrier that have not begun and do not match: key eu\.#/,
  );
  assert.match(await quire(update, typing("carrier")), /filter +none +key eu\.#/);
  await untilQueue(queue, ({ waiting, totals }) => waiting === 1 && totals.skipped === 1);
  assert.match(await quire("queue describe carrier"), /skipped by the filter +1.*filter +key eu\.#/s);
  assert.match((await run(`${update} --remove-filter`)).stderr, /--remove-filter excludes --key/);
  assert.match(await quire("queue update carrier --remove-filter"), /filter +key eu\.# +none/);
  await queue.delete();
});

test("a command that gets a name of another kind says what the name is", async () => {
  await createQueue("invoices", "printer");
  await until("the group is known", async () => (await run("queue describe printer")).code === 0);
  const [topic, described, deleted] = await Promise.all([
    run("queue describe invoices"),
    run("group describe printer"),
    run("group delete printer"),
  ]);
  assert.deepEqual([topic.code, described.code, deleted.code], [4, 4, 4]);
  assert.match(topic.stderr, /invoices is a topic; name one of its queue groups: printer\n/);
  assert.match(described.stderr, /printer is a queue group, not a consumer group; use quire queue describe printer\n/);
  assert.match(deleted.stderr, /use quire queue delete printer\n/);
});

test("dead letters are listed as harmless text, retried and discarded, and nothing is destroyed without a confirmation", async () => {
  const queue = await createDeadLetters("letters", "poster");
  const [text, json] = await Promise.all([
    quire("queue dead list poster --limit 2"),
    quire("queue dead list poster --json"),
  ]);
  assert.match(text, /\n0:1 +rejected +1 .* user \uFFFD\[2Junknown second line +b\n\nThe first 2 of 3 dead letters/);
  assert.deepEqual([JSON.parse(json)[0].valuePreview, JSON.parse(json)[0].valueBytes], ["€".repeat(85), 300]);

  const retried = await run("queue dead retry poster --job 0:0 --job 0:9");
  assert.deepEqual(
    [retried.code, retried.stdout],
    [4, "Retried 1 dead letter of queue group poster of topic letters.\n"],
  );
  const destroying = [
    "queue drain poster",
    "queue delete poster",
    "queue cancel poster --job 0:0",
    "queue dead discard poster --all",
  ];
  for (const { code, stderr } of await Promise.all(
    [...destroying, "schedule delete letters ping"].map((line) => run(line, typing("no"))),
  )) {
    assert.equal(code, 130, stderr);
  }
  await untilQueue(queue, ({ waiting, dead }) => waiting === 1 && dead === 2);
  assert.deepEqual(JSON.parse(await quire("queue dead discard poster --all --json")), {
    topic: "letters",
    group: "poster",
    discarded: 2,
  });
});

test("a schedule is set, listed and deleted, and the events of its jobs are printed", async () => {
  await createQueue("checks", "checker");
  const seen: string[] = [];
  await using _worker = await client
    .topic<string>("checks")
    .work("checker", (value, job) => void seen.push(`${value} ${job.priority}`));
  assert.match(
    await quire("schedule set checks ping --every 200ms --value hello --priority 3"),
    /is set: every 200 ms\. Next: /,
  );
  const [events, listed] = await Promise.all([
    quire("queue events checker --kind done --count 2"),
    quire("schedule list --topic checks --json"),
  ]);
  assert.match(events, /^([\d:.]{12} {2}done +0:\d+ {2}attempt 1\n){2}$/);
  assert.deepEqual([seen[0], JSON.parse(listed)[0].value, JSON.parse(listed)[0].cron], ["hello 3", "hello", null]);
  await quire("schedule delete checks ping");
  await until("the schedule is gone", async () => (await client.schedules({ topic: "checks" })).length === 0);
});

test("the list of schedules names the job that holds one back", async () => {
  await createQueue("imports", "importer");
  await quire("schedule set imports sync --every 100ms --overlap wait --missed last --value go");
  await until(
    "the schedule is held back",
    async () => (await client.schedules({ topic: "imports" }))[0]?.heldBy !== undefined,
  );
  const shown = /held back +wait +last .*because its job 0:0 is unfinished in queue group importer/s;
  await until("the list says so", async () => shown.test(await quire("schedule list --topic imports")));
});

test("the console lists and changes groups, jobs and schedules", async (context) => {
  const queue = await createDeadLetters("parcels", "courier");
  const api = await serveApi(context, await cluster.connect());
  const change = async (action: string, body = {}): Promise<unknown> =>
    (await api.post(`/queues/parcels/courier/${action}`, body)).json;
  await until("the statistics show the dead letters", async () => {
    const { items } = (await api.get("/queues?contains=parcel&order=dead")).json as StatisticsPage<QueueStatistics>;
    return items.length === 1 && items[0]?.dead === 3 && items[0].unreportedPartitions === 0;
  });
  await until("they are a problem", async () =>
    (await client.statistics().cluster()).problems.some(
      ({ kind, group }) => kind === "QUEUE_DEAD_LETTERS" && group === "courier",
    ),
  );
  const { jobs } = (await api.get("/queues/parcels/courier/jobs?state=dead")).json as JobsAnswer;
  assert.deepEqual(jobs.find(({ offset }) => offset === 0)?.value, {
    kind: "text",
    preview: "€".repeat(85),
    bytes: 300,
  });

  for (const body of [{}, { job: "some" }, { job: { partition: 0 } }, { jobs: "all" }]) {
    assert.equal((await api.post("/queues/parcels/courier/discard-dead", body)).status, 400);
  }
  assert.equal(
    (await api.get("/queues/parcels/courier/drain")).status,
    405,
    "a change is a POST, which a read-only console refuses",
  );
  assert.deepEqual(await change("discard-dead", { job: { partition: 0, offset: 0 } }), { count: 1 });
  assert.deepEqual(await change("retry-dead", { job: "all" }), { count: 2 });
  assert.deepEqual(await change("cancel", { job: { partition: 0, offset: 1 } }), {
    cancelled: true,
    wasRunning: false,
  });
  assert.deepEqual(await change("cancel", { job: "nobody" }), { cancelled: false, wasRunning: false });
  assert.deepEqual(await change("drain"), { count: 1 });
  await change("pause");
  await untilQueue(queue, ({ paused }) => paused);

  await client.topic("parcels").schedule("round", "go", { everyMs: 3_600_000 });
  await until(
    "the schedule is listed",
    async () => ((await api.get("/topics/parcels/schedules")).json as SchedulesAnswer).total === 1,
  );
  assert.equal((await api.post("/topics/parcels/schedules/round/delete", {})).status, 200);
  assert.equal((await api.get("/history?topic=parcels&queue=courier")).status, 200);
});

test("the metrics count each job once, although its partition moves to another leader", async () => {
  const queue = await createQueue("moving", "mover");
  const topic = client.topic<number>("moving");
  const last = gate();
  await using _worker = await topic.work("mover", (value) => (value < 0 ? last.opened : undefined), {
    concurrency: 10,
  });
  const scrape = async (metric: string, label: string): Promise<number[]> => {
    const texts = await Promise.all(
      cluster.httpAddresses.map(async (address) => (await fetch(`http://${address}/metrics`)).text()),
    );
    const pattern = new RegExp(`^quire_queue_${metric}\\{group="mover",topic="moving",${label}\\} (\\d+)$`, "m");
    return texts.flatMap((text) => pattern.exec(text)?.[1] ?? []).map(Number);
  };
  const untilDone = (counts: string): Promise<void> =>
    until(`the brokers count ${counts}`, async () => {
      const done = await scrape("finished_jobs_total", 'outcome="done"');
      return (
        done
          .filter((count) => count > 0)
          .sort()
          .join() === counts
      );
    });
  await topic.sendAll(numbers(30));
  await untilDone("30");

  const [{ leaderNodeId = 0 } = {}] = await client.statistics().partitions("moving");
  // After a plain transfer, the leadership would return by itself.
  await client.admin.drainBroker(leaderNodeId);
  await client.admin.waitForBroker(leaderNodeId);
  await untilQueue(queue, () => true);
  await topic.sendAll([...numbers(40), -1]);
  await untilDone("30,40");
  await until(
    "only the leader reports the running job",
    async () => (await scrape("jobs", 'state="running"')).join() === "1",
  );
  last.open();
});

test("a job is awaited, and shown with its result or its stack trace", async () => {
  await createQueue("sums", "adder");
  assert.match(
    await quire("queue update adder --keep-finished 1h --keep-finished-size 1MiB --attempts 1"),
    /1 h.*1 MiB/,
  );
  const topic = client.topic<number>("sums");
  await Promise.all([topic.send(1, { jobId: "good" }), topic.send(0, { jobId: "bad" })]);
  await using _worker = await topic.work("adder", (value) => ({ sum: value || assert.fail("no \u001b[2Jnumber") }));

  assert.deepEqual(JSON.parse(await quire("queue job adder --id good --wait --json")).result, { sum: 1 });
  const failed = await run("queue job adder --id bad --wait 5min");
  const shown = await quire("queue job adder --job 0:1");
  assert.deepEqual(
    [failed.code, (failed.stderr + shown).includes("\u001b"), (await run("queue job adder --id other")).code],
    [1, false, 4],
  );
  assert.match(shown, /state +dead \(failed\).*\n +at /s);
  assert.match(await quire("queue jobs adder --state finished --search good"), /\n0:0 +good +done +1 .*\{"sum":1\}/);
});

test("a result keeps the digits of its large numbers in JSON", async (context) => {
  const queue = await createQueue("ids", "issuer");
  await queue.update({ keepFinished: { ms: 3_600_000 } });
  await client.topic("ids").send(1, { jobId: "next" });
  const stubs = new Stubs(cluster.addresses[0] ?? "");
  context.after(() => stubs.close());
  const { jobs } = await stubs.ask("QueueService.Take", { topic: "ids", group: "issuer", maxWaitMs: 10_000 });
  const result = Buffer.from('{"id":9007199254740993}');
  await stubs.ask("QueueService.Settle", { results: [{ token: jobs[0].token, result }] });

  const shown = await quire("queue job issuer --id next --wait --json");
  assert.match(shown, /"result": \{\s*"id": 9007199254740993\s*\}/);
  assert.equal(JSON.parse(shown).resultText, result.toString());
  assert.match(await quire("queue jobs issuer --state finished --json"), /9007199254740993/);
});
