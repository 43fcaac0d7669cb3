import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../../../src/base/limits.ts";
import { settingsOfKafkaTopic } from "../../../../src/protocols/kafka/tools/mirror/kafka-settings.ts";
import { changedSettings } from "../../../../src/tools/mirror/target-topic.ts";

const settingsOf = (configs: Record<string, string>) => settingsOfKafkaTopic(new Map(Object.entries(configs)));

test("a copy keeps at least the records that its Kafka topic keeps", () => {
  const unlimited = { cleanup: "delete", retentionMs: 0, retentionBytes: 0 };
  assert.deepEqual(settingsOf({ "retention.ms": "-1", "retention.bytes": "9223372036854775807" }), unlimited);
  assert.deepEqual(settingsOf({ "cleanup.policy": "", "retention.ms": "5000" }), unlimited);
  assert.deepEqual(settingsOf({}), unlimited);
  assert.deepEqual(settingsOf({ "retention.ms": "0", "retention.bytes": "0" }), {
    cleanup: "delete",
    retentionMs: 1_000,
    retentionBytes: MIB,
  });
});

test("compaction is copied with its times", () => {
  const configs = { "retention.ms": "60000", "min.compaction.lag.ms": "5", "delete.retention.ms": "0" };
  const expected = { retentionMs: 60_000, retentionBytes: 0, compactionLagMs: 5, tombstoneRetentionMs: 1_000 };
  assert.deepEqual(settingsOf({ "cleanup.policy": "compact", ...configs }), { cleanup: "compact", ...expected });
  assert.deepEqual(settingsOf({ "cleanup.policy": "delete, compact", ...configs }), {
    cleanup: "compact-delete",
    ...expected,
  });
});

test("the copy of a topic with large records accepts the largest", () => {
  assert.deepEqual(
    ["1048588", "10000000"].map((bytes) => settingsOf({ "max.message.bytes": bytes }).recordBytesMax),
    [undefined, 17 * MIB],
  );
});

test("a copy follows the type of timestamps in both directions", () => {
  const withType = (type: string) => settingsOfKafkaTopic(new Map([["message.timestamp.type", type]]));
  const [create, append] = [withType("CreateTime"), withType("LogAppendTime")];
  assert.deepEqual(
    [changedSettings(append, create), changedSettings(create, append)],
    [{ timestampType: "append" }, { timestampType: "create" }],
  );
});
