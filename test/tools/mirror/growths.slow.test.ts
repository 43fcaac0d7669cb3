import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { Findings } from "../../../src/tools/mirror/findings.ts";
import { Mirror } from "../../../src/tools/mirror/mirror.ts";
import { quireSource } from "../../../src/tools/mirror/quire-source.ts";
import { topicChoice } from "../../../src/tools/mirror/topic-choice.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { grow } from "../../support/growth.ts";
import { valuesIn } from "../../support/keyed-values.ts";
import { FENCES, KEY, type Side, side } from "../backup/grown-scene.ts";

/** @param lostAt the partition whose records the source never delivers, from the offset `lostFrom` on */
function mirrorOf(context: TestContext, from: Side, to: Side, lostAt?: number, lostFrom = 0) {
  const [lines, clock] = [[] as string[], new FakeClock()];
  const source = quireSource({ source: from.quire, target: to.quire, stateKinds });
  const mirror = new Mirror({
    source: {
      ...source,
      read: (at, offset, options) =>
        at.partition === lostAt && offset >= lostFrom && options.bytesMax !== 0
          ? new Promise(() => {})
          : source.read(at, offset, options),
    },
    target: to.quire,
    choice: topicChoice({ topics: ["orders"], exclude: [], groups: ["*"], prefix: "" }),
    followsSettings: true,
    clock,
    findings: new Findings((line) => lines.push(line)),
  });
  context.after(() => mirror.stop());
  const settle = async (): Promise<void> => {
    for (const { cluster } of [from, to, from, to]) await cluster.clock.advance(0);
  };
  return {
    mirror,
    async rounds(count = 3): Promise<void> {
      for (let round = 0; round < count; round++) await mirror.followTopics().then(settle);
      await mirror.followGroups();
    },
    /** Like `quire mirror --once`. Returns all messages. */
    async once(): Promise<string> {
      await mirror.followTopics(true);
      await mirror.followQueues();
      let isDone = false;
      const done = mirror.untilCaughtUp(new AbortController().signal).finally(() => (isDone = true));
      while (!isDone) await settle().then(() => clock.advance(50));
      await done;
      await mirror.followGroups();
      mirror.stop();
      return lines.join("\n");
    },
  };
}

async function setUp(context: TestContext) {
  const [source, target] = [await side(context, 1), await side(context, 2)];
  await source.create();
  return { source, target };
}

test("a running mirror follows two growths, and both kinds of groups continue in order", async (context) => {
  const { source, target } = await setUp(context);
  const { mirror, rounds } = mirrorOf(context, source, target);
  await source.topic.queue("run").create({ order: "key" });
  let seen: string[] | undefined;
  await source.growTwice(async () => {
    seen ??= [await source.consumed(), await source.worked()];
    await rounds();
  });
  await rounds();
  assert.deepEqual([await target.fences(), mirror.isPreparing], [FENCES, false]);
  assert.deepEqual(seen, ["1 2", "1 2"]);
  assert.deepEqual([await target.consumed(), await target.worked()], ["3 4 5 6", "3 4 5 6"]);
});

test("one run copies the growths that happened while the mirror was stopped, and so does the way back", async (context) => {
  const { source, target } = await setUp(context);
  assert.equal(await mirrorOf(context, source, target).once(), "");
  await source.growTwice();
  assert.equal(await mirrorOf(context, source, target).once(), "");
  await target.send("7");
  await source.topic.delete();
  assert.equal(await mirrorOf(context, target, source).once(), "");
  assert.deepEqual([await source.fences(), await source.consumed()], [FENCES, "1 2 3 4 5 6 7"]);
});

for (const [lostAt, partitions, expected] of [
  [0, 1, "new"],
  [1, 2, "1 2 new"],
  [3, 4, "1 2 3 4 new"],
] as const) {
  test(`if the source is lost before partition ${lostAt} is copied, the target's group neither hangs nor reorders`, async (context) => {
    const { source, target } = await setUp(context);
    await source.growTwice();
    const { mirror, rounds } = mirrorOf(context, source, target, lostAt);
    await rounds();
    assert.deepEqual([mirror.isPreparing, mirror.context.findings.problems], [partitions < 4, []]);
    mirror.stop();
    await target.send("new");
    assert.deepEqual([(await target.topic.describe()).partitions, await target.consumed()], [partitions, expected]);
  });
}

test("a copy keeps job ids and replacements across its fence, also for a new group", async (context) => {
  const { source, target } = await setUp(context);
  await source.replaceAcrossFence();
  assert.equal(await mirrorOf(context, source, target).once(), "");
  assert.deepEqual(await target.workedAfterRepeat(), ["original", "replacement"]);
  assert.deepEqual((await target.worked()).split(" ").sort(), ["original", "replacement"]);
});

for (const [where, lostAt, lostFrom] of [
  ["its own partition", 0, 4],
  ["a child", 1, 0],
  ["a child that the mirror has not found yet", 1, 0],
] as const) {
  for (const isFirst of [true, false]) {
    test(`${isFirst ? "the first" : "a later"} job stays in the copy while its replacement in ${where} is missing`, async (context) => {
      const { source, target } = await setUp(context);
      const { mirror, rounds } = mirrorOf(context, source, target, lostAt, lostFrom);
      await source.topic.queue("run").create();
      for (const jobId of ["a", "b"]) {
        await source.topic.send(jobId, { key: KEY, jobId, delayMs: 5_000 });
        await source.send("done");
      }
      await rounds();
      if (lostAt > 0) await grow(source.topic, 2);
      await source.topic.send("new", { key: KEY, jobId: isFirst ? "a" : "b", replace: true, delayMs: 5_000 });
      assert.equal(await source.worked(), "done done");
      await rounds(where.endsWith("yet") ? 0 : 3);
      assert.deepEqual(mirror.context.findings.problems, []);
      mirror.stop();
      assert.deepEqual((await target.worked(10_000)).split(" ").sort(), ["a", "b"]);
    });
  }
}

test("the copy of a compacted topic compacts across its fences", async (context) => {
  const { source, target } = await setUp(context);
  await source.growTwice();
  await source.topic.sendTombstone(KEY);
  await mirrorOf(context, source, target).once();
  await target.topic.update({ settings: { cleanup: "compact" } });
  for (let round = 0; round < 5; round++) await target.cluster.clock.advance(4_000);
  assert.deepEqual(await valuesIn(target.topic), ["", "", "", "-"]);
});

test("a mirror writes nothing to an empty topic that has the children without their fences", async (context) => {
  const { source, target } = await setUp(context);
  await source.growTwice();
  await target.topic.create({ partitions: 4 });
  assert.match(
    await mirrorOf(context, source, target).once(),
    /delete it in the target, or create it with 1 partition/,
  );
  assert.deepEqual(await valuesIn(target.topic), ["", "", "", ""]);
});
