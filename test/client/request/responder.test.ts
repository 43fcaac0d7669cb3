import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import type { Job } from "../../../src/client/queue/job.ts";
import { type ResponderParts, respond } from "../../../src/client/request/responder.ts";
import { ManualClock } from "../../core/cluster/manual-clock.ts";
import { until } from "../../support/until.ts";
import { clusterWithTopic } from "../../testing/support.ts";
import { gate } from "../harness.ts";

test("a reply that the cluster refuses is logged, and fails its job", async () => {
  const refusal = new QuireError("PERMISSION_DENIED", "user pricing may not write");
  const warnings: object[] = [];
  const parts = {
    replies: { name: "quotes.replies", send: () => Promise.reject(refusal) },
    clock: new ManualClock(),
    logger: { warn: (fields: object) => warnings.push(fields) },
    handler: () => 1,
  } as unknown as ResponderParts<number, number>;
  const job = {
    headers: [{ key: "quire-request-id", value: Buffer.from("1") }],
    signal: new AbortController().signal,
  } as unknown as Job<number>;

  await assert.rejects(respond(parts, job), refusal);

  assert.deepEqual(warnings, [{ topic: "quotes.replies", why: refusal.message }]);
});

test("a handler that never uses its signal runs once, although the broker was away for longer than its lease", async (context) => {
  const { cluster, topic } = await clusterWithTopic(context, { brokers: 1 });
  const runs: number[] = [];
  const outage = gate();
  const double = async (value: number): Promise<number> => {
    runs.push(value);
    await outage.opened;
    return 2 * value;
  };
  await topic.respond("doubler", double, { leaseMs: 1_000 });
  const reply = topic.request(1);
  await topic.send(2);
  await until(() => runs.length === 2);

  cluster.kill(1);
  await cluster.clock.advance("3 seconds");
  outage.open();
  cluster.restart(1);
  await cluster.clock.advance("10 seconds");

  assert.deepEqual([await reply, runs.sort(), (await topic.queue("doubler").describe()).totals.done], [2, [1, 2], 2]);
});

for (const caller of ["work", "consume", "respond"] as const) {
  test(`a closing client answers the request of its own running handler of ${caller}`, async (context) => {
    const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
    const prices = quire.topic<number>("prices");
    await prices.create({ partitions: 1 });
    await prices.respond("pricing", () => 4);
    const closing = gate();
    const steps: unknown[] = [];
    await topic[caller]("billing", async () => {
      steps.push("begun");
      await closing.opened;
      steps.push(await prices.request(1));
    });
    await topic.send(1);
    await until(() => steps.length === 1);

    void quire.close();
    await cluster.clock.advance("1 second");
    closing.open();
    await cluster.clock.advance("2 seconds");

    assert.deepEqual([steps, quire.state], [["begun", 4], "closed"]);
  });
}

test("responders that wait for each other's handlers close within one time limit", async (context) => {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  const responders = await Promise.all(["one", "two"].map((group) => topic.respond(group, () => gate().opened)));
  await topic.send(1);
  await until(() => responders.every(({ running }) => running === 1));

  void quire.close({ timeoutMs: 2_000 });
  await cluster.clock.advance("3 seconds");

  assert.equal(quire.state, "closed");
});
