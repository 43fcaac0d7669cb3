/** `auth.strictRules: false`. The routes and the results of flows are in paths.slow.test.ts. */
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

for (const strictRules of [true, false]) {
  test(`with auth.strictRules: ${strictRules}, a call without a new rule ${strictRules ? "is refused" : "works"}, and a denial refuses it`, async () => {
    await using stage = await startStage(["alter vhost /", "all topic *", "all group *"], 1, {
      "auth.strictRules": strictRules,
    });
    const { admin, shop } = stage;
    await admin.queue("q");
    for (const [name, { permission, run }] of Object.entries(calls)) {
      await shop.addRules(`deny ${permission}`);
      await assert.rejects(run(shop), { reason: "PERMISSION_DENIED", message: /"quire rule"$/ }, name);
      await shop.removeRules(`deny ${permission}`);
      if (strictRules)
        await assert.rejects(run(shop), { reason: "PERMISSION_DENIED", message: /auth\.strictRules: false/ }, name);
      else await run(shop);
    }
    await assert.rejects(shop.quire.security.createUser("other"), { reason: "PERMISSION_DENIED" });
  });

  test(`with auth.strictRules: ${strictRules}, a mirror that may not set a Kafka group ${strictRules ? "fails" : "warns"}`, async () => {
    await using stage = await startStage(["all topic *"], 1, { "auth.strictRules": strictRules });
    const source = await stage.otherCluster();
    await source.topic("from").create({ partitions: 1 });
    await (await source.backupCalls()).setKafkaOffsets("billing", [{ topic: "from", partition: 0, offset: 0 }]);
    const lines: string[] = [];
    const mirror = await startMirror(stage, { source, target: stage.shop.quire }, (line) => lines.push(line));
    await mirror.followGroups();
    assert.match(lines.join(), /Kafka group billing: .*may not/);
    assert.equal(mirror.context.findings.problems.length, strictRules ? 1 : 0);
  });
}
