import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../src/base/ids.ts";
import { ReplicationDelays } from "../../../src/core/replica/replication-delays.ts";
import { BrokerMetrics } from "../../../src/server/observe/broker-metrics.ts";
import { FakeClock } from "../../support/fake-clock.ts";

test("the replication delay of a removed broker is no longer exported, until its node id joins again", async () => {
  const clock = new FakeClock();
  const metrics = new BrokerMetrics({ clock });
  const delays = new ReplicationDelays({ clock, metrics });
  const brokers = async (): Promise<unknown> =>
    (await metrics.collect()).find(({ name }) => name === "quire_replication_delay_seconds")?.labelValues;
  for (const id of [2, 3]) delays.follower(nodeId(id));
  delays.forget(nodeId(2));
  assert.deepEqual(await brokers(), ["3"]);
  delays.follower(nodeId(2));
  assert.deepEqual(await brokers(), ["3", "2"]);
});
