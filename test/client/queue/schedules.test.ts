import assert from "node:assert/strict";
import { test } from "node:test";
import type { Metadata } from "../../../src/client/connection/metadata.ts";
import { Schedules } from "../../../src/client/queue/schedules.ts";
import { bytes } from "../../../src/client/shared/serializers.ts";

test("overlap and missed are sent only to a cluster whose brokers all know them", async () => {
  const call = async () => ({ metadata: { featureLevel: 8 }, schedule: { headers: [] } });
  const schedules = new Schedules({ calls: { call }, cache: { featureLevel: 8 } } as unknown as Metadata, 1_000);
  const set = (rules: object) => schedules.set("imports", "sync", Buffer.of(1), bytes, { everyMs: 100, ...rules });
  await assert.rejects(set({ overlap: "skip" }), { reason: "FEATURE_LEVEL_UNSUPPORTED" });
  await assert.rejects(set({ missed: "all" }), { reason: "FEATURE_LEVEL_UNSUPPORTED" });
  await set({ overlap: "allow", missed: "recent" });
});
