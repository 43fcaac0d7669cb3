import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "../../../../../src/base/scheduler/scheduler.ts";
import { systemClock } from "../../../../../src/base/system-ports.ts";
import { Census } from "../../../../../src/protocols/mqtt/service/admin/census.ts";
import { mergePages, type Position, scanPage } from "../../../../../src/protocols/mqtt/service/admin/pages.ts";
import { immediateLane } from "../../../../support/immediate-lane.ts";

test("pages have each item once and in order, even if one part has all the first ones", async () => {
  const items = Array.from({ length: 200 }, (_, at) => ({ key: String(1_000 + ((at * 37) % 200)), backlog: at % 7 }));
  const parts = [items.filter(({ backlog }) => backlog > 4), [], items.filter(({ backlog }) => backlog <= 4)];
  const read = { select: (item: (typeof items)[number]) => item, keyOf: ({ key }: (typeof items)[number]) => key };
  const found: Position[] = [];
  for (let hasMore = true; hasMore;) {
    const query = { order: "backlog", after: found.at(-1), countMax: 6 } as const;
    const page = mergePages(
      await Promise.all(parts.map((part) => scanPage(immediateLane, part.values(), query, read))),
      10,
    );
    assert.equal(page.total, 200);
    found.push(...page.rows);
    hasMore = page.hasMore;
  }
  assert.deepEqual(
    found.map(({ key }) => key),
    items.sort((a, b) => b.backlog - a.backlog || Number(a.key) - Number(b.key)).map(read.keyOf),
  );
});

test("a large census takes several turns, and is shared until it is old", async () => {
  let [nowMs, scans] = [0, 0];
  const clock = { ...systemClock, monotonicMs: () => nowMs };
  const census = new Census(clock, new Scheduler(clock).background("statistics"), () =>
    new Array(8_000).fill({ backlog: ++scans }).values(),
  );
  assert.equal(census.latest().backlog, 0);
  assert.equal((await census.fresh()).backlog, 8_000);
  nowMs = 1_999;
  assert.deepEqual([census.latest().backlog, scans], [8_000, 1]);
  nowMs = 2_000;
  assert.equal((await census.fresh()).backlog, 16_000);
});
