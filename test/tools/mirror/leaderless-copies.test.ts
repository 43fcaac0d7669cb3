import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { Findings } from "../../../src/tools/mirror/findings.ts";
import { Mirror } from "../../../src/tools/mirror/mirror.ts";
import { quireSource } from "../../../src/tools/mirror/quire-source.ts";
import { topicChoice } from "../../../src/tools/mirror/topic-choice.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { clusterWithTopic } from "../../testing/support.ts";

const PARTITIONS = 32;

test("idle partitions that get records while their copies have no leader do not hold up other topics", async (context) => {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  const wide = quire.topic<number>("wide");
  await wide.create({ partitions: PARTITIONS });
  const clock = new FakeClock();
  const choice = topicChoice({ topics: ["numbers", "wide"], exclude: [], groups: [], prefix: "copy." });
  const source = quireSource({ source: quire, target: quire, stateKinds });
  const mirror = new Mirror({
    source,
    target: quire,
    choice,
    followsSettings: true,
    clock,
    findings: new Findings(() => {}),
  });
  context.after(() => mirror.stop());
  await mirror.followTopics(true);
  await cluster.clock.advance(0);
  // The client repeats a request to a partition without a leader for 30 s.
  const unanswered = () => new Promise<void>(() => {});
  for (const { writer } of mirror.topics.get("wide")?.partitions ?? [])
    Object.assign(writer, { write: unanswered, findEnd: unanswered });
  await Promise.all(Array.from({ length: PARTITIONS }, (_, partition) => wide.send(1, { partition })));
  await cluster.clock.advance(0);
  await topic.send(1);
  await cluster.clock.advance(0);
  assert.equal((await quire.topic("copy.numbers").offsets("latest")).get(0), 1);
});

test("busy partitions without a leader hold up other topics only once, however many they are", async (context) => {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  const wide = quire.topic<number>("wide");
  await wide.create({ partitions: 2 * PARTITIONS });
  await Promise.all(Array.from({ length: 2 * PARTITIONS }, (_, partition) => wide.send(1, { partition })));
  const clock = new FakeClock();
  const choice = topicChoice({ topics: ["numbers", "wide"], exclude: [], groups: [], prefix: "copy." });
  const working = quireSource({ source: quire, target: quire, stateKinds });
  let isLeaderless = false;
  const read: typeof working.read = (at, offset, options) => {
    if (at.topic !== "wide") return working.read(at, offset, options);
    isLeaderless ||= options.bytesMax === undefined;
    if (!isLeaderless) return working.read(at, offset, options);
    return new Promise((_, reject) => clock.after(30_000, () => reject(new QuireError("LEADER_UNKNOWN", "no leader"))));
  };
  const mirror = new Mirror({
    source: { ...working, read },
    target: quire,
    choice,
    followsSettings: true,
    clock,
    findings: new Findings(() => {}),
  });
  context.after(() => mirror.stop());
  await mirror.followTopics(true);
  const ends = [];
  for (const ms of [30_000, 1_000, 1_000]) {
    await topic.send(1);
    await cluster.clock.advance(0);
    clock.advance(ms);
    await cluster.clock.advance(0);
    ends.push((await quire.topic("copy.numbers").offsets("latest")).get(0));
  }
  assert.deepEqual(ends, [1, 2, 3]);
});
