import assert from "node:assert/strict";
import { test } from "node:test";
import { pendingChanges } from "../../../src/cli/status/pending-changes.js";
import type { TopicDescription } from "../../../src/client/index.js";
import { Scenario, type ScenarioClient, SECOND_MS } from "./scenario.js";

const pendingAfter = ({ quire, process }: ScenarioClient, changed: TopicDescription, firstNew = changed.partitions) =>
  pendingChanges(quire, changed, { quorums: true, firstNew }, process.clock);

test("a lower write quorum is not in effect while the former one lacks a broker, and says so until the broker returns", () =>
  Scenario.run(
    async (scenario, client) => {
      const { topic } = client;
      const quorumsInEffect = async (): Promise<unknown[]> =>
        (await topic.describe({ replicaStates: true })).partitionStates.map((state) => state.quorumsInEffect);
      assert.deepEqual(await quorumsInEffect(), [undefined, undefined]);
      scenario.brokers[2]?.process?.die();
      await scenario.sleep(10 * SECOND_MS);
      const changed = await topic.update({ writeQuorum: 2 });
      const pending = await pendingAfter(client, changed);
      assert.equal(pending.length, 1);
      assert.match(
        pending.join(),
        /^N=3 W=2 R=2 is not in effect yet: topic jobs still has N=3 W=3 R=2 in 2 of 2 partitions\. The change waits for broker 3, which is not connected\./,
      );
      const former = { replicas: 3, writeQuorum: 3, readQuorum: 2 };
      assert.deepEqual(await quorumsInEffect(), [former, former]);
      scenario.brokers[2]?.start();
      await scenario.until(async () => (await pendingAfter(client, changed)).length === 0);
      assert.deepEqual(await quorumsInEffect(), [undefined, undefined]);
    },
    { partitions: 2, writeQuorum: 3, readQuorum: 2 },
  ));

test("a change that all partitions can make is in effect when the command ends", () =>
  Scenario.run(async (_, client) => {
    const changed = await client.topic.update({ partitions: 4, writeQuorum: 3, readQuorum: 2 });
    assert.deepEqual(await pendingAfter(client, changed, 1), []);
  }));

test("new partitions that cannot elect a leader name the broker that they wait for", () =>
  Scenario.run(
    async (scenario, client) => {
      scenario.brokers[2]?.process?.die();
      await scenario.sleep(10 * SECOND_MS);
      const changed = await client.topic.update({ partitions: 3 });
      assert.deepEqual(
        await pendingChanges(client.quire, changed, { quorums: false, firstNew: 1 }, client.process.clock),
        ["2 partitions of topic jobs accept no records yet. They wait for broker 3, which is not connected."],
      );
    },
    { writeQuorum: 2, readQuorum: 3 },
  ));
