import assert from "node:assert/strict";
import { test } from "node:test";
import { pendingChanges, pendingInList } from "../../../src/cli/status/pending-changes.ts";
import type { TopicDescription } from "../../../src/client/index.ts";
import { numbers, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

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

test("a list explains the first changes that are not in effect, and counts the others", () =>
  Scenario.run(async (scenario, { quire }) => {
    const topics = numbers(13).map((at) => quire.topic(`t${10 + at}`));
    await Promise.all(topics.map((topic) => topic.create({ replicas: 3, writeQuorum: 3, readQuorum: 2 })));
    const pending = async (): Promise<string[]> => pendingInList(quire, await quire.topics({ quorumsInEffect: true }));
    scenario.brokers[2]?.process?.die();
    await scenario.sleep(10 * SECOND_MS);
    await Promise.all(topics.map((topic, at) => topic.update(at === 0 ? { partitions: 2 } : { writeQuorum: 2 })));

    const sentences = await pending();

    assert.equal(sentences.length, 11);
    assert.match(sentences[0] ?? "", /topic t11 still has N=3 W=3 R=2 in 1 of 1 partition\. .* broker 3, which is not/);
    assert.match(sentences[10] ?? "", /^The quorums of 2 more topics are not in effect either/);
    scenario.brokers[2]?.start();
    await scenario.until(async () => (await pending()).length === 0);
  }));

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
