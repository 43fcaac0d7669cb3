import assert from "node:assert/strict";
import { test } from "node:test";
import { MQTT_PARTITIONS, staggeredShare } from "../../../src/base/topics/coordinator-topic.ts";

test("no two replicas of the MQTT coordinators on three brokers have nearly the same segment size", () => {
  const ids = Array.from({ length: MQTT_PARTITIONS }, (_, partition) => 1_000 + partition);
  const shares = [1, 2, 3].flatMap((nodeId) => ids.map((id) => staggeredShare(id, nodeId))).sort((a, b) => a - b);
  const evenGap = 0.5 / shares.length;
  for (const [at, share] of shares.entries()) {
    assert.ok(share > 0.5 && share <= 1, `${share}`);
    assert.ok(share - (shares[at - 1] ?? 0) > evenGap / 2, `${share} is too close to ${shares[at - 1]}`);
  }
});
