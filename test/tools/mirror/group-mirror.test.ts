import assert from "node:assert/strict";
import { test } from "node:test";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { Findings } from "../../../src/tools/mirror/findings.ts";
import { Mirror } from "../../../src/tools/mirror/mirror.ts";
import { quireSource } from "../../../src/tools/mirror/quire-source.ts";
import { topicChoice } from "../../../src/tools/mirror/topic-choice.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { clusterWithTopic } from "../../testing/support.ts";

test("an unchanged position is set again every 10 minutes, which keeps its group from expiring in the target or brings it back", async (context) => {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  await topic.send(1);
  const real = quireSource({ source: quire, target: quire, stateKinds });
  const groups = {
    ...real.groups,
    list: async () => ["readers"],
    inSource: async () => [{ topic: topic.name, partition: 0, committed: 1 }],
  };
  const clock = new FakeClock();
  const choice = topicChoice({ topics: [topic.name], exclude: [], groups: ["*"], prefix: "copy." });
  const mirror = new Mirror({
    source: { ...real, groups },
    target: quire,
    choice,
    followsSettings: true,
    clock,
    findings: new Findings(() => {}),
  });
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
  assert.deepEqual(
    [await roundAfter(0), await roundAfter(599_000), await roundAfter(1_000), await roundAfter(1_000)],
    [1, 1, 2, 2],
  );
  await quire.groups().delete("readers");
  await roundAfter(600_000);
  const copy = { topic: "copy.numbers", partition: 0 };
  assert.deepEqual(await quire.copier().groupPositions("readers", [copy]), [{ ...copy, offset: 1 }]);
});

test("the positions of a group that was deleted and created again move back with its first commits", async (context) => {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  await topic.update({ partitions: 2 });
  for (const partition of [0, 0, 1, 1]) await topic.send(1, { partition });
  let commits: number[] = [];
  const real = quireSource({ source: quire, target: quire, stateKinds });
  const groups = {
    ...real.groups,
    list: async () => (commits.length === 0 ? [] : ["readers"]),
    inSource: async () => commits.map((committed, partition) => ({ topic: topic.name, partition, committed })),
  };
  const choice = topicChoice({ topics: [topic.name], exclude: [], groups: ["*"], prefix: "copy." });
  const options = {
    target: quire,
    choice,
    followsSettings: true,
    clock: new FakeClock(),
    findings: new Findings(() => {}),
  };
  const mirror = new Mirror({ ...options, source: { ...real, groups } });
  context.after(() => mirror.stop());
  await mirror.followTopics(true);
  await cluster.clock.advance(0);
  const places = [0, 1].map((partition) => ({ topic: "copy.numbers", partition }));
  const rounds = [];
  for (commits of [[2, 2], [], [1], [1, 1]]) {
    await mirror.followGroups();
    const positions = await quire.copier().groupPositions("readers", places);
    rounds.push(`groups ${mirror.groupCount}, offsets ${positions.map(({ offset }) => offset).join(" ")}`);
  }
  assert.deepEqual(rounds, [
    "groups 1, offsets 2 2",
    "groups 0, offsets 2 2",
    "groups 1, offsets 1 2",
    "groups 1, offsets 1 1",
  ]);
});

test("a position in a topic that was created again during a round does not reach the copy of the former topic", async (context) => {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  const fillAndCommit = async (offset: number): Promise<void> => {
    await topic.sendAll([1, 2, 3]);
    await quire.groups().reset("readers", { topics: [topic.name], to: { offset } });
  };
  await fillAndCommit(1);
  const choice = topicChoice({ topics: [topic.name], exclude: [], groups: ["*"], prefix: "copy." });
  const options = {
    target: quire,
    choice,
    followsSettings: true,
    clock: new FakeClock(),
    findings: new Findings(() => {}),
  };
  const mirror = new Mirror({ ...options, source: quireSource({ source: quire, target: quire, stateKinds }) });
  context.after(() => mirror.stop());
  await mirror.followTopics(true);
  await cluster.clock.advance(0);
  await mirror.followGroups();
  await topic.delete();
  await topic.create({ partitions: 1 });
  await fillAndCommit(3);
  await mirror.followGroups();
  const copy = { topic: "copy.numbers", partition: 0 };
  assert.deepEqual(await quire.copier().groupPositions("readers", [copy]), [{ ...copy, offset: 1 }]);
});
