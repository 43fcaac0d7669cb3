import assert from "node:assert/strict";
import { test } from "node:test";
import { settingsAtLevel } from "../../../../src/core/cluster/controller/check-topic-settings.ts";

test("below its feature level, tiering is refused, and settings that leave it off do not reach the metadata", () => {
  for (const settings of [{ tiered: true }, { localRetentionMs: 1_000 }])
    assert.throws(() => settingsAtLevel(settings, 8), /needs feature level 9/);
  assert.deepEqual(settingsAtLevel({ tiered: false, localRetentionMs: 1_000, retentionMs: 0 }, 8), { retentionMs: 0 });
});
