import assert from "node:assert/strict";
import { test } from "node:test";
import type { GroupReport } from "../../../src/core/links/broker-report.ts";
import { progressOf } from "../../../src/server/statistics/group-progress.ts";
import { limitGroupReports } from "../../../src/server/statistics/limit-group-reports.ts";
import { FakeGroupsView } from "../../support/fake-groups-view.ts";
import { finish } from "./history/snapshot-of.ts";

test("of 100,000 pairs of group and topic, a report keeps the stuck consumer and the whole lag of every group", () => {
  const abandoned = Array.from(
    { length: 100_000 },
    (_, at): GroupReport => ({
      ...{
        group: `group-${at % 1_000}`,
        topic: `topic-${Math.floor(at / 1_000)}`,
        lagRecords: 2,
        lagMs: at,
        recordsPerSecond: 0,
      },
      ...{ stalledPartition: 0, stalledOffset: 0, stalledSinceMs: 1 },
    }),
  );
  const stuck = { ...(abandoned[7] ?? assert.fail()), topic: "orders", stalledSinceMs: 2 };
  const limited = finish(limitGroupReports([...abandoned, stuck], new Set([stuck])));
  assert.equal(limited.length, 6_000);
  assert.ok(limited.includes(stuck));

  const groups = new FakeGroupsView();
  groups.empty("group-7");
  const group = {
    info: groups.group("group-7") ?? assert.fail(),
    reports: limited.filter((report) => report.group === "group-7"),
  };
  const { lagRecords, lagMs, topics } = progressOf(group, { topics: new Map() });
  assert.deepEqual([lagRecords, lagMs, topics.includes("")], [202, 99_007, false]);
  assert.equal(
    progressOf(group, { topics: new Map() }, "topic-99").lagRecords,
    undefined,
    "the lag in a single topic is unknown, not 0",
  );
});
