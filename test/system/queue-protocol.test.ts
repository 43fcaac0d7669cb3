/**
 * Queue groups as a program in another language uses them: with generated stubs, through brokers that may not lead the
 * partition.
 */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { gzipSync } from "node:zlib";
import type { Quire } from "../../src/client/index.ts";
import { InProcessCluster, STEADY_LEADERS } from "../support/in-process-cluster.ts";
import { type Message, type Stream, Stubs } from "../support/stubs.ts";
import { createJobs, GROUP, numbers, untilQueue } from "./queue-workload.ts";

const Outcome = { fail: 1, deadLetter: 3, release: 4, progress: 5 };
let cluster: InProcessCluster;
let quire: Quire;
let brokers: Stubs[];
before(async () => {
  cluster = await InProcessCluster.start({ flags: STEADY_LEADERS });
  await cluster.untilComplete();
  quire = await cluster.connect();
  brokers = cluster.addresses.map((address) => new Stubs(address));
});
after(async () => {
  for (const stubs of brokers) stubs.close();
  await cluster[Symbol.asyncDispose]();
});

/** Creates a topic with one partition. */
async function create(name: string) {
  const { topic, queue } = await createJobs(quire, name);
  const leader = ((await topic.partitions())[0]?.leader ?? 0) - 1;
  const [atLeader, elsewhere] = [brokers[leader], brokers[(leader + 1) % 3]] as [Stubs, Stubs];
  const take = async (more: object = {}): Promise<Message[]> =>
    (await elsewhere.ask("QueueService.Take", { topic: name, group: GROUP, maxWaitMs: 60_000, ...more })).jobs;
  const settle = async (...results: object[]): Promise<Message[]> =>
    (await elsewhere.ask("QueueService.Settle", { results })).verdicts;
  return { topic, queue, atLeader, elsewhere, take, settle };
}

async function nextWith(stream: Stream, list: string): Promise<Message[]> {
  for (;;) {
    const message = await stream.next();
    if (message[list].length > 0) return message[list];
  }
}

test("a group cannot be set to give up a job after its first lost lease", async () => {
  const { queue, elsewhere } = await create("one-lease");
  const request = { topic: "one-lease", group: GROUP, settings: { lostLeasesMax: 1 } };
  await assert.rejects(elsewhere.ask("QueueService.ConfigureQueue", request), { reason: "INVALID_SETTING" });
  await assert.rejects(queue.describe(), { reason: "GROUP_NOT_FOUND" });
});

test("Append, Take and Settle are enough for a worker, with priorities, ids and failures", async () => {
  const { queue, elsewhere, take, settle } = await create("unary");
  const records = [
    { value: Buffer.from("low"), job: { jobId: "a" } },
    { job: { jobId: "a" } },
    { value: Buffer.from("high"), key: Buffer.from("k"), job: { priority: 9 } },
  ];
  const appended = await elsewhere.ask("ProduceService.Append", { topic: "unary", records });
  assert.deepEqual(
    appended.records.map(({ duplicateOf }: Message) => duplicateOf),
    [undefined, 0, undefined],
  );
  const [high] = await take();
  const [low] = await take();
  assert.deepEqual(
    [String(high.value), String(high.key), high.priority, String(low.value), low.jobId, low.attempt],
    ["high", "k", 9, "low", "a", 1],
  );
  assert.deepEqual(await take({ maxWaitMs: 0 }), []);
  await settle({ token: high.token }, { token: low.token, outcome: Outcome.fail, error: "busy", delayMs: 1 });
  const [again] = await take();
  assert.deepEqual([again.offset, again.attempt], [0, 2]);
  await settle({ token: again.token });
  assert.equal((await untilQueue(queue, ({ totals }) => totals.done === 2)).totals.duplicate, 1);
});

test("settling what one does not hold is LEASE_LOST and changes nothing, and a late success is told apart", async () => {
  const { topic, queue, take, settle } = await create("leases");
  await topic.sendAll([0, 1, 2]);
  await queue.create({ strict: true });
  const [first, second] = await take({ maxJobs: 2, leaseMs: 500 });
  await untilQueue(queue, ({ totals }) => totals.lostLeases === 2);
  const [retaken] = await take({ leaseMs: 600_000 });
  assert.deepEqual([retaken.offset, retaken.attempt], [0, 2]);
  const withOffset = (offset: string): string => retaken.token.split(".").with(3, offset).join(".");
  for (const token of [first.token, withOffset("2"), withOffset("99")])
    await assert.rejects(settle({ token }), { reason: "LEASE_LOST" });
  await assert.rejects(settle({ token: "mine" }), { reason: "INVALID_FIELD" });
  await assert.rejects(settle({ token: retaken.token, outcome: Outcome.progress, progress: 2 }), {
    reason: "INVALID_FIELD",
  });
  await assert.rejects(take({ leaseMs: 499 }), { reason: "INVALID_FIELD" });
  assert.equal((await queue.describe()).totals.done, 0);
  const verdicts = await settle(
    { token: second.token },
    { token: first.token },
    { token: retaken.token, outcome: Outcome.progress, progress: 0.5 },
  );
  assert.deepEqual(
    verdicts.map(({ late, error }) => [late, error !== null]),
    [
      [true, false],
      [false, true],
      [false, false],
    ],
  );
  await queue.cancel({ partition: 0, offset: 0 });
  await assert.rejects(settle({ token: retaken.token, outcome: Outcome.progress }), { reason: "JOB_CANCELLED" });
  await settle({ token: retaken.token, outcome: Outcome.release });
  await assert.rejects(settle({ token: retaken.token }), { reason: "LEASE_LOST" });
  const { totals, waiting } = await queue.describe();
  assert.deepEqual([totals.done, totals.cancelled, waiting], [1, 1, 1]);
});

test("a Work stream gets no more than its credit, is reminded of its jobs when it opens again, and returns them when it leaves", async () => {
  const { topic, queue, atLeader } = await create("streamed");
  await topic.sendAll([0, 1, 2, 3, 4]);
  const { id } = (await atLeader.ask("QueueService.ConfigureQueue", { topic: "streamed", group: GROUP })).queue;
  const open = { queueId: id, workerId: "python-1", leaseMs: 600_000 };
  const first = atLeader.open("QueueService.Work");
  first.send({ open, creditTotal: 3 });
  const [{ leaseId, offsets }] = await nextWith(first, "leases");
  assert.deepEqual(offsets, [0, 1, 2]);
  first.send({ settlements: [{ id: 7, leaseId, offsets: [1, 4] }] });
  assert.deepEqual(
    (await nextWith(first, "results")).map(({ id, lost }) => [id, lost]),
    [[7, [4]]],
  );
  const second = atLeader.open("QueueService.Work");
  second.send({ open });
  await first.endsWith("MEMBER_FENCED");
  assert.deepEqual(await nextWith(second, "reminders"), [{ partition: 0, leaseId, offsets: [0, 2] }]);
  second.send({ leave: true });
  await second.endsWith("ok");
  await untilQueue(queue, ({ waiting, running }) => waiting === 4 && running === 0);
  for (const message of [
    { creditTotal: 1 },
    { open: { ...open, leaseMs: 1 } },
    { open, settlements: [{ leaseId, offsets: [-1] }] },
  ]) {
    const stream = atLeader.open("QueueService.Work");
    stream.send(message);
    await stream.endsWith("INVALID_FIELD");
  }
});

test("options out of range refuse their batch, and a batch that cannot be read becomes dead letters without stopping the others", async () => {
  const { topic, queue, atLeader, elsewhere, take } = await create("malformed");
  await assert.rejects(
    elsewhere.ask("ProduceService.Append", { topic: "malformed", records: [{}, { job: { priority: 10 } }] }),
    { reason: "INVALID_FIELD" },
  );
  const stream = atLeader.open("ProduceService.Produce");
  const plain = { recordCount: 1, records: Buffer.of(10, 0) };
  const batches = [
    { batch: plain, jobs: [{ position: 1 }] },
    { batch: plain, jobs: [{ options: { delayMs: -1 } }] },
    {
      batch: { ...plain, compression: 1, uncompressedBytes: 2, records: gzipSync(plain.records) },
      jobs: [{ options: { priority: 1 } }],
    },
    { batch: { recordCount: 2, compression: 1, uncompressedBytes: 7, records: gzipSync("garbage") } },
  ];
  for (const batch of batches) {
    stream.send({ batches: [{ topic: "malformed", ...batch }] });
    assert.equal((await stream.next()).results[0].error?.code, "jobs" in batch ? 3 : undefined);
  }
  stream.call.end();
  await topic.send(7);
  assert.deepEqual(
    (await take()).map(({ offset }) => offset),
    [2],
  );
  await untilQueue(queue, ({ totals }) => totals.deadLettered === 2);
  assert.deepEqual(
    (await queue.jobs("dead")).map(({ deadReason }) => deadReason),
    ["unreadable", "unreadable"],
  );
});

test("dead letters with large headers reach a topic that another broker leads", async () => {
  const { topic, queue, take, settle } = await create("headers");
  const dead = quire.topic("headers-dead");
  await dead.create({ partitions: 1 });
  await dead.transferLeader(0, (((await topic.partitions())[0]?.leader ?? 0) % 3) + 1);
  await queue.create({ deadLetterTopic: "headers-dead" });
  await topic.sendAll(numbers(16), { headers: () => ({ large: "x".repeat(1_000_000) }) });
  const jobs: Message[] = [];
  while (jobs.length < 16) jobs.push(...(await take()));
  await settle(...jobs.map(({ token }) => ({ token, outcome: Outcome.deadLetter })));
  await untilQueue(queue, ({ totals }) => totals.deadLettered === 16);
});

test("a message of a Work stream settles a limited number of jobs", async () => {
  const { atLeader } = await create("many");
  const { id } = (await atLeader.ask("QueueService.ConfigureQueue", { topic: "many", group: GROUP })).queue;
  const stream = atLeader.open("QueueService.Work");
  const settlement = { leaseId: 1, offsets: new Array(1_000).fill(0), outcome: Outcome.fail };
  stream.send({
    open: { queueId: id, workerId: "python-1" },
    settlements: new Array(101).fill(settlement),
    leave: true,
  });
  await stream.endsWith("INVALID_FIELD");
});

test("a small number in place of a lease finishes no job, also in a group that is not strict", async () => {
  const { topic, queue, atLeader, settle } = await create("unleased");
  const { id } = (await atLeader.ask("QueueService.ConfigureQueue", { topic: "unleased", group: GROUP })).queue;
  await topic.send(0);
  await untilQueue(queue, ({ waiting }) => waiting === 1);
  await assert.rejects(settle({ token: `${id}.0.1.0` }), { reason: "LEASE_LOST" });
});
