import assert from "node:assert/strict";
import { test } from "node:test";
import { keyOf, valuesIn } from "../../support/keyed-values.js";
import { grow } from "../../support/growth.js";
import { attach, lostAfter, successor } from "./tier-successor.js";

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
