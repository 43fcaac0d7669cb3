import assert from "node:assert/strict";
import { test } from "node:test";
import { stateKinds } from "../../../../src/installed/state-kinds.ts";
import { topicChoice } from "../../../../src/tools/mirror/topic-choice.ts";
import { leftOutOfMirror } from "../../../../src/tools/state-kinds/left-out.ts";
import { mirrorOf, setUp } from "../../../tools/mirror/queue-mirror-scene.ts";

test("an AMQP queue is copied as an ordinary topic and group, and the mirror stops when a queue takes the copy over", async (context) => {
  const { quire, round, mirror } = await setUp(context, "jobs");
  await quire.amqp().declare("queue", { name: "jobs" });
  await quire.topic("jobs").send(1);
  assert.match(await round(), /^jobs: belongs to an AMQP queue[^\n]*$/);
  assert.equal(mirror.context.findings.titleOf("queue group amqp of jobs"), "AMQP queue 'jobs'");
  const copy = quire.topic("copy.jobs");
  const { amqpQueue, settings } = await copy.describe();
  assert.deepEqual([amqpQueue, settings.retentionMs], [undefined, 7 * 86_400_000]);
  await quire
    .amqp()
    .declare("queue", { name: "taken-over", attach: { topic: copy.name, group: "amqp", ownsTopic: true } });
  assert.match(await round(), /copy\.jobs in the target belongs to the AMQP queue "taken-over"/);
  await quire.topic("jobs").send(2);
  await round();
  assert.equal((await copy.queue("amqp").describe()).waiting, 1);
});

test("the notices of a mirror name a queue whose topic has another name", async (context) => {
  const { quire, round } = await setUp(context, "amqp._2F.new_20orders");
  await quire.amqp().declare("queue", { name: "new orders" });
  assert.match(await round(), /^AMQP queue 'new orders': belongs to an AMQP queue[^\n]*$/);
  await quire.topic("amqp._2F.new_20orders").send(1);
  await quire.amqp().get({ name: "new orders" }, { mode: "ack" });
  const choice = topicChoice({ topics: ["amqp.*"], exclude: [], groups: ["*"], prefix: "copy." });
  const leftOut = await leftOutOfMirror({ source: quire, target: quire, stateKinds }, choice, { isFirst: true });
  assert.match(leftOut.join("\n"), /the totals of 1 queue group \(AMQP queue 'new orders'\)/);
  const { mirror, lines } = mirrorOf(context, quire, "copy.*");
  await mirror.followTopics(true);
  assert.match(lines.join("\n"), /is left out, because it is a copy of AMQP queue 'new orders' in the target/);
});
