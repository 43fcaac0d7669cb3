import assert from "node:assert/strict";
import { test } from "node:test";
import { offset } from "../../../src/base/ids.ts";
import type { GroupOffsetChange } from "../../../src/core/broker/group-offsets/group-offsets-entry.ts";
import { AppliedGroupOffsets } from "./applied-group-offsets.ts";
import { type ConsumeRules, HandledRecords, type Tenure } from "./handled-records.ts";

const GROUP = "billing";

/** A partition of 100 records with a consumer group. Each method returns the violated invariant, if any. */
class GroupScript {
  readonly offsets = new AppliedGroupOffsets();
  readonly handled: HandledRecords;
  trimmedBefore = 0;
  #index = 0;

  constructor(rules: Partial<ConsumeRules> = {}) {
    this.handled = new HandledRecords(
      { group: GROUP, commit: "after", from: "earliest", ...rules },
      this.offsets,
      () => this.trimmedBefore,
    );
  }

  writes(change: GroupOffsetChange): string | undefined {
    this.#index += 1;
    for (const applied of this.offsets.applied(this.#index, 100, { nowMs: this.#index, changes: [change] })) {
      const problem = this.handled.committed(applied);
      if (problem !== undefined) return problem.invariant;
    }
    return undefined;
  }

  claims(memberId: string, generation: number, since = 0): Tenure & { isOver: boolean } {
    this.writes({ kind: "claim", group: GROUP, generation, since });
    const tenure = { memberId, generation, isOver: false, isLost: (): boolean => tenure.isOver };
    return tenure;
  }

  commits(generation: number, at: number): string | undefined {
    return this.writes({ kind: "commit", group: GROUP, generation, offset: offset(at) });
  }

  resets(generation: number, at: number): string | undefined {
    return this.writes({ kind: "reset", group: GROUP, generation, offset: offset(at) });
  }

  starts(tenure: Tenure, at: number, attempt = 1): string | undefined {
    return this.handled.started(tenure, at, attempt)?.invariant;
  }

  /** Handles these records successfully. */
  handles(tenure: Tenure, from: number, to: number): void {
    for (let at = from; at < to; at++) {
      assert.equal(this.starts(tenure, at), undefined);
      this.handled.processed(tenure, at);
    }
  }
}

test("members may handle records in order, commit them, and repeat those after the committed offset", () => {
  const script = new GroupScript();
  const a = script.claims("a", 1);
  script.handles(a, 0, 10);
  assert.equal(script.commits(1, 8), undefined);
  const b = script.claims("b", 2);
  script.handles(b, 8, 20);
  assert.equal(script.commits(2, 20), undefined);
  assert.equal(
    script.starts(a, 10),
    undefined,
    "a former owner may continue until it learns that it lost the partition",
  );
});

test("two members that handle records in one generation are reported", () => {
  const script = new GroupScript();
  script.handles(script.claims("a", 1), 0, 2);
  assert.equal(script.starts(script.claims("b", 1), 2), "a partition has at most one owner in a generation");
});

test("handling records before the claim, or starting away from the committed offset, is reported", () => {
  const script = new GroupScript();
  script.handles(script.claims("a", 1), 0, 5);
  script.commits(1, 5);
  const unclaimed: Tenure = { memberId: "b", generation: 2, isLost: () => false };
  assert.equal(script.starts(unclaimed, 5), "a member handles records only after its claim is committed");
  assert.equal(script.starts(script.claims("b", 2), 6), "a new owner continues at the committed offset");
  assert.equal(script.starts(script.claims("b", 3), 4), "a new owner continues at the committed offset");
});

test("a record that is skipped, repeated or out of order is reported, except for retries and trimmed records", () => {
  const inOrder = "a member handles the records of a partition in order, each once";
  for (const wrong of [0, 1, 3]) {
    const script = new GroupScript();
    const a = script.claims("a", 1);
    script.handles(a, 0, 2);
    assert.equal(script.starts(a, wrong), inOrder);
  }
  const script = new GroupScript();
  const a = script.claims("a", 1);
  script.handles(a, 0, 2);
  assert.equal(script.starts(a, 1, 2), undefined);
  script.trimmedBefore = 50;
  assert.equal(script.starts(a, 50), undefined);
  assert.equal(script.starts(a, 50, 3), inOrder);
  const latest = new GroupScript({ from: "latest" });
  const b = latest.claims("b", 1);
  latest.handles(b, 0, 2);
  latest.trimmedBefore = 2;
  assert.equal(latest.starts(b, 80), inOrder, "its position is not trimmed");
  latest.trimmedBefore = 3;
  assert.equal(latest.starts(b, 80), undefined, "its position is trimmed, and it continues at the end");
});

test("committing an unprocessed record is reported, unless it was trimmed or the group commits before it processes", () => {
  const processed = "only processed records are committed";
  const script = new GroupScript();
  const a = script.claims("a", 1);
  script.handles(a, 0, 3);
  assert.equal(script.starts(a, 3), undefined);
  assert.equal(script.commits(1, 3), undefined);
  assert.equal(script.commits(1, 4), processed, "its handler has started but not succeeded");
  const trimmed = new GroupScript();
  trimmed.claims("a", 1);
  trimmed.trimmedBefore = 4;
  assert.equal(trimmed.commits(1, 4), undefined);
  assert.equal(trimmed.commits(1, 5), processed);
  const before = new GroupScript({ commit: "before" });
  before.claims("a", 1);
  assert.equal(before.commits(1, 50), undefined);
  const latest = new GroupScript({ from: "latest" });
  latest.claims("a", 1);
  assert.equal(latest.commits(1, 50), undefined, "the group starts there");
  latest.handles(latest.claims("b", 2), 50, 52);
  assert.equal(latest.commits(2, 53), processed);
});

test("after a reset, a group must process records again before it commits them", () => {
  const script = new GroupScript();
  script.handles(script.claims("a", 1), 0, 10);
  script.commits(1, 10);
  assert.equal(script.resets(2, 4), undefined);
  const b = script.claims("b", 3);
  script.handles(b, 4, 6);
  assert.equal(script.commits(3, 6), undefined);
  assert.equal(script.commits(3, 10), "only processed records are committed");
});

test("a member that repeats a record in one generation is reported, unless it lost the partition", () => {
  const script = new GroupScript();
  const first = script.claims("a", 1);
  script.handles(first, 0, 5);
  const second: Tenure = { memberId: "a", generation: 1, isLost: () => false };
  assert.equal(script.starts(second, 0), "a member that keeps a partition handles each record once");
  first.isOver = true;
  assert.equal(script.starts(second, 0), undefined);
});

test("with commits before processing, an uncommitted or repeated record is reported, unless the offset was reset or the group created again", () => {
  const script = new GroupScript({ commit: "before" });
  const a = script.claims("a", 1);
  assert.equal(script.starts(a, 0), "with commits before processing, only committed records are handled");
  script.commits(1, 7);
  script.handles(a, 0, 7);
  assert.equal(script.starts(a, 7), "with commits before processing, only committed records are handled");
  const b = script.claims("b", 2);
  script.commits(2, 20);
  assert.equal(script.starts(b, 7), undefined);
  const c = script.claims("c", 3);
  script.commits(3, 30);
  script.handles(c, 20, 22);
  assert.equal(script.starts({ ...c }, 20), "a member that keeps a partition handles each record once");
  script.resets(4, 5);
  const d = script.claims("d", 5);
  script.commits(5, 10);
  assert.equal(script.starts(d, 5), undefined);
  const e = script.claims("e", 9, 8);
  script.commits(9, 10);
  assert.equal(script.starts(e, 0), undefined);
});

test("with commits before processing, a record that a former owner has handled is not handled again", () => {
  const script = new GroupScript({ commit: "before" });
  const a = script.claims("a", 1);
  script.commits(1, 4);
  const b = script.claims("b", 2);
  script.commits(2, 8);
  assert.equal(script.starts(b, 4), undefined);
  assert.equal(script.starts(a, 4), "with commits before processing, a record is handled at most once");
});
