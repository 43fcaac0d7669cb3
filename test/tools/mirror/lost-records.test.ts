/**
 * A source that loses records is played by two topics with the same beginning. The mirror reads the second one in place
 * of the first.
 */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { ReadRange } from "../../../src/client/copy/copier.ts";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { Findings } from "../../../src/tools/mirror/findings.ts";
import { Mirror } from "../../../src/tools/mirror/mirror.ts";
import type { MirrorSource } from "../../../src/tools/mirror/mirror-source.ts";
import { quireSource } from "../../../src/tools/mirror/quire-source.ts";
import { topicChoice } from "../../../src/tools/mirror/topic-choice.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { clusterWithTopic } from "../../testing/support.ts";

const LOST =
  /^numbers: offset 1 of partition 0 has another record in the source than in the copy: the source has lost records/;

/** Returns a running mirror that has copied the values 1 and 2. */
async function setUp(context: TestContext, alter = (range: ReadRange): ReadRange => range) {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  const real = quireSource({ source: quire, target: quire, stateKinds });
  let name = topic.name;
  let reads = 0;
  const source: MirrorSource = {
    ...real,
    read({ partition }, offset, options) {
      assert.ok(++reads < 100, "the mirror reads without a pause");
      const read = (waitMs = 0) => real.read({ topic: name, partition }, offset, { ...options, waitMs }).then(alter);
      const { waitMs = 0 } = options;
      // The broker measures a wait in real time.
      return waitMs === 0
        ? read()
        : Promise.race([read(waitMs), new Promise<void>((resolve) => clock.after(waitMs, resolve)).then(() => read())]);
    },
  };
  const lines: string[] = [];
  const clock = new FakeClock();
  const start = async (): Promise<Mirror> => {
    const choice = topicChoice({ topics: [topic.name], exclude: [], groups: [], prefix: "copy." });
    const mirror = new Mirror({
      source,
      target: quire,
      choice,
      followsSettings: true,
      clock,
      findings: new Findings((line) => lines.push(line)),
    });
    context.after(() => mirror.stop());
    await mirror.followTopics(true);
    await cluster.clock.advance(0);
    return mirror;
  };
  const replaceWith = async (values: readonly number[]): Promise<void> => {
    await quire.topic("after").create({ partitions: 1 });
    for (const value of values) await quire.topic("after").send(value, { timestampMs: value });
    name = "after";
  };
  const copyEnd = async () => (await quire.topic("copy.numbers").offsets("latest")).get(0);
  await Promise.all([1, 2].map((value) => topic.send(value, { timestampMs: value })));
  return { cluster, quire, topic, clock, lines, start, replaceWith, copyEnd, mirror: await start() };
}

for (const [how, values] of Object.entries({ "to the end of": [1, 7], beyond: [1, 7, 8] })) {
  test(`a mirror does not continue from a source that has lost records and grown ${how} the copy`, async (context) => {
    const { mirror, lines, start, replaceWith, copyEnd } = await setUp(context);
    mirror.stop();
    await replaceWith(values);
    await start();
    assert.match(lines.join("\n"), LOST);
    assert.equal(await copyEnd(), 2);
  });
}

test("a running mirror notices the loss although no request fails", async (context) => {
  const { cluster, topic, clock, lines, replaceWith, copyEnd } = await setUp(context);
  await replaceWith([1, 7, 8]);
  await clock.advance(1_000);
  await topic.send(8);
  await cluster.clock.advance(0);
  assert.match(lines.join("\n"), LOST);
  assert.equal(await copyEnd(), 2);
});

test("a copy that ends with unused offsets is compared before them", async (context) => {
  const { quire, topic, mirror, lines, start, replaceWith } = await setUp(context);
  mirror.stop();
  const writer = await quire
    .copier()
    .writer({ topic: "copy.numbers", partition: 0 }, [(await topic.describe()).topicId]);
  await writer.write({ batches: [], nextOffset: 4 });
  await replaceWith([1, 7, 8, 9, 10]);
  await start();
  assert.match(lines.join("\n"), LOST);
});

test("a loss is found if the last record of the copy has an unused offset in the source", async (context) => {
  const { quire, mirror, lines, start, replaceWith } = await setUp(context);
  mirror.stop();
  await replaceWith([1]);
  await (await quire.copier().writer({ topic: "after", partition: 0 }, [])).write({ batches: [], nextOffset: 3 });
  await start();
  assert.match(lines.join("\n"), LOST);
});

test("a loss is found if the source has a record where the copy ends with unused offsets", async (context) => {
  const { quire, topic, mirror, lines, start, replaceWith } = await setUp(context);
  mirror.stop();
  const writer = await quire
    .copier()
    .writer({ topic: "copy.numbers", partition: 0 }, [(await topic.describe()).topicId]);
  await writer.write({ batches: [], nextOffset: 3 });
  await replaceWith([1, 2, 8, 9]);
  await start();
  assert.match(lines.join("\n"), /offset 2 of partition 0 has another record/);
});

test("a record that one Kafka replica had compacted away and the next leader still has is no loss", async (context) => {
  const { quire, topic, mirror, lines, start, replaceWith, copyEnd } = await setUp(context, (range) => ({
    ...range,
    compactedOffset: undefined,
  }));
  mirror.stop();
  const writer = await quire
    .copier()
    .writer({ topic: "copy.numbers", partition: 0 }, [(await topic.describe()).topicId]);
  await writer.write({ batches: [], nextOffset: 3 });
  await replaceWith([1, 2, 3, 4]);
  await start();
  assert.deepEqual([lines, await copyEnd()], [[], 4]);
});

for (const first of [1, 7]) {
  test(`if compaction has removed the last copied record, an earlier one shows ${first === 1 ? "no" : "a"} loss`, async (context) => {
    const { cluster, quire, mirror, lines, start, replaceWith, copyEnd } = await setUp(context);
    mirror.stop();
    await replaceWith([first]);
    await quire.topic("after").update({ settings: { cleanup: "compact" } });
    for (const value of [8, 9]) await quire.topic("after").send(value, { key: "k" });
    await cluster.clock.advance("10 minutes");
    await start();
    assert.deepEqual(
      [/offset 0 of partition 0 has another record/.test(lines.join()), await copyEnd()],
      first === 1 ? [false, 3] : [true, 2],
    );
  });
}

test("an idle mirror notices a source that has grown to exactly the end of the copy", async (context) => {
  const { cluster, clock, lines, replaceWith } = await setUp(context);
  await replaceWith([1, 7]);
  clock.advance(300_000);
  await cluster.clock.advance(0);
  assert.match(lines.join("\n"), LOST);
});

for (const [what, trimmed] of Object.entries({ "the same records": 0, "trimmed records": 2 })) {
  test(`${what} are no loss`, async (context) => {
    const { quire, mirror, lines, start, replaceWith, copyEnd } = await setUp(context);
    mirror.stop();
    await replaceWith([1, 2, 3]);
    await quire.topic("after").trim(0, trimmed);
    await start();
    assert.deepEqual([lines, await copyEnd()], [[], 3]);
  });
}

test("a mirror waits for further records if the source has lost only some that were not copied", async (context) => {
  const { cluster, quire, topic, lines, replaceWith, copyEnd } = await setUp(context);
  await replaceWith([1, 2]);
  await topic.send(3);
  await cluster.clock.advance(0);
  await quire.topic("after").send(4);
  await cluster.clock.advance(0);
  assert.deepEqual([lines, await copyEnd()], [[], 3]);
});

test("a mirror tells of records that the source has deleted from a partition that was empty at first", async (context) => {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  const real = quireSource({ source: quire, target: quire, stateKinds });
  const source: MirrorSource = {
    ...real,
    async read(at, offset, options) {
      if (options.bytesMax === undefined) await topic.trim(0, 1);
      return await real.read(at, offset, options);
    },
  };
  const lines: string[] = [];
  const choice = topicChoice({ topics: [topic.name], exclude: [], groups: [], prefix: "copy." });
  const mirror = new Mirror({
    source,
    target: quire,
    choice,
    followsSettings: true,
    clock: new FakeClock(),
    findings: new Findings((line) => lines.push(line)),
  });
  context.after(() => mirror.stop());
  await mirror.followTopics(true);
  await topic.sendAll([1, 2]);
  await cluster.clock.advance(0);
  assert.match(lines.join("\n"), /^numbers\/0: the source deleted offsets 0 to 0 before they were copied/);
});
