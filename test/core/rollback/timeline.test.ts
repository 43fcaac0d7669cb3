import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeGreeting, encodeGreeting } from "../../../src/core/rollback/greeting.ts";
import { areRivals, findFork, isAhead } from "../../../src/core/rollback/timeline.ts";

/** Each run is given as its id and the count at its start. */
const timeline = (count: number, ...runs: [id: number, from: number][]) => ({
  count,
  runs: runs.map(([id, from]) => ({ id, from })),
  incarnation: "disk",
});

test("restarts continue a timeline, however many the witness has missed", () => {
  assert.equal(findFork(timeline(50, [1, 0]), timeline(90, [1, 0], [2, 50], [3, 70])), undefined);
  assert.equal(findFork(timeline(50, [1, 0]), timeline(900, [20, 800], [21, 850])), undefined);
});

test("a rollback is found although the count has passed the lost stamps since", () => {
  const seen = timeline(100, [1, 0], [2, 80]);
  assert.equal(findFork(seen, timeline(500, [1, 0], [3, 50], [4, 70]))?.id, 3);
});

test("a rollback is found after so many starts in the lost time that no run is common", () => {
  assert.equal(findFork(timeline(900, [20, 800], [21, 850]), timeline(51, [1, 0], [2, 50]))?.id, 2);
});

test("a rollback to a folder without stamps is found in its first run, although the broker has restarted since", () => {
  assert.equal(findFork(timeline(100, [1, 0]), timeline(9, [2, 0], [3, 5]))?.id, 2);
});

test("a stamp that its own run has yet to make is ahead", () => {
  assert.ok(isAhead(timeline(60, [1, 0]), timeline(50, [1, 0])));
  assert.ok(!isAhead(timeline(50, [1, 0]), timeline(50, [1, 0])));
  assert.ok(!isAhead(timeline(60, [1, 0]), timeline(51, [1, 0], [2, 50])));
});

test("two sightings are rivals only on different sides of a harmful rollback", () => {
  const restored = timeline(60, [1, 0], [2, 50]);
  assert.ok(areRivals(timeline(100, [1, 0]), restored));
  assert.ok(areRivals(restored, timeline(1_100, [1, 0], [3, 1_000])), "after a restart in the lost time");
  assert.ok(areRivals(timeline(100, [1, 0]), timeline(900, [1, 0], [2, 50], [4, 800])), "after a later restart");
  assert.ok(!areRivals(timeline(50, [1, 0]), restored));
  assert.ok(!areRivals(timeline(50, [1, 0]), timeline(900, [20, 800])));
  const harmless = { ...restored, runs: restored.runs.map((run) => ({ ...run, isHarmless: true as const })) };
  assert.ok(!areRivals(timeline(100, [1, 0]), harmless));
  assert.ok(!areRivals(timeline(100, [1, 0]), timeline(60, [1, 0])));
  assert.ok(!areRivals(timeline(100, [1, 0]), { ...timeline(60, [2, 0]), incarnation: "new disk" }));
});

test("a greeting with any part missing or of another type counts as none", () => {
  const greeting = {
    own: timeline(5, [1, 0]),
    verdicts: [{ runId: 1, movedOn: [] }],
    seen: { 2: timeline(3, [7, 0]) },
  };
  const text = encodeGreeting(greeting);
  assert.deepEqual(decodeGreeting(text), greeting);
  for (const field of ["own", "verdicts", "seen", "2", "runs", "count", "id", "from", "runId", "movedOn"])
    for (const wrong of [null, "x", [null]]) {
      const changed = JSON.stringify(greeting, (key, value) => (key === field ? wrong : value));
      assert.equal(decodeGreeting(changed), undefined, changed);
    }
  for (const other of ["", "null", "7", text.slice(0, -1)]) assert.equal(decodeGreeting(other), undefined);
});
