import assert from "node:assert/strict";
import { test } from "node:test";
import { explainDurability } from "../../../src/base/topics/explain-durability.ts";
import { change, healthy, outcomeOf } from "../../../src/console/web/model/survival.ts";
import { withoutBrowser } from "../../support/browser.ts";
import { openConsole } from "./open-console.ts";

/** Fails `down` brokers, the leader last if it is one of them. */
function afterFailures(
  quorum: { readonly n: number; readonly w: number; readonly r: number },
  down: number,
  withLeader: boolean,
) {
  const failed = Array.from({ length: down }, (_, position) => (withLeader ? down - 1 - position : position + 1));
  const survival = failed.reduce((before, position) => change(before, position, "down", quorum), healthy(quorum.n));
  return outcomeOf(survival, quorum, "batch");
}

test("the picture of a topic's failures agrees with `quire topic explain`", () => {
  for (const [n, w, r] of [
    [1, 1, 1],
    [3, 2, 2],
    [3, 3, 2],
    [3, 1, 3],
    [5, 3, 3],
    [5, 4, 3],
    [5, 2, 4],
  ] as const) {
    const quorum = { n, w, r };
    for (const { down, leaderUp, leaderDown } of explainDurability({ quorum, flush: "batch", flushIntervalMs: 1_000 })
      .brokersDown) {
      const name = `N=${n} W=${w} R=${r}, ${down} down`;
      if (leaderUp !== undefined) assert.equal(afterFailures(quorum, down, false).writes, leaderUp === "go on", name);
      if (leaderDown !== undefined)
        assert.equal(
          afterFailures(quorum, down, true).writes,
          leaderDown === "go on after an election",
          `${name} with the leader`,
        );
    }
  }
});

test("the keyboard fails brokers in the picture, which says what goes on and what stops", {
  skip: withoutBrowser,
}, async (t) => {
  const { page } = await openConsole(t, "/topics/orders");
  const outcome = page.getByRole("status").filter({ hasText: "Elections" });
  await outcome.getByText("All brokers are up. Any one may fail.").waitFor();
  await page.getByRole("button", { name: "Broker 1 leader", exact: true }).press("Enter");
  await outcome
    .getByText("The others have elected a new leader, after a short pause. One more failure can stop the partition.")
    .waitFor();
  await page.getByRole("button", { name: "Broker 2 leader", exact: true }).press("Enter");
  await outcome.getByText("stop until 2 of 3 brokers are up").waitFor();
  assert.match((await outcome.textContent()) ?? "", /safe: every acknowledged record is on a disk/);
});
