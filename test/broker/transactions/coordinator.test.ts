import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterWithTopic } from "../../testing/support.js";

test("transactions keep a producer name from expiring, so that its next instance fences the earlier one", async (context) => {
  const { cluster, topic } = await clusterWithTopic(context, { brokers: 1, settings: { "producers.expireMs": "5s" } });
  const earlier = await cluster.connect({ producer: "billing" });
  for (let second = 0; second < 15; second++) {
    await earlier.transaction((tx) => tx.send(topic, second));
    await cluster.clock.advance("1 second");
  }
  const later = await cluster.connect({ producer: "billing" });
  await later.transaction((tx) => tx.send(topic, 100));

  await assert.rejects(
    earlier.transaction((tx) => tx.send(topic, 101)),
    { reason: "PRODUCER_FENCED" },
  );
});
