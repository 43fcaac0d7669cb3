import assert from "node:assert/strict";
import { test } from "node:test";
import { Findings } from "../../../src/cli/mirror/findings.js";
import { Mirror } from "../../../src/cli/mirror/mirror.js";
import { quireSource } from "../../../src/cli/mirror/quire-source.js";
import { topicChoice } from "../../../src/cli/mirror/topic-choice.js";
import { FakeClock } from "../../support/fake-clock.js";
import { clusterWithTopic } from "../../testing/support.js";

const PARTITIONS = 32;

test("idle partitions that get records while their copies have no leader do not hold up other topics", async (context) => {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  const wide = quire.topic<number>("wide");
  await wide.create({ partitions: PARTITIONS });
  const clock = new FakeClock();
  const choice = topicChoice({ topics: ["numbers", "wide"], exclude: [], groups: [], prefix: "copy." });
  const source = quireSource({ source: quire, target: quire });
  const mirror = new Mirror({ source, target: quire, choice, followsSettings: true, clock, findings: new Findings(() => {}) });
  context.after(() => mirror.stop());
  await mirror.followTopics(true);
  await cluster.clock.advance(0);
  // The client repeats a request to a partition without a leader for 30 s.
  const unanswered = () => new Promise<void>(() => {});
  for (const { writer } of mirror.topics.get("wide")?.partitions ?? []) Object.assign(writer, { write: unanswered, findEnd: unanswered });
  await Promise.all(Array.from({ length: PARTITIONS }, (_, partition) => wide.send(1, { partition })));
  await cluster.clock.advance(0);
  await topic.send(1);
  await cluster.clock.advance(0);
  assert.equal((await quire.topic("copy.numbers").offsets("latest")).get(0), 1);
});
