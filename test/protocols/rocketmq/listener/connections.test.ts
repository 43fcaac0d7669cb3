import assert from "node:assert/strict";
import { test } from "node:test";
import { codeOf } from "../support/raw-client.ts";
import { startRocketmqCluster } from "../support/rocketmq-cluster.ts";

test("a RocketMQ connection is listed and counts for its quota, until an administrator closes it", async () => {
  await using mq = await startRocketmqCluster({ brokers: 1 });
  const clientId = "host@1";
  await mq.quire.security.setQuota({ clientId, connections: 1 });
  const [first, second] = [mq.raw(1, { clientId }), mq.raw(1, { clientId })];
  const telemetry = first.telemetry();
  await first.ok("NotifyClientTermination", {});
  const { items: connections } = await mq.quire.connections().list({ protocol: "rocketmq" });
  assert.deepEqual(
    connections.map((each) => each.clientId),
    [clientId],
  );
  assert.equal(codeOf(await second.call("NotifyClientTermination", {})), "TOO_MANY_REQUESTS");

  await mq.quire.connections().close(connections[0]?.id ?? "");
  assert.match(String(await telemetry.ended), /an administrator has closed/);
  await mq.until("the quota has room", async () => codeOf(await second.call("NotifyClientTermination", {})) === "OK");
});
