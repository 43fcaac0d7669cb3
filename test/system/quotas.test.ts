import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Quota } from "../../src/base/access/access.js";
import type { ConnectOptions, Quire, ThrottleEvent } from "../../src/client/index.js";
import { Stubs } from "../support/stubs.js";
import { createJobs, GROUP, numbers, untilQueue } from "./queue-workload.js";
import { TestCluster, until } from "./test-cluster.js";

let cluster: TestCluster;
let admin: Quire;
let stubs: Stubs;
before(async () => {
  cluster = await TestCluster.start({ brokers: 1 });
  admin = await cluster.connect();
  stubs = new Stubs(cluster.broker(1).address);
});
after(async () => {
  stubs.close();
  await cluster[Symbol.asyncDispose]();
});

const setQuota = (clientId: string, limits: Partial<Quota>): Promise<unknown> => stubs.ask("SecurityService.SetQuota", { quota: { clientId, ...limits } });

async function connectAs(clientId: string, options: Omit<ConnectOptions, "brokers"> = {}) {
  const events: ThrottleEvent[] = [];
  return { events, quire: await cluster.connect({ clientId, onThrottle: (event) => events.push(event), ...options }) };
}

test("a throttled producer waits longer than requestTimeoutMs without sending a record twice, and both sides are told", async () => {
  await createJobs(admin, "written");
  const { quire, events } = await connectAs("writer", { idempotence: false, requestTimeoutMs: 1_000, stallMs: 100 });
  const topic = quire.topic<number>("written");
  await topic.send(0);
  await setQuota("writer", { recordsInPerSecond: 100 });
  const beganMs = performance.now();
  await topic.sendAll(numbers(250, 1));
  assert.equal((await topic.send(251)).offset, 251);
  assert.ok(performance.now() - beganMs >= 1_500);
  assert.deepEqual({ ...events[0], delayMs: 0 }, { address: cluster.broker(1).address, quota: "records_in_per_second", limit: 100, delayMs: 0 });
  await until("the broker logs the delay", () => cluster.logOf(1).some(({ msg, clientId }) => /a quota slows/.test(msg) && clientId === "writer"));
});

test("a record that misses its deliveryTimeoutMs because of a quota fails with an error that names the quota", async () => {
  await createJobs(admin, "late");
  await admin.topic("late").send(0);
  await setQuota("hasty", { bytesInPerSecond: 1 });
  const { quire } = await connectAs("hasty", { deliveryTimeoutMs: 1_500 });
  await quire.topic("late").send("x".repeat(1_000));
  await assert.rejects(quire.topic("late").send("y"), ({ cause }: Error) => /a quota limits bytes_in_per_second to 1 /.test(String(cause)));
});

test("a producer whose connection is refused sends its record when the quota allows it, although it must not risk a duplicate", async () => {
  await createJobs(admin, "refused");
  await setQuota("crowded", { connections: 1 });
  const { quire, events } = await connectAs("crowded", { idempotence: false, retryUnknown: false });
  const sent = quire.topic("refused").send(1);
  await until("the client is told", () => events.some(({ quota }) => quota === "connections"));
  await setQuota("crowded", {});
  assert.equal((await sent).offset, 0);
});

test("a consumer keeps its session and a worker its leases while their quotas are used up, and both continue when the quotas are removed", async () => {
  const { topic, queue } = await createJobs(admin, "read");
  const limits = { bytesOutPerSecond: 1, requestsPerSecond: 2 };
  const [consumer, worker] = await Promise.all([connectAs("consumer"), connectAs("worker")]);
  const consumed: number[] = [];
  const attempts: number[] = [];
  let isHolding = true;
  await consumer.quire.topic<number>("read").consume("members", ({ value }) => consumed.push(value), { from: "earliest", sessionTimeoutMs: 1_500 });
  const work = async (_value: number, { attempt }: { attempt: number }): Promise<void> => {
    attempts.push(attempt);
    await until("the job may end", () => !isHolding);
  };
  await worker.quire.topic<number>("read").work(GROUP, work, { concurrency: 10, leaseMs: 1_500 });
  await Promise.all([setQuota("consumer", limits), setQuota("worker", limits)]);
  const members = async (): Promise<unknown> => (await admin.groups().describe("members")).members;
  await topic.send(0, { headers: { padding: "x".repeat(1_000) } });
  await until("both have the first record", () => consumed.length + attempts.length === 2);
  const before = await members();
  await topic.sendAll(numbers(9, 1));
  const endMs = performance.now() + 3_000;
  await until("two sessions and leases would have ended", () => performance.now() >= endMs);
  isHolding = false;
  await untilQueue(queue, ({ totals }) => totals.done === 1);
  assert.deepEqual([consumed, attempts, await members()], [[0], [1], before]);
  for (const { events } of [consumer, worker]) await until("the client is told", () => events.some(({ quota }) => quota === "bytes_out_per_second"));
  await Promise.all([setQuota("consumer", {}), setQuota("worker", {})]);
  await until("both have all records", () => consumed.length + attempts.length === 20);
  assert.deepEqual([consumed, new Set(attempts)], [numbers(10), new Set([1])]);
});

test("calls above the rate of requests are delayed and answered, and the client is told", async () => {
  const { quire, events } = await connectAs("asker");
  await setQuota("asker", { requestsPerSecond: 1 });
  await Promise.all(numbers(2).map(() => quire.topics()));
  assert.equal(events[0]?.quota, "requests_per_second");
});
