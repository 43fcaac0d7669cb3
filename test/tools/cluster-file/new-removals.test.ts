import assert from "node:assert/strict";
import { test } from "node:test";
import type { TopicSettings } from "../../../src/client/index.ts";
import { newRemovals } from "../../../src/tools/cluster-file/risks/new-removals.ts";

const HOUR_MS = 3_600_000;
const GIB = 1024 ** 3;
const removals = (settings: TopicSettings, change: TopicSettings): string =>
  newRemovals({ name: "orders", settings }, change).join("\n");

test("every change that removes records earlier is named", () => {
  const claims: readonly (readonly [TopicSettings, TopicSettings, RegExp])[] = [
    [{ retentionMs: 2 * HOUR_MS }, { retentionMs: HOUR_MS }, /older than 1 h, even if consumers/],
    [{ retentionMs: 0 }, { retentionMs: HOUR_MS }, /older than 1 h/],
    [{ retentionBytes: 2 * GIB }, { retentionBytes: GIB }, /larger than 1 GiB/],
    [{ retentionBytes: 0 }, { retentionBytes: GIB }, /larger than 1 GiB/],
    [{}, { cleanup: "compact" }, /a later record with the same key\.$/],
    [
      { cleanup: "compact", retentionMs: HOUR_MS },
      { cleanup: "delete" },
      /older than 1 h, even the latest record of a key/,
    ],
    [{ retentionMs: 0 }, { cleanup: "compact-delete", retentionMs: HOUR_MS }, /older than 1 h.*\n.*the same key/],
    [{ cleanup: "compact", compactionLagMs: HOUR_MS }, { compactionLagMs: 0 }, /after 0 ms instead of 1 h/],
    [{ cleanup: "compact" }, { tombstoneRetentionMs: HOUR_MS }, /tombstones of topic orders after 1 h/],
  ];
  for (const [settings, change, sentence] of claims) assert.match(removals(settings, change), sentence);
});

test("a change that keeps records as long or longer removes nothing", () => {
  const claims: readonly (readonly [TopicSettings, TopicSettings])[] = [
    [{ retentionMs: HOUR_MS }, { retentionMs: HOUR_MS }],
    [{ retentionMs: HOUR_MS }, { retentionMs: 2 * HOUR_MS }],
    [{ retentionBytes: GIB }, { retentionBytes: 0 }],
    [{ cleanup: "compact" }, { retentionMs: HOUR_MS }],
    [{ cleanup: "compact" }, { cleanup: "delete" }],
    [{ cleanup: "compact" }, { compactionLagMs: HOUR_MS }],
  ];
  for (const [settings, change] of claims) assert.equal(removals(settings, change), "");
});
