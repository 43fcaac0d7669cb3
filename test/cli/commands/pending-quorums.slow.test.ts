import assert from "node:assert/strict";
import { test } from "node:test";
import { InProcessCluster } from "../../support/in-process-cluster.ts";
import { ReusedQuire } from "../../support/reused-quire.ts";
import { until } from "../../support/until.ts";

test("the list and the export print the requested quorums, and name those in effect on standard error", async (t) => {
  await using cluster = await InProcessCluster.start();
  const commands = new ReusedQuire();
  t.after(() => commands.close());
  const run = (line: string) => commands.run([...line.split(" "), "--brokers", cluster.addresses[0] ?? ""], {});
  const quire = await cluster.connect();
  const orders = quire.topic("orders");
  await orders.create({ replicas: 3, writeQuorum: 3, readQuorum: 2 });
  await orders.send("every replica is open");
  await cluster.broker(3).stop();
  await orders.update({ writeQuorum: 2 });
  const notice = /N=3 W=2 R=2 is not in effect yet: topic orders still has N=3 W=3 R=2 .* waits for broker 3/;
  await until(async () => notice.test((await run("topic list")).stderr), "the list names the change");

  const lines = ["topic list", "export"];
  const outputs: string[] = [];
  for (const line of lines) {
    const { code, stdout, stderr } = await run(line);
    assert.equal(code, 0);
    assert.match(stderr, notice);
    outputs.push(stdout);
  }
  const [listed] = JSON.parse((await run("topic list --json")).stdout);
  assert.deepEqual([listed.writeQuorum, listed.partitionStates[0].quorumsInEffect.writeQuorum], [2, 3]);

  await cluster.broker(3).start();
  await until(async () => (await run("topic list")).stderr === "", "the change is in effect");
  for (const [at, line] of lines.entries()) assert.equal((await run(line)).stdout, outputs[at]);
});
