import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { EntryKind } from "../../../../../src/base/records/entry-kind.ts";
import { plainHeader } from "../../../../../src/base/records/record-batch.ts";
import { recordCodec } from "../../../../../src/node/record-codec.ts";
import { FakeClock, settle } from "../../../../support/fake-clock.ts";
import { clusterWithTopic, Inbox } from "../../../../testing/support.ts";
import { fixture } from "../../fixture.ts";
import { withGroup } from "../with-group.ts";

const DAY_MS = 86_400_000;

/** A topic that keeps its records for a week, and a user who may only read it and its groups. */
async function withReader(t: TestContext) {
  const {
    cluster,
    quire: admin,
    topic,
  } = await clusterWithTopic(t, { brokers: 1, settings: { "auth.mode": "optional" } });
  const login = { user: "reader", password: "a long enough password" };
  const rule = { principal: "user:reader", operation: "read", resource: "group", name: "*" } as const;
  await admin.security.createUser(login.user, { password: login.password });
  await admin.security.changeRules({ add: [rule, { ...rule, resource: "topic" }] });
  const read = (await cluster.connect(login)).topic<number>(topic.name);
  const numbersOf = async (group: string): Promise<number[]> => {
    const { waiting, delayed, totals } = await topic.queue(group).describe();
    return [waiting, delayed, totals.discarded];
  };
  return { cluster, admin, topic, read, numbersOf };
}

test("a reader's group without workers is reported, and after 35 days loses only its expired jobs that are due", async (t) => {
  const { cluster, admin, topic, read, numbersOf } = await withReader(t);
  await read.queue("forgotten").create();
  await topic.queue("owned").create();
  await topic.queue("forgotten").pause();
  await topic.sendAll([1, 2, 3]);
  await topic.send(4, { delayMs: 100 * DAY_MS });

  await cluster.clock.advance("34 days");
  assert.deepEqual(await numbersOf("forgotten"), [3, 1, 0]);
  const problems = (await admin.statistics().cluster()).problems.filter(({ kind }) => kind === "QUEUE_ABANDONED");
  assert.match(
    problems.map(({ summary }) => summary).join(),
    /^Queue group forgotten .* no worker for 34 d.*; in .*, retention begins to discard its jobs$/,
  );

  // A new leader continues the count.
  cluster.restart(1);
  await topic.send(5);
  await cluster.clock.advance("2 days");
  assert.deepEqual(await numbersOf("forgotten"), [1, 1, 3]);
  assert.deepEqual(await numbersOf("owned"), [4, 1, 0]);

  await topic.queue("forgotten").resume();
  const values = new Inbox<number>();
  await read.work("forgotten", (value) => values.add(value));
  assert.deepEqual(await values.first(1), [5]);
});

test("a reader's group keeps its backlog while a worker comes once a month, and while the cluster is down", async (t) => {
  const { cluster, topic, read, numbersOf } = await withReader(t);
  await read.queue("monthly").create();
  await topic.queue("monthly").pause();
  await topic.sendAll([1, 2, 3]);
  for (let month = 0; month < 2; month++) {
    await cluster.clock.advance("31 days");
    const worker = await read.work("monthly", () => undefined);
    await cluster.clock.advance("1 second");
    await worker.close();
  }
  await cluster.clock.advance("5 seconds");
  cluster.kill(1);
  await cluster.clock.advance("50 days");
  cluster.restart(1);
  await cluster.clock.advance("1 day");

  assert.deepEqual(await numbersOf("monthly"), [3, 0, 0]);
});

test("the weeks for which a cluster is switched off after its workers do not count", async (t) => {
  const { cluster, topic, read, numbersOf } = await withReader(t);
  await read.queue("nightly").create();
  await topic.sendAll([1, 2, 3]);
  await cluster.clock.advance("10 days");
  cluster.kill(1);
  await cluster.clock.advance("50 days");
  cluster.restart(1);

  for (let step = 0; step < 2; step++) await cluster.clock.advance("12 days");
  assert.deepEqual(await numbersOf("nightly"), [3, 0, 0]);

  await cluster.clock.advance("2 days");
  assert.deepEqual(await numbersOf("nightly"), [0, 0, 3]);
});

test("a jump of the leader's clock does not count", async () => {
  const queues = withGroup(1, { abandonAfterMs: 35 * DAY_MS });
  let jumpMs = 0;
  const time = {
    now: () => ({ earliestMs: clock.wallMs() + jumpMs, latestMs: clock.wallMs() + jumpMs, isCertain: true }),
  };
  const clock = new FakeClock();
  const { dataPlane, view, replica } = fixture({ queues: () => queues, clock, time });
  const body = recordCodec.encode({ key: undefined, value: undefined, headers: [], timestampDeltaMs: 0 });
  replica.propose(
    {
      kind: EntryKind.records,
      batch: plainHeader(body, { recordCount: 1, baseTimestampMs: 0, maxTimestampMs: 0 }),
      body,
    },
    () => {},
  );
  replica.commitAll();
  view.changed();
  const unusedMsAfterTwoMinutes = async (): Promise<number> => {
    for (let second = 0; second < 120; second++) {
      clock.advance(1_000);
      replica.commitAll();
      await settle();
    }
    const { unusedSinceMs, unusedUntilMs } = dataPlane.queues.dispatcher(1, 0).state;
    return unusedUntilMs - unusedSinceMs;
  };
  assert.equal(await unusedMsAfterTwoMinutes(), 0);

  jumpMs = 50 * DAY_MS;

  assert.equal(await unusedMsAfterTwoMinutes(), 60_000);
});

test("compaction discards the jobs of an abandoned group, and removes their replaced records", async (t) => {
  const { cluster, admin } = await withReader(t);
  const topic = admin.topic<number>("prices");
  await topic.create({ partitions: 1, settings: { cleanup: "compact" } });
  const queue = topic.queue("forgotten");
  await queue.create({ abandonAfterMs: 35 * DAY_MS });
  for (const value of [1, 2, 3]) await topic.send(value, { key: "a" });
  await cluster.clock.advance("34 days");
  assert.equal((await queue.describe()).waiting, 3);

  await cluster.clock.advance("2 days");
  await topic.send(4, { key: "a" });
  await cluster.clock.advance("10 days");

  const { waiting, totals } = await queue.describe();
  assert.deepEqual([waiting, totals.discarded], [0, 4]);
  const values = new Inbox<number>();
  await topic.work("later", (value) => values.add(value));
  assert.deepEqual(await values.first(1), [4]);
});

test("only a user who may change the retention can keep a group for ever", async (t) => {
  const { cluster, admin, topic, read, numbersOf } = await withReader(t);
  await admin.security.changeRules({
    add: [{ principal: "user:reader", operation: "alter", resource: "group", name: "*" }],
  });
  assert.equal((await read.queue("kept").create()).abandonAfterMs, 35 * DAY_MS);
  await assert.rejects(read.queue("kept").update({ abandonAfterMs: 0 }), { reason: "PERMISSION_DENIED" });
  for (const abandonAfterMs of [0, 35 * DAY_MS + 1])
    await assert.rejects(read.queue("new").create({ abandonAfterMs }), { reason: "PERMISSION_DENIED" });
  assert.equal((await read.queue("short").create({ abandonAfterMs: DAY_MS })).abandonAfterMs, DAY_MS);
  await topic.queue("kept").update({ abandonAfterMs: 0 });
  await read.queue("kept").create();
  await topic.send(1);

  await cluster.clock.advance("100 days");

  assert.deepEqual(await numbersOf("kept"), [1, 0, 0]);
});
