import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { Calls } from "../../../../src/client/connection/calls.ts";
import { LocalQueue } from "../../../../src/core/broker/queues/local-queue.ts";
import { startTestCluster } from "../../../../src/testing/start-test-cluster.ts";
import { queueService, transactionService } from "../../../../src/wire/services.ts";

async function clusterWithCalls(t: TestContext, seed = 1) {
  const cluster = await startTestCluster({ seed });
  t.after(() => cluster.stop());
  const call = t.mock.method(Calls.prototype, "call");
  const topic = (await cluster.connect()).topic<number>("jobs");
  await topic.create({ partitions: 1 });
  // The client has no method for Take.
  const calls = call.mock.calls.at(-1)?.this as Calls;
  return { cluster, topic, calls };
}

test("a Take without a wait lets the partition request a share of the limits", async (t) => {
  const { cluster, topic, calls } = await clusterWithCalls(t);
  await topic.queue("group").create({ limits: { concurrency: 10 } });
  await cluster.clock.advance("1 second");

  for (let count = 0; count < 5; count++) {
    await topic.send(count);
    const { jobs } = await calls.call(queueService.Take, { topic: "jobs", group: "group" }, {});
    assert.equal(jobs.length, 1);
  }
});

test("a waiting Take gets a new job without asking the leaders again", async (t) => {
  const { topic, calls } = await clusterWithCalls(t);
  const peeks = t.mock.method(LocalQueue.prototype, "whenAvailable").mock;
  const taken = calls.call(queueService.Take, { topic: "jobs", group: "group", maxWaitMs: 4_000 }, {});
  // The first question is a look, and the second one waits.
  while (peeks.callCount() < 2) await topic.describe();

  await topic.send(1);

  assert.equal((await taken).jobs.length, 1);
  assert.equal(peeks.callCount(), 2);
});

test("a waiting Take looks again if a leader has missed its first look, which may release jobs", async (t) => {
  const { topic, calls } = await clusterWithCalls(t);
  const peeks = t.mock.method(LocalQueue.prototype, "whenAvailable").mock;
  peeks.mockImplementationOnce(() => {
    throw new QuireError("NOT_READY", "the look is lost");
  });
  const taken = calls.call(queueService.Take, { topic: "jobs", group: "group", maxWaitMs: 4_000 }, {});
  while (peeks.callCount() < 2) await topic.describe();

  await topic.send(1);

  assert.equal((await taken).jobs.length, 1);
  assert.equal(peeks.callCount(), 3);
});

test("a result for a job that another worker has got names the lease as a cause", async (t) => {
  const { topic, calls } = await clusterWithCalls(t);
  await topic.send(1);
  const request = { topic: "jobs", group: "group", maxWaitMs: 5_000 };
  const [first] = (await calls.call(queueService.Take, { ...request, leaseMs: 500 }, {})).jobs;
  const [second] = (await calls.call(queueService.Take, request, {})).jobs;
  assert.equal(second?.attempt, 2);

  const settled = calls.call(queueService.Settle, { results: [{ token: first?.token }] }, {});

  await assert.rejects(settled, { reason: "LEASE_LOST", message: /another worker.*longer lease_ms/ });
});

test("a result for a deleted group does not refuse the other results of its request", async (t) => {
  const { topic, calls } = await clusterWithCalls(t);
  await topic.send(1);
  const takeOne = async (group: string) => ({
    token: (await calls.call(queueService.Take, { topic: "jobs", group, maxWaitMs: 5_000 }, {})).jobs[0]?.token,
  });
  const [deleted, kept] = [await takeOne("deleted"), await takeOne("kept")];
  await topic.queue("deleted").delete();

  const { verdicts } = await calls.call(queueService.Settle, { results: [deleted, kept] }, {});

  assert.match(verdicts[0]?.error?.message ?? "", /was deleted/);
  assert.equal(verdicts[1]?.error, null);
  assert.equal((await topic.queue("kept").describe()).totals.done, 1);
  await assert.rejects(calls.call(queueService.Settle, { results: [deleted] }, {}), { reason: "GROUP_NOT_FOUND" });
});

test("the token of another cluster finishes no job, although its group, lease and offset are the same", async (t) => {
  const takeFirst = async (seed: number) => {
    const { topic, calls } = await clusterWithCalls(t, seed);
    await topic.send(1);
    const { jobs } = await calls.call(queueService.Take, { topic: "jobs", group: "group", maxWaitMs: 5_000 }, {});
    return { topic, calls, token: jobs[0]?.token ?? assert.fail() };
  };
  const former = await takeFirst(1);
  const { topic, calls, token } = await takeFirst(2);
  const withoutCluster = (each: string): string => each.slice(0, each.lastIndexOf("."));
  assert.equal(withoutCluster(former.token), withoutCluster(token));

  const lost = { reason: "LEASE_LOST" };
  await assert.rejects(calls.call(queueService.Settle, { results: [{ token: former.token }] }, {}), lost);
  await assert.rejects(calls.call(transactionService.Transact, { progress: { jobTokens: [former.token] } }, {}), lost);
  assert.equal((await topic.queue("group").describe()).totals.done, 0);

  // Tokens from before feature level 11 have this form.
  await calls.call(queueService.Settle, { results: [{ token: withoutCluster(token) }] }, {});
  assert.equal((await topic.queue("group").describe()).totals.done, 1);
});
