import assert from "node:assert/strict";
import { test } from "node:test";
import { grow } from "../../support/growth.ts";
import { keyOf, valuesIn } from "../../support/keyed-values.ts";
import { onTierStage } from "./tier-stage.ts";
import { attach, lostAfter, successor } from "./tier-successor.ts";

const key = keyOf(3, 4);

test("a tiered topic compacts across a fence, and is attached with its fences, lowered to the records in the store", async () => {
  const store = await lostAfter(async ({ quire, scenario, store, topic: { name }, uploaded }) => {
    const topic = quire.topic<string>(name);
    await topic.send("replaced", { key }).then(uploaded);
    await grow(topic, 2);
    await topic.send("1", { key });
    await topic.update({ settings: { cleanup: "compact" } });
    await scenario.sleep(3_000);
    await topic.update({ settings: { cleanup: "delete" } });
    store.faultOf = (verb, object) => (verb === "put" && object.includes("/1/") ? "down" : undefined);
    await topic.send("2", { key });
    await grow(topic, 4);
    await topic.send("3", { key });
    await scenario.sleep(1_000);
  });
  await successor(store, async (stage) => {
    const topic = stage.quire.topic<string>(stage.topic.name);
    const { topics } = await attach(stage);
    assert.match(topics[0]?.partitions[1]?.warning ?? "", /ends before its fence at offset 2/);
    assert.deepEqual(
      (await topic.describe()).growths?.map(({ fences }) => fences),
      [[1], [1, 1]],
    );
    await topic.send("4", { key });
    assert.deepEqual(await valuesIn(topic), ["", "1", "", "3 4"]);
  });
});

test("a group and a reader get a child after the records before its fence that only the store has", () =>
  onTierStage(
    async ({ topic, quire, scenario, fill, offloaded }) => {
      await fill(3);
      await grow(topic, 2);
      await topic.send(-1, { partition: 1 });
      for (let count = 0; count < 10; count++)
        await topic.send(3, { partition: 0, headers: { padding: "x".repeat(128 * 1_024) } });
      await offloaded(3);
      const read: number[] = [];
      for await (const { value } of topic.read({ to: "latest" })) read.push(value);
      assert.deepEqual([read.slice(0, 3), read.length], [[0, 1, 2], 14]);

      const commits = new Map<number, () => Promise<unknown>>();
      await topic.consume("g", ({ value }, context) => void commits.set(value, () => context.commit()), {
        commit: "manual",
      });
      await scenario.until(() => commits.has(2));
      await commits.get(1)?.();
      await scenario.sleep(1_000);
      const { waitsFor } = (await quire.groups().describe("g")).partitions[1] ?? assert.fail();
      assert.deepEqual([commits.has(-1), waitsFor], [false, { partition: 0, offset: 3, remaining: 1 }]);
      await commits.get(2)?.();
      await scenario.until(() => commits.has(-1), 1_000);
    },
    { partitions: 1 },
  ));
