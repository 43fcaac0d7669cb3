import assert from "node:assert/strict";
import { test } from "node:test";
import { start } from "../../../tools/cluster-file/apply-scene.ts";

test("an AMQP queue takes no data from a topic or group that stays", async (t) => {
  const { apply } = await start(t);
  const group = "queueGroups: [{ name: g, topic: a, deadLetterTopic: failed }]";
  const attached = "{ name: q, attach: { topic: a, group: g } }";
  const queues = (...entries: string[]): string => `\namqpQueues: [${entries.join()}]`;
  await apply(queues("{ name: failed }", "{ name: own }"));
  await apply(`topics: [{ name: a }]\n${group}`);
  await assert.rejects(
    apply(queues(attached.replace("q,", "q, arguments: { x-max-length: 1 },"))),
    /jobs of queue group g.*--allow-loss/,
  );
  await assert.rejects(
    apply(`policies: [{ name: p, pattern: q, definition: { message-ttl: 1 } }]${queues(attached)}`),
    /jobs of queue group g/,
  );
  await apply(queues(attached));
  for (const [file, message] of [
    [group + queues("{ name: failed }"), /AMQP queue q .*data of queue group g/],
    [queues(attached), /AMQP queue failed .*data of queue group g/],
    [
      `topics: [{ name: a }, { name: own }]${queues(attached, "{ name: failed }")}`,
      /AMQP queue own .*data of topic own/,
    ],
  ] as const)
    await assert.rejects(apply(file, { prunes: true }), message);
});

test("a default queue type makes no difference in the next run, and the durable queues of clients are neither exported nor pruned", async (t) => {
  const { quire, apply, exported } = await start(t);
  const file =
    "virtualHosts: [{ name: /, defaultQueueType: quorum }]\namqpQueues: [{ name: q, arguments: { x-max-length: 5 } }]\nbindings: []";
  await apply(file);
  await quire.amqp().importDefinitions({ queues: [{ vhost: "/", name: "brief", auto_delete: true }] });
  await quire.amqp().declare("binding", { source: "amq.fanout", destination: "brief" });
  assert.deepEqual(await apply(file, { prunes: true }), []);
  assert.match(await exported(), /defaultQueueType: quorum.*x-queue-type: quorum/s);
  assert.doesNotMatch(await exported(), /brief/);
});

test("a virtual host gets more queues than its limit, and the next run changes nothing", async (t) => {
  const { quire, apply } = await start(t);
  const file = "virtualHosts: [{ name: v, maxQueues: 1 }]\namqpQueues: [{ vhost: v, name: a }, { vhost: v, name: b }]";
  await apply(file);
  const [{ queues, maxQueues } = assert.fail()] = await quire.amqp().list("vhost", { vhost: "v" });
  assert.deepEqual([queues, maxQueues, await apply(file)], [2, 1, []]);
});
