import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConnectOptions, ThrottleEvent } from "../../src/client/index.ts";
import { GROUP, numbers, Scenario, SECOND_MS } from "../simulation/scenarios/scenario.ts";

async function connectAs(scenario: Scenario, clientId: string, options: Omit<ConnectOptions, "brokers"> = {}) {
  const events: ThrottleEvent[] = [];
  return { events, ...(await scenario.connect({ clientId, onThrottle: (event) => events.push(event), ...options })) };
}

/** Waits until all brokers have applied a change. */
const applied = (scenario: Scenario, change: Promise<unknown>): Promise<void> =>
  change.then(() => scenario.sleep(SECOND_MS));

test("a throttled producer waits longer than requestTimeoutMs without sending a record twice, and is told", () =>
  Scenario.run(async (scenario, { quire: { security } }) => {
    const { topic, events } = await connectAs(scenario, "writer", {
      idempotence: false,
      requestTimeoutMs: 1_000,
      stallMs: 100,
    });
    await topic.send(0);
    await applied(scenario, security.setQuota({ clientId: "writer", recordsInPerSecond: 100 }));
    const beganMs = scenario.nowMs;
    await topic.sendAll(numbers(250));
    assert.equal((await topic.send(251)).offset, 251);
    assert.ok(scenario.nowMs - beganMs >= 1_500);
    assert.deepEqual(
      { ...events[0], delayMs: 0 },
      { address: scenario.leader?.address, quota: "records_in_per_second", limit: 100, delayMs: 0 },
    );
  }));

test("a record that misses its deliveryTimeoutMs because of a quota fails with an error that names the quota", () =>
  Scenario.run(async (scenario, { quire: { security } }) => {
    await applied(scenario, security.setQuota({ clientId: "hasty", bytesInPerSecond: 1 }));
    const { topic } = await connectAs(scenario, "hasty", { deliveryTimeoutMs: 1_500 });
    await topic.send(0, { headers: { padding: "x".repeat(1_000) } });
    await assert.rejects(topic.send(1), ({ cause }: Error) =>
      /a quota limits bytes_in_per_second to 1 /.test(String(cause)),
    );
  }));

test("a consumer keeps its session and a worker its leases while their quotas are used up, and both continue when the quotas are removed", () =>
  Scenario.run(async (scenario, { quire, topic, queue }) => {
    const setQuotas = (limits: object) =>
      Promise.all(["consumer", "worker"].map((clientId) => quire.security.setQuota({ clientId, ...limits })));
    const [consumer, worker] = [await connectAs(scenario, "consumer"), await connectAs(scenario, "worker")];
    const consumed: number[] = [];
    const attempts: number[] = [];
    let isHolding = true;
    await consumer.topic.consume("members", ({ value }) => consumed.push(value), {
      from: "earliest",
      sessionTimeoutMs: 1_500,
    });
    const work = async (_value: number, { attempt }: { attempt: number }): Promise<void> => {
      attempts.push(attempt);
      await scenario.until(() => !isHolding);
    };
    await worker.topic.work(GROUP, work, { concurrency: 10, leaseMs: 1_500 });
    await applied(scenario, setQuotas({ bytesOutPerSecond: 1, requestsPerSecond: 2 }));
    const members = async (): Promise<unknown> => (await quire.groups().describe("members")).members;
    await topic.send(0, { headers: { padding: "x".repeat(1_000) } });
    await scenario.until(() => consumed.length + attempts.length === 2);
    const before = await members();
    await topic.sendAll(numbers(10).slice(1));
    // Two sessions and leases would have ended.
    await scenario.sleep(3 * SECOND_MS);
    isHolding = false;
    await scenario.until(async () => (await queue.describe()).totals.done === 1);
    assert.deepEqual([consumed, attempts, await members()], [[0], [1], before]);
    for (const { events } of [consumer, worker])
      await scenario.until(() => events.some(({ quota }) => quota === "bytes_out_per_second"));
    await setQuotas({});
    await scenario.until(() => consumed.length + attempts.length === 20);
    assert.deepEqual([consumed, new Set(attempts)], [numbers(10), new Set([1])]);
  }));
