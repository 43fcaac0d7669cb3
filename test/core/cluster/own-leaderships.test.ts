import assert from "node:assert/strict";
import { test } from "node:test";
import { OwnLeaderships } from "../../../src/core/cluster/own-leaderships.ts";
import type { Replica } from "../../../src/core/replica/replica-ports.ts";
import { id, term } from "./examples.ts";
import { ManualClock } from "./manual-clock.ts";

test("leaderships are announced once in a turn, and ended when they are over", async () => {
  const clock = new ManualClock();
  const announced: string[] = [];
  const own = new OwnLeaderships(clock, (changes) =>
    announced.push(
      changes.map(({ replicaSetId, term: t, leads }) => `${replicaSetId}:${t}${leads ? "" : " not"}`).join(", "),
    ),
  );
  const is = (set: number, role: Replica["role"], inTerm: number, serving = role === "leader"): void =>
    own.changed({ replicaSetId: id(set), role, serving, term: term(inTerm), failure: undefined });
  is(1, "leader", 1, false);
  is(2, "leader", 4);
  await clock.settle();
  is(1, "leader", 1);
  is(2, "leader", 4);
  is(3, "leader", 1);
  await clock.settle();
  assert.deepEqual(
    own.all(),
    [2, 1, 3].map((set) => ({ replicaSetId: set, term: set === 2 ? 4 : 1, leads: true })),
  );
  is(2, "follower", 5);
  own.removed(id(3));
  own.removed(id(9));
  await clock.settle();
  assert.deepEqual(announced, ["2:4", "1:1, 3:1", "2:4 not, 3:1 not"]);
});

test("a leader that ends before it serves announces that, because its followers may sleep already", async () => {
  const clock = new ManualClock();
  const announced: unknown[] = [];
  const own = new OwnLeaderships(clock, (changes) => announced.push(...changes));
  const elected = { role: "leader", serving: false, term: term(2), failure: undefined } as const;
  for (const set of [1, 2, 3]) own.changed({ ...elected, replicaSetId: id(set) });
  await clock.settle();
  assert.deepEqual([announced.length, own.all()], [0, []]);
  own.changed({ ...elected, replicaSetId: id(1), failure: new Error("an entry cannot be read") });
  own.removed(id(2));
  await clock.settle();
  assert.deepEqual(
    announced,
    [1, 2].map((set) => ({ replicaSetId: set, term: 2, leads: false })),
  );
});
