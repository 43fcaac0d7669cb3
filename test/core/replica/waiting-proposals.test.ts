import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { logIndex, offset, term } from "../../../src/base/ids.ts";
import { unknownOutcome } from "../../../src/core/replica/replica-errors.ts";
import type { Committed, Placed } from "../../../src/core/replica/replica-ports.ts";
import { ORPHAN_TICKS, WaitingProposals } from "../../../src/core/replica/waiting-proposals.ts";

const at = (index: number, inTerm = 1): Placed => ({
  index: logIndex(index),
  term: term(inTerm),
  baseOffset: offset(index * 10),
});
const outcomeOf = (outcome: Committed | Error): string =>
  outcome instanceof QuireError ? outcome.reason : "committed";

function waitingFor(...indexes: number[]): { waiting: WaitingProposals; outcomes: string[] } {
  const waiting = new WaitingProposals();
  const outcomes: string[] = [];
  for (const index of indexes) {
    waiting.add({
      at: at(index),
      done: (outcome) => outcomes.push(`${index} ${outcomeOf(outcome)}`),
      onDisk: () => outcomes.push(`${index} on disk`),
    });
  }
  return { waiting, outcomes };
}

test("proposals are answered in log order when their entries are applied", () => {
  const { waiting, outcomes } = waitingFor(4, 5);
  waiting.applied(logIndex(4), term(1), () => 2);
  assert.deepEqual(outcomes, ["4 committed"]);
  waiting.applied(logIndex(5), term(1), () => 2);
  assert.deepEqual(outcomes, ["4 committed", "5 committed"]);
  assert.equal(waiting.size, 0);
});

test("a proposal is not written if another entry is committed at its log index", () => {
  const { waiting, outcomes } = waitingFor(4, 5);
  waiting.applied(logIndex(4), term(2), () => 2);
  waiting.applied(logIndex(5), term(2), () => 2);
  assert.deepEqual(outcomes, ["4 NOT_LEADER", "5 NOT_LEADER"]);
});

test("a truncation sets aside more proposals than a call can have arguments", () => {
  const waiting = new WaitingProposals();
  for (let index = 1; index <= 200_000; index++)
    waiting.add({ at: at(index), done: () => undefined, onDisk: undefined });
  waiting.truncated(logIndex(1));
  assert.equal(waiting.size, 200_000);
});

test("a truncated proposal waits until a committed entry excludes it", () => {
  const { waiting, outcomes } = waitingFor(4, 5, 6, 7);
  waiting.truncated(logIndex(5));
  assert.deepEqual(outcomes, []);
  waiting.applied(logIndex(4), term(1), () => 2);
  // Its term is lower than that of the later entries, so it excludes only the entry at its own log index.
  waiting.applied(logIndex(5), term(0), () => 2);
  assert.deepEqual(outcomes, ["4 committed", "5 NOT_LEADER"]);
  assert.equal(waiting.size, 2);
  waiting.applied(logIndex(6), term(3), () => 2);
  assert.deepEqual(
    outcomes,
    ["4 committed", "5 NOT_LEADER", "6 NOT_LEADER", "7 NOT_LEADER"],
    "terms never fall along a log",
  );
  assert.equal(waiting.size, 0);
});

test("a truncated proposal that another leader commits is written", () => {
  const { waiting, outcomes } = waitingFor(4);
  waiting.truncated(logIndex(4));
  waiting.applied(logIndex(4), term(1), () => 3);
  assert.deepEqual(outcomes, ["4 committed"]);
});

test("a new proposal can get the log index of a truncated one whose outcome is open", () => {
  const { waiting, outcomes } = waitingFor(4, 5);
  waiting.truncated(logIndex(4));
  waiting.add({
    at: at(4, 3),
    done: (outcome) => outcomes.push(`4 again ${outcomeOf(outcome)}`),
    onDisk: () => outcomes.push("4 again on disk"),
  });
  waiting.synced(logIndex(4));
  waiting.applied(logIndex(4), term(3), () => 2);
  assert.deepEqual(outcomes, ["4 again on disk", "4 again committed", "4 NOT_LEADER", "5 NOT_LEADER"]);
});

test("a truncation does not affect earlier proposals", () => {
  const { waiting, outcomes } = waitingFor(4, 5, 6);
  waiting.truncated(logIndex(5));
  waiting.synced(logIndex(4));
  waiting.failAll((place) => unknownOutcome(place, "the test ends"));
  assert.deepEqual(outcomes, [
    "4 on disk",
    "5 WRITE_OUTCOME_UNKNOWN",
    "6 WRITE_OUTCOME_UNKNOWN",
    "4 WRITE_OUTCOME_UNKNOWN",
  ]);
});

test("`onDisk` is called once, and only for synced entries", () => {
  const { waiting, outcomes } = waitingFor(4, 5, 6);
  waiting.synced(logIndex(5));
  waiting.synced(logIndex(5));
  assert.deepEqual(outcomes, ["4 on disk", "5 on disk"]);
  waiting.applied(logIndex(4), term(1), () => 1);
  waiting.synced(logIndex(6));
  assert.deepEqual(outcomes, ["4 on disk", "5 on disk", "4 committed", "6 on disk"]);
});

test("after enough ticks without leadership the outcome is unknown", () => {
  const { waiting, outcomes } = waitingFor(4);
  for (let tick = 1; tick < ORPHAN_TICKS; tick++) waiting.tick(false);
  waiting.tick(true);
  for (let tick = 1; tick < ORPHAN_TICKS; tick++) waiting.tick(false);
  assert.deepEqual(outcomes, []);
  waiting.tick(false);
  assert.deepEqual(outcomes, ["4 WRITE_OUTCOME_UNKNOWN"]);
});

test("after enough ticks without leadership the outcome of truncated proposals is unknown too", () => {
  const { waiting, outcomes } = waitingFor(4);
  waiting.truncated(logIndex(4));
  for (let tick = 0; tick < ORPHAN_TICKS; tick++) waiting.tick(false);
  assert.deepEqual(outcomes, ["4 WRITE_OUTCOME_UNKNOWN"]);
});

test("each of 5,000 proposals is answered exactly once", () => {
  const indexes = Array.from({ length: 5_000 }, (_, i) => i + 1);
  const { waiting, outcomes } = waitingFor(...indexes);
  for (const index of indexes.slice(0, 3_000)) waiting.applied(logIndex(index), term(1), () => 2);
  waiting.synced(logIndex(3_500));
  waiting.failAll((place) => unknownOutcome(place, "the test ends"));
  const committed = outcomes.filter((line) => line.endsWith("committed")).length;
  const unknown = outcomes.filter((line) => line.endsWith("WRITE_OUTCOME_UNKNOWN")).length;
  assert.deepEqual([committed, unknown, waiting.size], [3_000, 2_000, 0]);
  assert.equal(outcomes.filter((line) => line.endsWith("on disk")).length, 500);
});

test("the outcome of entries before an installed snapshot is unknown, and later ones are not written", () => {
  const { waiting, outcomes } = waitingFor(4, 5, 6, 7);
  waiting.installed(logIndex(6));
  assert.deepEqual(outcomes, ["6 NOT_LEADER", "7 NOT_LEADER", "4 WRITE_OUTCOME_UNKNOWN", "5 WRITE_OUTCOME_UNKNOWN"]);
  waiting.applied(logIndex(7), term(2), () => 2);
  assert.equal(outcomes.length, 4);
});
