/**
 * StreamJobs as a program in another language uses it: with generated stubs, through one broker that may lead nothing.
 */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Quire } from "../../src/client/index.ts";
import { InProcessCluster, STEADY_LEADERS } from "../support/in-process-cluster.ts";
import { type Message, type Stream, Stubs } from "../support/stubs.ts";
import { TcpProxy } from "../support/tcp-proxy.ts";
import { createJobs, GROUP, gate, numbers, untilQueue } from "./queue-workload.ts";
import { startCoordinators } from "./start-coordinators.ts";
import { until } from "./test-cluster.ts";

const Outcome = { release: 4 };
let cluster: InProcessCluster;
let quire: Quire;
let brokers: Stubs[];
before(async () => {
  cluster = await InProcessCluster.start({ flags: STEADY_LEADERS });
  await startCoordinators(cluster);
  quire = await cluster.connect();
  brokers = cluster.addresses.map((address) => new Stubs(address));
});
after(async () => {
  for (const stubs of brokers) stubs.close();
  await cluster[Symbol.asyncDispose]();
});

/** Creates a topic with one partition, and returns a broker that does not lead it. */
async function create(name: string) {
  const { topic, queue } = await createJobs(quire, name);
  const at = ((await topic.partitions())[0]?.leader ?? 0) % 3;
  return { topic, queue, elsewhere: brokers[at] as Stubs, port: Number(cluster.addresses[at]?.split(":")[1]) };
}

function open(stubs: Stubs, topic: string, more: Message = {}): Stream {
  const stream = stubs.open("QueueService.StreamJobs");
  stream.send({ ...more, open: { topic, group: GROUP, ...more.open } });
  return stream;
}

async function collect(stream: Stream, list: string, count: number): Promise<Message[]> {
  const items = (): Message[] => stream.received.flatMap((message) => message[list]);
  await stream.until(() => items().length >= count || stream.ended !== undefined);
  assert.equal(items().length, count, String(stream.ended));
  return items();
}

test("a stream gets decoded jobs, whose tokens also Transact and Settle accept", async () => {
  const { topic, queue, elsewhere } = await create("tokens");
  await Promise.all(numbers(5).map((value) => topic.send(value, { key: "k", headers: { h: "v" } })));
  const stream = open(elsewhere, "tokens", { maxJobs: 3 });
  const [first, second, third] = await collect(stream, "jobs", 3);
  assert.deepEqual(
    [first.key.toString(), first.value.toString(), first.headers[0].key, first.attempt],
    ["k", "0", "h", 1],
  );

  await elsewhere.ask("TransactionService.Transact", { progress: { jobTokens: [first.token] } });
  await elsewhere.ask("QueueService.Settle", { results: [{ token: second.token }] });
  stream.send({
    results: [{ token: first.token, outcome: Outcome.release }, { token: second.token }, { token: third.token }],
  });
  const verdicts = await collect(stream, "verdicts", 3);
  const rest = (await collect(stream, "jobs", 5)).slice(3);
  stream.send({ results: rest.map(({ token }) => ({ token })) });
  stream.call.end();
  await stream.endsWith("ok");

  const refused = verdicts.filter(({ error }) => error !== null).map(({ token }) => token);
  assert.deepEqual(refused, [second.token]);
  await collect(stream, "verdicts", 5);
  assert.equal((await queue.describe()).totals.done, 5);
});

test("a stream goes on after the token of another cluster, and keeps the older form of a held token", async () => {
  const { topic, queue, elsewhere } = await create("foreign");
  await topic.send(0);
  const { jobs } = await elsewhere.ask("QueueService.Take", { topic: "foreign", group: GROUP, maxWaitMs: 30_000 });
  const older = jobs[0].token.replace(/\.\w+$/, "");
  const foreign = `${older}.other`;
  const opening = { workerId: "w", heldTokens: [older, foreign] };
  const stream = open(elsewhere, "foreign", { open: opening, maxJobs: 3, results: [{ token: foreign }] });
  assert.match((await collect(stream, "verdicts", 1))[0].error.message, /not leased with this token/);
  assert.equal((await queue.describe()).totals.done, 0);

  await topic.send(1);

  await stream.until(() => stream.received.some((message) => message.jobs.length > 0));
  assert.match(stream.received.flatMap((message) => message.jobs)[0].token, /^\d+(\.\d+){3}$/);
  stream.call.end();
  await stream.endsWith("ok");
});

test("a result pauses its tenant, or gets a verdict that says why it cannot", async () => {
  const { topic, queue, elsewhere } = await create("pauses");
  const stream = open(elsewhere, "pauses");
  const pause = async (count: number): Promise<Message> => {
    stream.send({
      results: [{ token: (await collect(stream, "jobs", count)).at(-1).token, pauseTenantMs: 3_600_000 }],
    });
    return (await collect(stream, "verdicts", count)).at(-1);
  };
  await topic.send(0);
  assert.match((await pause(1)).error.message, /tenant limits/);

  await queue.update({ tenantLimits: { concurrency: 1 } });
  await topic.sendAll([1, 2], { key: () => "paused" });
  assert.equal((await pause(2)).error, null);
  await topic.send(3, { key: "other" });

  const [, paused, other] = await collect(stream, "jobs", 3);
  assert.equal(other.key.toString(), "other");
  assert.notEqual(String(paused.tenant), String(other.tenant));
  stream.call.end();
  await stream.endsWith("ok");
});

test("an invalid message ends the stream, and names its field", async () => {
  const { elsewhere } = await create("invalid");
  const cases: [Message, RegExp][] = [
    [{ open: { group: "" } }, /group name "" is empty/],
    [{ open: { leaseMs: 1 } }, /open\.lease_ms/],
    [{ open: { heldTokens: ["1.0.1.0"] } }, /without worker_id/],
    [{ maxJobs: 10_001 }, /max_jobs/],
    [{ nextWithinMs: -1 }, /next_within_ms/],
    [{ results: [{ token: "999.0.1.0" }] }, /results\[0\]\.token/],
  ];
  for (const [request, field] of cases) {
    const stream = open(elsewhere, "invalid", request);
    await stream.until(() => stream.ended !== undefined);
    assert.match(String(stream.ended), field);
  }
  await open(elsewhere, "missing").endsWith("TOPIC_NOT_FOUND");
});

test("a client whose machine vanishes loses its job, although its connection never closes, and a silent one keeps its stream", async (context) => {
  const { topic, queue, elsewhere, port } = await create("vanished");
  const proxy = await TcpProxy.start(port);
  const stubs = new Stubs(proxy.address);
  context.after(async () => {
    stubs.close();
    await proxy.close();
  });
  await topic.send(1);
  await collect(open(stubs, "vanished", { open: { leaseMs: 2_000 } }), "jobs", 1);

  const silent = open(elsewhere, "vanished", { open: { leaseMs: 2_000 }, maxJobs: 0 });
  await silent.next();

  proxy.freeze();
  await untilQueue(queue, ({ totals }) => totals.lostLeases >= 1);
  silent.send({ maxJobs: 1 });

  assert.ok((await collect(silent, "jobs", 1))[0].attempt >= 2);
});

test("a worker that breaks the promise of its next message loses its job, which then comes as a suspect", async () => {
  const { topic, queue, elsewhere } = await create("blocked");
  await queue.create({ retries: { lostLeases: 2 } });
  await topic.send(1, { expiresAt: new Date(Date.now() + 3_600_000) });
  const blocked = open(elsewhere, "blocked", { open: { leaseMs: 500 } });
  const [first] = await collect(blocked, "jobs", 1);

  blocked.send({ nextWithinMs: 1 });

  await blocked.endsWith("DEADLINE");
  const [second] = await collect(open(elsewhere, "blocked"), "jobs", 1);
  assert.deepEqual([first.alone === true, second.alone, Number(first.expiresInMs) > 3_000_000], [false, true, true]);
});

test("a stream that names the id of a deleted group neither creates it again nor joins its successor", async () => {
  const { queue, elsewhere } = await create("deleted");
  const { id } = (await elsewhere.ask("QueueService.ConfigureQueue", { topic: "deleted", group: GROUP })).queue;
  await queue.delete();

  await open(elsewhere, "deleted", { open: { queueId: id } }).endsWith("GROUP_NOT_FOUND");
  await queue.create();
  await open(elsewhere, "deleted", { open: { queueId: id } }).endsWith("GROUP_NOT_FOUND");
});

test("results arrive through Settle, Transact and a stream, and any broker awaits them", async () => {
  const { topic, queue, elsewhere } = await create("results");
  await queue.create({ keepFinished: { ms: 3_600_000 }, retries: { attempts: 1 } });
  await Promise.all(numbers(6).map((value) => topic.send(value, { jobId: `j${value}` })));
  const awaited = elsewhere.ask("QueueService.AwaitJobs", {
    topic: "results",
    group: GROUP,
    jobs: [{ jobId: "j0" }],
    maxWaitMs: 60_000,
  });
  const stream = open(elsewhere, "results", { maxJobs: 6 });
  const jobs = await collect(stream, "jobs", 6);
  const [first, second, third, fourth, large, failed] = jobs.map(({ token, value }) => ({ token, result: value }));
  assert.ok(jobs.every(({ wantsResult }) => wantsResult));
  await elsewhere.ask("QueueService.Settle", { results: [first] });
  await elsewhere.ask("TransactionService.Transact", {
    progress: { jobTokens: [second?.token], jobResults: [second?.result] },
  });
  stream.send({
    results: [
      third,
      fourth,
      { ...large, result: Buffer.alloc(70_000) },
      { ...failed, outcome: 1, error: "no", stack: "Traceback" },
    ],
    leave: true,
  });

  const results = await Promise.all(numbers(6).map((value) => queue.result(`j${value}`).catch(({ reason }) => reason)));
  assert.deepEqual(results, [0, 1, 2, 3, "RESULT_NOT_KEPT", "JOB_FAILED"]);
  assert.deepEqual([String((await awaited).jobs[0].result), (await queue.job("j5"))?.stack], ["0", "Traceback"]);
});

test("the jobs beyond the concurrency of all workers count as prefetched, while each worker states one", async () => {
  const { topic, queue, elsewhere } = await create("prefetch");
  const end = gate();
  await topic.sendAll(numbers(10));
  await using _worker = await topic.work(GROUP, () => end.opened);
  try {
    await untilQueue(queue, ({ running }) => running === 1);
    const stream = open(elsewhere, "prefetch", { maxJobs: 5, open: { concurrency: 2 } });
    await untilQueue(queue, ({ running }) => running === 6);
    assert.equal((await queue.describe()).prefetched, 3);
    const described = await elsewhere.ask("QueueService.DescribeQueue", { topic: "prefetch", group: GROUP });
    assert.equal(Number(described.queue.status.prefetched), 3);
    await until("the statistics have the prefetched jobs, also at a broker that leads nothing", async () => {
      const { items } = await quire.statistics().queues({ topic: "prefetch" });
      const { queues } = await elsewhere.ask("StatisticsService.ListQueueStatistics", { topic: "prefetch" });
      return items[0]?.prefetched === 3 && Number(queues[0]?.prefetched) === 3;
    });

    const silent = open(elsewhere, "prefetch", { maxJobs: 2 });
    await untilQueue(queue, ({ running }) => running === 8);
    assert.equal("prefetched" in (await queue.describe()), false);
    for (const { call } of [stream, silent]) call.end();
  } finally {
    end.open();
  }
});
