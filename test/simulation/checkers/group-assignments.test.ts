import assert from "node:assert/strict";
import { test } from "node:test";
import { type NodeId, type ReplicaSetId, replicaSetId } from "../../../src/base/ids.ts";
import type { GroupChange, GroupInfo } from "../../../src/core/cluster/group-info.ts";
import type { MetadataCommand } from "../../../src/core/cluster/metadata/metadata-sections.ts";
import { GroupAssignments } from "./group-assignments.ts";

const P: readonly ReplicaSetId[] = [1, 2, 3].map(replicaSetId);
type Owners = readonly (readonly [set: number, memberId: string, generation: number])[];

function group(
  version: number,
  generation: number,
  members: readonly string[],
  owners: Owners,
  more: Partial<GroupInfo> = {},
): GroupInfo {
  return {
    name: "billing",
    version,
    begunAfter: 0,
    generation,
    coordinator: 1 as NodeId,
    strategy: "uniform",
    members: new Map(
      members.map((memberId) => [
        memberId,
        { memberId, instanceId: "", clientId: "", sessionTimeoutMs: 1_000, topics: ["orders"], pattern: "" },
      ]),
    ),
    owners: new Map(owners.map(([set, memberId, of]) => [P[set] as ReplicaSetId, { memberId, generation: of }])),
    topics: ["orders"],
    emptySinceMs: 0,
    ...more,
  };
}

const changeOf = (version: number, more: Partial<GroupChange> = {}): MetadataCommand => ({
  kind: "change-group",
  change: { group: "billing", version, coordinator: 1 as NodeId, strategy: "uniform", nowMs: 0, ...more },
});

/**
 * Returns the violated invariant of a history, if any. Each state results from a change that is based on the version of
 * the former state.
 */
function violation(
  states: readonly GroupInfo[],
  holds: (memberId: string, generation: number) => boolean = () => false,
  left?: readonly string[],
): string | undefined {
  const ownership = new GroupAssignments((_group, memberId, _id, generation) => holds(memberId, generation));
  for (const [at, state] of states.entries()) {
    const command = changeOf(states[at - 1]?.version ?? 0, left === undefined ? {} : { left });
    const problem = ownership.applied(at + 1, new Map([["billing", state]]), () => true, command);
    if (problem !== undefined) return problem.invariant;
  }
  return undefined;
}

const BEGUN = [group(1, 0, ["a", "b"], []), group(2, 1, ["a", "b"], [[0, "a", 1]])];

test("partitions may get new owners in new generations", () => {
  assert.equal(
    violation([
      ...BEGUN,
      group(3, 2, ["a", "b"], [[0, "b", 2]]),
      group(4, 2, ["b"], [[0, "b", 2]]),
      group(5, 3, [], []),
    ]),
    undefined,
  );
});

test("a second owner in one generation, an older or reused generation, and an owner that is no member are reported", () => {
  assert.equal(
    violation([...BEGUN, group(3, 1, ["a", "b"], [[0, "b", 1]])]),
    "a partition has at most one owner in a generation",
  );
  const older = [
    group(2, 5, ["a", "b"], [[0, "a", 5]]),
    group(3, 6, ["a", "b"], [[1, "a", 6]]),
    group(4, 6, ["a", "b"], [[0, "b", 4]]),
  ];
  assert.equal(violation([BEGUN[0] as GroupInfo, ...older]), "a new owner has a new generation");
  assert.equal(
    violation([...BEGUN, group(3, 2, ["a", "b"], [[1, "a", 2]]), group(4, 1, ["a", "b"], [])]),
    "a generation is never reused",
  );
  assert.equal(violation([...BEGUN, group(3, 2, ["a"], [[0, "b", 2]])]), "an owner is a member of its group");
});

test("a change that is based on another version is reported", () => {
  const ownership = new GroupAssignments(() => false);
  const apply = (index: number, state: GroupInfo, asked: number) =>
    ownership.applied(index, new Map([["billing", state]]), () => true, changeOf(asked));
  assert.equal(apply(1, BEGUN[0] as GroupInfo, 0), undefined);
  assert.equal(apply(2, BEGUN[1] as GroupInfo, 1), undefined);
  assert.equal(
    apply(3, group(3, 2, ["a", "b"], [[1, "b", 2]]), 1)?.invariant,
    "a change applies only to the version that it is based on",
  );
});

test("taking a partition from a member that still processes it is reported, unless the member has left", () => {
  const taken = [...BEGUN, group(3, 1, ["a", "b"], [])];
  assert.equal(
    violation(taken, (memberId, generation) => memberId === "a" && generation === 1),
    "a member keeps a partition until it has released it",
  );
  assert.equal(
    violation(taken, () => true, ["a"]),
    undefined,
  );
  assert.equal(
    violation([...BEGUN, group(3, 1, ["b"], [])], () => true),
    undefined,
  );
});

test("a new generation without an owner is reported while the group has members, because it allows a reset of offsets", () => {
  assert.equal(
    violation([...BEGUN, group(3, 2, ["a", "b"], [[0, "a", 1]])]),
    "offsets are reset only while a group has no members",
  );
});

test("a broker with a different state at the same index, or after a snapshot, is reported", () => {
  const ownership = new GroupAssignments(() => false);
  const groups = (state: GroupInfo) => new Map([["billing", state]]);
  for (const [at, state] of BEGUN.entries()) ownership.applied(at + 1, groups(state), () => true, changeOf(at));
  const same = "all brokers have the same consumer groups, also after snapshots and restarts";
  assert.equal(
    ownership.applied(1, groups(BEGUN[0] as GroupInfo), () => true, changeOf(0)),
    undefined,
  );
  assert.equal(
    ownership.applied(2, groups(group(2, 1, ["a", "b"], [[0, "b", 1]])), () => true, changeOf(1))?.invariant,
    same,
  );
  assert.equal(ownership.restored(2, groups(BEGUN[1] as GroupInfo)), undefined);
  assert.equal(ownership.restored(2, groups(BEGUN[0] as GroupInfo))?.invariant, same);
  assert.equal(ownership.restored(2, new Map())?.invariant, same);
  assert.equal(ownership.restored(0, groups(BEGUN[0] as GroupInfo))?.invariant, same);
});

test("a deleted group may be created again, and its former owners stay known", () => {
  const ownership = new GroupAssignments(() => false);
  for (const [at, state] of BEGUN.entries())
    ownership.applied(at + 1, new Map([["billing", state]]), () => true, changeOf(at));
  ownership.applied(3, new Map(), () => true, { kind: "delete-group", name: "billing" });
  assert.equal(ownership.get("billing"), undefined);
  const again = group(1, 0, ["c"], [], { begunAfter: 1 });
  assert.equal(
    ownership.applied(4, new Map([["billing", again]]), () => true, changeOf(0)),
    undefined,
  );
  assert.equal(ownership.deletedOffsetsProblem("billing", 1), undefined);
  assert.equal(ownership.deletedOffsetsProblem("billing", 2)?.invariant, "only offsets of deleted groups are removed");
  assert.equal(ownership.ownerOf("billing", P[0] as ReplicaSetId, 1), "a");
  assert.equal(ownership.membersAt("billing", 1), 2);
});
