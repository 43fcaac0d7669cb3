/** General calls on the topics and groups that implement the objects of a protocol. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { test } from "node:test";
import { INTERNAL_TOPICS } from "../../../../src/base/topics/coordinator-topic.ts";
import type { Quire } from "../../../../src/client/index.ts";
import { brokerConfigs } from "../../../../src/testing/broker-configs.ts";
import { MemoryCluster } from "../../../../src/testing/memory-cluster.ts";

/** The queue `own` and the stream `log` have their own topics, and the queue `pay` has adopted `payroll`. */
async function given(context: TestContext) {
  const cluster = new MemoryCluster({ seed: 1, dateMs: 1_000_000_000, configs: brokerConfigs(1, {}) });
  await cluster.start();
  context.after(() => cluster.stop());
  const quire = await cluster.connect();
  await quire.topic("payroll").create();
  const queues = { own: {}, log: { "x-queue-type": "stream" }, pay: { "x-quire-topic": "payroll" } };
  for (const [name, table] of Object.entries(queues)) await quire.amqp().declare("queue", { name, arguments: table });
  const [{ group } = assert.fail()] = await quire.queues({ topic: "payroll" });
  return { quire, group };
}

const queueNames = async (quire: Quire): Promise<string[]> =>
  (await quire.amqp().list("queue")).map(({ name }) => name).sort();

test("a call that would break an AMQP queue is refused with the right call, and harmless ones work", async (context) => {
  const { quire, group } = await given(context);
  const [own, payroll] = [quire.topic("own"), quire.topic("payroll")];
  const refused: [() => Promise<unknown>, RegExp][] = [
    [() => payroll.queue(group).delete(), /quire amqp queue delete pay$/],
    [() => payroll.delete(), /quire amqp queue delete pay$/],
    [() => own.queue("amqp").delete(), /quire amqp queue delete own$/],
    [() => own.update({ partitions: 2 }), /2 partitions.*x-quire-topic/],
    [() => quire.topic("log").update({ settings: { cleanup: "compact" } }), /cleanup compact.*x-quire-topic/],
    [() => own.update({ settings: { flush: "interval" } }), /flush interval/],
    [() => own.queue("amqp").update({ filter: { key: "a" } }), /a filter.*bindings/],
    [() => own.queue("amqp").update({ abandonAfterMs: 60_000 }), /abandonAfterMs.*quire amqp policy set/],
  ];
  for (const [call, message] of refused) await assert.rejects(call(), { reason: "PRECONDITION_FAILED", message });
  for (const name of INTERNAL_TOPICS)
    await assert.rejects(async () => quire.topic(name).delete(), { reason: "INVALID_NAME" });

  await own.update({ partitions: 1, settings: { retentionMs: 3_600_000, cleanup: "delete" } });
  await own.queue("amqp").update({ filter: null, abandonAfterMs: 0 });
  await payroll.update({ partitions: 2 });
  assert.deepEqual(await queueNames(quire), ["log", "own", "pay"]);
});

test("the deletion of a queue spares another one that has adopted its topic", async (context) => {
  const { quire } = await given(context);
  await quire.amqp().declare("queue", { name: "second", arguments: { "x-quire-topic": "own" } });
  await quire.amqp().delete("queue", { name: "own" });
  assert.deepEqual(await queueNames(quire), ["log", "pay", "second"]);
});
