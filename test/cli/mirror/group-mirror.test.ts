import assert from "node:assert/strict";
import { test } from "node:test";
import { Findings } from "../../../src/cli/mirror/findings.js";
import { Mirror } from "../../../src/cli/mirror/mirror.js";
import { quireSource } from "../../../src/cli/mirror/quire-source.js";
import { topicChoice } from "../../../src/cli/mirror/topic-choice.js";
import { FakeClock } from "../../support/fake-clock.js";
import { clusterWithTopic } from "../../testing/support.js";

test("an unchanged position is set again every 10 minutes, which keeps its group from expiring in the target or brings it back", async (context) => {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  await topic.send(1);
  const real = quireSource({ source: quire, target: quire });
  const groups = { ...real.groups, list: async () => ["readers"], inSource: async () => [{ topic: topic.name, partition: 0, committed: 1 }] };
  const clock = new FakeClock();
  const choice = topicChoice({ topics: [topic.name], exclude: [], groups: ["*"], prefix: "copy." });
  const mirror = new Mirror({ source: { ...real, groups }, target: quire, choice, followsSettings: true, clock, findings: new Findings(() => {}) });
  context.after(() => mirror.stop());
  await mirror.followTopics(true);
  await cluster.clock.advance(0);
  const set = context.mock.method(groups, "setInTarget");
  /** Returns the number of positions that all rounds have set. */
  const roundAfter = async (ms: number): Promise<number> => {
    clock.advance(ms);
    await mirror.followGroups();
    return set.mock.calls.flatMap((call) => call.arguments[1]).length;
  };
  assert.deepEqual([await roundAfter(0), await roundAfter(599_000), await roundAfter(1_000), await roundAfter(1_000)], [1, 1, 2, 2]);
  await quire.groups().delete("readers");
  await roundAfter(600_000);
  const copy = { topic: "copy.numbers", partition: 0 };
  assert.deepEqual(await quire.copier().groupPositions("readers", [copy]), [{ ...copy, offset: 1 }]);
});
