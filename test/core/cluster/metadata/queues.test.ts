import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../../src/base/feature-level.ts";
import { queueLimits } from "../../../../src/base/limits.ts";
import { MetadataState } from "../../../../src/core/cluster/metadata/metadata-state.ts";
import { founding, node, spec } from "../examples.ts";

test("a schedule can be set unchanged while the schedules exceed their size limit", () => {
  const state = new MetadataState({ ...founding(1, 2, 3), featureLevel: NEWEST_FEATURE_LEVEL });
  state.apply({
    kind: "create-topic",
    topicId: "t",
    createdMs: 0,
    spec: spec("orders", 1),
    placements: [[1, 2, 3].map(node)],
  });
  const set = (name: string, value: string) =>
    state.apply({
      kind: "set-schedule",
      nowMs: 0,
      schedule: {
        topic: "orders",
        name,
        cron: "",
        timeZone: "",
        everyMs: 1_000,
        record: { value, headers: [] },
        priority: 0,
        tenant: "",
      },
    });
  set("small", "a");
  set("large", "x".repeat(queueLimits.schedulesBytes));

  set("small", "a");

  assert.throws(() => set("small", "b"), { reason: "QUOTA_EXCEEDED" });
  assert.throws(() => set("new", "a"), { reason: "QUOTA_EXCEEDED" });
  set("large", "smaller");
  set("new", "a");
});

test("a snapshot keeps the settings of a share group that has no queue group yet", () => {
  const record = { ...founding(1, 2, 3), featureLevel: NEWEST_FEATURE_LEVEL };
  const [state, restored] = [new MetadataState(record), new MetadataState(record)];
  state.apply({ kind: "configure-share-group", name: "mailer", change: { start: "earliest", lockMs: 1_000 } });
  state.apply({ kind: "configure-share-group", name: "mailer", change: { lockMs: null } });

  restored.restore(state.snapshot());

  const { queues } = restored.sections;
  assert.deepEqual([queues.shareSettings("mailer"), queues.version], [{ start: "earliest" }, 2]);
});
