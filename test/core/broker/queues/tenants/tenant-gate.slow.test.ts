import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { murmur2 } from "../../../../../src/base/algorithms/murmur2.ts";
import { queueLimits } from "../../../../../src/base/limits.ts";
import { Calls } from "../../../../../src/client/connection/calls.ts";
import { startTestCluster } from "../../../../../src/testing/start-test-cluster.ts";
import { OUTCOMES } from "../../../../../src/wire/messages/queue-messages.ts";
import { queueService } from "../../../../../src/wire/services.ts";

const HOUR_MS = 3_600_000;
const tenantLimits = { rate: 1, ratePeriodMs: HOUR_MS };
const COLLIDING = ["customer-44465185", "customer-1077110704"] as const;

async function setUp(t: TestContext) {
  const call = t.mock.method(Calls.prototype, "call");
  const cluster = await startTestCluster({ seed: 1, brokers: 1 });
  t.after(() => cluster.stop());
  const topic = (await cluster.connect()).topic<number>("jobs");
  await topic.create({ partitions: 1 });
  // The client has no methods for Take and Settle.
  const calls = call.mock.calls.at(-1)?.this as Calls;
  const begun: number[] = [];
  return {
    topic,
    clock: cluster.clock,
    queue: topic.queue("group"),
    note: (value: number): void => void begun.push(value),
    async begunIn(ms: number): Promise<number[]> {
      await cluster.clock.advance(ms);
      return begun.splice(0).sort();
    },
    take: async () => (await calls.call(queueService.Take, { topic: topic.name, group: "group", maxJobs: 9 }, {})).jobs,
    settle: (result: object) => calls.call(queueService.Settle, { results: [result] }, {}),
  };
}

test("a tenant is named by its option or else by the key, however their hashes collide, and its rate follows the clock", async (t) => {
  const { topic, queue, note, begunIn } = await setUp(t);
  const [one, other] = COLLIDING;
  assert.equal(murmur2(Buffer.from(one)), murmur2(Buffer.from(other)));
  await topic.sendAll([0, 0, 0, 0, 0]);
  for (const options of [{ key: one }, { tenant: one, key: other }, { tenant: one, delayMs: 5 }])
    await topic.send(1, options);
  for (const options of [{ tenant: other }, { key: other, priority: 3 }]) await topic.send(2, options);

  await topic.work("group", note, { tenantLimits, limits: { concurrency: 1 } });

  assert.deepEqual((await queue.describe()).tenantLimits, { concurrency: 0, ...tenantLimits });
  assert.deepEqual(await begunIn(HOUR_MS - 1_000), [0, 1, 2]);
  assert.deepEqual(await begunIn(HOUR_MS + 2_000), [0, 0, 1, 1, 2]);
  await queue.update({ tenantLimits: { rate: 0 } });
  assert.deepEqual(await begunIn(1), [0, 0]);
});

test("a job that expires or is cancelled while it waits for its tenant frees its key and uses no start", async (t) => {
  const { clock, topic, queue, note, begunIn } = await setUp(t);
  await topic.work("group", note, { tenantLimits, order: "key", onExpiry: "discard" });
  await topic.send(1, { tenant: "a", key: "k" });
  const unwanted = await topic.send(2, { tenant: "a", key: "k" });
  await topic.send(3, { tenant: "b", key: "k" });
  await topic.send(4, { tenant: "a", key: "k", expiresAt: new Date(clock.now() + 60_000) });
  await topic.send(5, { tenant: "a", key: "k" });
  assert.deepEqual(await begunIn(1_000), [1]);

  await queue.cancel(unwanted);

  assert.deepEqual(await begunIn(1_000), [3]);
  assert.deepEqual(await begunIn(HOUR_MS), [5]);
});

test("with Take and Settle, a release gives the start back, and a result can pause the tenant", async (t) => {
  const { topic, queue, take, settle, begunIn } = await setUp(t);
  await queue.create({ tenantLimits });
  await topic.sendAll([1, 2]);

  await settle({ token: (await take())[0]?.token, outcome: OUTCOMES.indexOf("release") });
  const [job, ...others] = await take();
  assert.ok(job?.tenant && others.length === 0);
  await assert.rejects(settle({ token: job.token, pauseTenantMs: -1 }), { reason: "INVALID_FIELD" });
  await settle({ token: job.token, pauseTenantMs: 3 * HOUR_MS });

  await begunIn(2 * HOUR_MS);
  assert.equal((await take()).length, 0);
  await begunIn(HOUR_MS + 1_000);
  assert.equal((await take()).length, 1);
});

test("a group without tenant limits refuses a pause", async (t) => {
  const { topic, queue, take, settle, begunIn } = await setUp(t);
  await topic.send(1);
  await assert.rejects(settle({ token: (await take())[0]?.token, pauseTenantMs: 1 }), {
    reason: "INVALID_FIELD",
    message: /the result counts/,
  });
  assert.equal((await queue.describe()).totals.done, 1);

  await topic.send(2);
  await topic.work("group", (_, job) => job.pauseTenant(1));
  await begunIn(1);

  assert.match((await queue.jobs("retrying"))[0]?.error ?? "", /needs a group with tenantLimits/);
});

test("a partition with too many remembered tenants begins no job until it has forgotten some", async (t) => {
  const real = { ...queueLimits };
  Object.assign(queueLimits, { tenantsPerPartition: 1 });
  t.after(() => void Object.assign(queueLimits, real));
  const { topic, queue, note, begunIn } = await setUp(t);
  await topic.work("group", note, { tenantLimits });
  await topic.send(1, { key: "a" });
  await begunIn(1);

  await topic.send(2, { key: "b" });

  assert.deepEqual(await begunIn(1_000), []);
  assert.equal((await queue.describe()).fullPartitions, 1);
  assert.deepEqual(await begunIn(HOUR_MS), [2]);
});
