import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { clusterWithTopic, Inbox } from "../../../testing/support.js";

const DAY_MS = 86_400_000;

/** A topic that keeps its records for a week, and a user who may only read it and its groups. */
async function withReader(t: TestContext) {
  const { cluster, quire: admin, topic } = await clusterWithTopic(t, { brokers: 1, settings: { "auth.mode": "optional" } });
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
  assert.match(problems.map(({ summary }) => summary).join(), /^Queue group forgotten .* no worker for 34 d.*; in .*, retention begins to discard its jobs$/);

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

test("only a user who may change the retention can keep a group for ever", async (t) => {
  const { cluster, admin, topic, read, numbersOf } = await withReader(t);
  await admin.security.changeRules({ add: [{ principal: "user:reader", operation: "alter", resource: "group", name: "*" }] });
  assert.equal((await read.queue("kept").create()).abandonAfterMs, 35 * DAY_MS);
  await assert.rejects(read.queue("kept").update({ abandonAfterMs: 0 }), { reason: "PERMISSION_DENIED" });
  await assert.rejects(read.queue("new").create({ abandonAfterMs: 0 }), { reason: "PERMISSION_DENIED" });
  await topic.queue("kept").update({ abandonAfterMs: 0 });
  await read.queue("kept").create();
  await topic.send(1);

  await cluster.clock.advance("100 days");

  assert.deepEqual(await numbersOf("kept"), [1, 0, 0]);
});
