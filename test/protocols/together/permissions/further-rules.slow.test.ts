/** Calls that need a rule for another object than the one that they name. Routes are in paths.slow.test.ts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startMirror } from "./copy-paths.ts";
import { type Stage, startStage } from "./stage.ts";

const calls: Record<string, { readonly permission: string; run(user: Stage["shop"]): Promise<unknown> }> = {
  policy: { permission: "read queue /:q", run: (user) => user.policy("^q$", { "dead-letter-exchange": "amq.fanout" }) },
  drain: { permission: "read queue /:q", run: ({ quire }) => quire.topic("q").queue("amqp").drain() },
  trim: { permission: "read queue /:q", run: ({ quire }) => quire.topic("q").trim(0, 0) },
  deletion: { permission: "delete queue /:q", run: ({ quire }) => quire.topic("q").delete() },
};

test("a call that takes the messages of an AMQP queue needs a rule for the queue", async () => {
  await using stage = await startStage(["alter vhost /", "all topic *", "all group *"]);
  const { admin, shop } = stage;
  await admin.queue("q");
  for (const [name, { permission, run }] of Object.entries(calls)) {
    await assert.rejects(run(shop), { reason: "PERMISSION_DENIED" }, name);
    await shop.addRules(`deny ${permission}`);
    await assert.rejects(run(shop), { reason: "PERMISSION_DENIED", message: /"quire rule"$/ }, name);
    await shop.removeRules(`deny ${permission}`);
  }
});

test("a mirror that may not set a Kafka group fails", async () => {
  await using stage = await startStage(["all topic *"]);
  const source = await stage.otherCluster();
  await source.topic("from").create({ partitions: 1 });
  await (await source.backupCalls()).setKafkaOffsets("billing", [{ topic: "from", partition: 0, offset: 0 }]);
  const lines: string[] = [];
  const mirror = await startMirror(stage, { source, target: stage.shop.quire }, (line) => lines.push(line));
  await mirror.followGroups();
  assert.match(lines.join(), /Kafka group billing: .*may not/);
  assert.equal(mirror.context.findings.problems.length, 1);
});
