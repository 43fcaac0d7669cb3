import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { offset } from "../../../../src/base/ids.ts";
import { limits } from "../../../../src/base/limits.ts";
import { encodeSteps } from "../../../../src/core/broker/formats/steps-codec.ts";
import { decodeGroupOffsetsEntry } from "../../../../src/core/broker/group-offsets/group-offsets-entry.ts";
import { groupOffsetsModule } from "../../../../src/core/broker/group-offsets/group-offsets-module.ts";
import { EntryKind } from "../../../../src/core/replica/replica-ports.ts";
import { settle } from "../../../support/fake-clock.ts";
import { refusal } from "../../../support/refusals.ts";
import { AT, fixture } from "../fixture.ts";

/** Four records, written at 1,000 to 4,000 ms, of a partition that member `m` of `billing` owns. */
function owned(change: Parameters<typeof fixture>[0] = {}) {
  const all = fixture(change);
  for (const [at, value] of ["a", "b", "c", "d"].entries()) all.replica.add([value], 1_000 * (at + 1));
  const generation = all.groups.own("billing", all.replica.replicaSetId, "m");
  const { dataPlane, replica } = all;
  const commit = (to: number, change: { memberId?: string; generation?: number; group?: string } = {}) =>
    dataPlane.commitOffset({ ...AT, group: "billing", memberId: "m", generation, offset: offset(to), ...change });
  const begin = (memberId = "m", inGeneration = generation) =>
    dataPlane.committedOffset({ ...AT, group: "billing", owner: { memberId, generation: inGeneration } });
  const look = (group = "billing") => dataPlane.committedOffset({ ...AT, group, owner: undefined });
  const entries = () =>
    replica.frames
      .filter(({ kind }) => kind === EntryKind.groupOffsets)
      .map(({ body }) => decodeGroupOffsetsEntry(body).changes);
  return { ...all, generation, commit, begin, look, entries };
}

test("an owner finds the offset that it has committed, and so does a query without an owner, which writes nothing", async () => {
  const { begin, commit, look, entries, generation } = owned();
  const begun = await begin();
  assert.deepEqual([begun.offset, begun.generation, begun.readableOffset, begun.term], [undefined, generation, 4, 3]);
  assert.deepEqual(await commit(3), { offset: 3, term: 3 });
  assert.deepEqual([(await begin()).offset, (await look()).offset], [3, 3]);
  assert.deepEqual(
    entries().map((changes) => changes.map(({ kind }) => kind)),
    [["claim"], ["commit"]],
  );
});

test("repeating a commit writes no entry, and a lower offset has no effect", async () => {
  const { commit, entries } = owned();
  await commit(3);
  for (const to of [3, 2, 0]) assert.equal((await commit(to)).offset, 3);
  assert.equal(entries().length, 1);
});

test("the claim of a new owner excludes the former one, even on a leader with old metadata", async () => {
  const { begin, commit, groups, replica, generation } = owned();
  await commit(2);
  const next = groups.own("billing", replica.replicaSetId, "n");
  assert.equal((await begin("n", next)).offset, 2);
  const error = await refusal("STALE_GENERATION", () => commit(4));
  assert.equal(error.details["currentGeneration"], next);
  assert.equal((await commit(3, { memberId: "n", generation: next })).offset, 3);
  // A leader with old metadata, which does not know of the change.
  groups.own("billing", replica.replicaSetId, "m");
  replica.groupOffsets.applyChanges(
    { nowMs: 1, changes: [{ kind: "claim", group: "billing", generation: groups.newestGeneration + 5, since: 0 }] },
    offset(4),
  );
  await refusal("STALE_GENERATION", () => commit(4, { generation: groups.newestGeneration }));
  await refusal("STALE_GENERATION", () => begin("m", groups.newestGeneration));
  await refusal("STALE_GENERATION", () => commit(4, { generation }));
});

test("a commit that is in the log before the claim of the next owner takes effect", async () => {
  const { commit, begin, groups, replica } = owned();
  await commit(1);
  replica.commitsAtOnce = false;
  const first = commit(2);
  await settle();
  const late = commit(3);
  await settle();
  const next = groups.own("billing", replica.replicaSetId, "n");
  const claimed = begin("n", next);
  await settle();
  replica.commitsAtOnce = true;
  replica.commitAll();
  assert.equal((await first).offset, 2);
  assert.equal((await late).offset, 3, "its entry is before the claim");
  assert.equal((await claimed).offset, 3);
});

test("a commit that is in the log after the claim of the next owner is refused", async () => {
  const { commit, begin, groups, replica, generation } = owned();
  await commit(1);
  const known = groups.group("billing");
  const next = groups.own("billing", replica.replicaSetId, "n");
  replica.commitsAtOnce = false;
  const claimed = begin("n", next);
  await settle();
  groups.group = () => known;
  const late = commit(2, { generation });
  late.catch(() => undefined);
  await settle();
  replica.commitsAtOnce = true;
  replica.commitAll();
  assert.equal((await claimed).offset, 1);
  const error = await refusal("STALE_GENERATION", () => late);
  assert.equal(error.details["currentGeneration"], next);
  assert.equal(replica.groupOffsets.get("billing")?.offset, 1);
});

test("a commit of a member that does not own the partition is refused, with the reason", async () => {
  const { commit, groups, replica, generation, entries } = owned();
  await refusal("PARTITION_NOT_OWNED", () => commit(1, { memberId: "other" }));
  await refusal("GROUP_NOT_FOUND", () => commit(1, { group: "nobody" }));
  await refusal("GROUP_NOT_EMPTY", () => commit(1, { memberId: "" }));
  await refusal("OFFSET_OUT_OF_RANGE", () => commit(5));
  await refusal("OFFSET_OUT_OF_RANGE", () => commit(-1));
  groups.own("billing", replica.replicaSetId);
  await refusal("PARTITION_NOT_OWNED", () => commit(1));
  groups.own("billing", replica.replicaSetId, "m");
  await refusal("STALE_GENERATION", () => commit(1, { generation }));
  assert.equal(entries().length, 0);
});

test("a commit waits for a generation that this broker does not know yet, and is refused after a second", async () => {
  const { commit, groups, replica, clock, generation } = owned();
  const early = commit(1, { memberId: "n", generation: generation + 1 });
  await settle();
  groups.own("billing", replica.replicaSetId, "n");
  assert.equal((await early).offset, 1);
  const never = commit(2, { memberId: "n", generation: generation + 2 });
  never.catch(() => undefined);
  await settle();
  clock.advance(1_100);
  const error = await refusal("NOT_READY", () => never);
  assert.equal(error.details["newestGeneration"], generation + 1);
  assert.equal(groups.watchers.size, 0);
});

test("the offset of a group without members can be moved back, in its newest generation only", async () => {
  const { commit, groups, look } = owned();
  await commit(3);
  const generation = groups.empty("billing");
  await refusal("STALE_GENERATION", () => commit(1, { memberId: "", generation: generation - 1 }));
  assert.equal((await commit(1, { memberId: "", generation })).offset, 1);
  assert.deepEqual([(await look()).offset, (await look()).generation], [1, generation]);
});

test("commits that arrive while an entry is being committed share the next entry, and each gets its own answer", async () => {
  const { commit, groups, replica, entries } = owned();
  const names = Array.from({ length: 500 }, (_, n) => `group-${n}`);
  for (const name of names) groups.own(name, replica.replicaSetId, "m");
  replica.commitsAtOnce = false;
  const commits = names.map((group) => commit(1, { group, generation: groups.group(group)?.generation as number }));
  await settle();
  assert.equal(entries().length, 1);
  replica.commitsAtOnce = true;
  replica.commitAll();
  assert.deepEqual([...new Set((await Promise.all(commits)).map((answer) => answer.offset))], [1]);
  assert.deepEqual(
    entries().map((changes) => changes.length),
    [2, 998],
  );
});

test("a lost leadership answers proposed and waiting commits", async () => {
  const { commit, replica, view, entries } = owned();
  await commit(1);
  replica.commitsAtOnce = false;
  const proposed = commit(2);
  await settle();
  const waiting = commit(3);
  await settle();
  view.setLeader(AT, 2, 4);
  replica.stepDown({ nodeId: 2 as never, term: 4 as never });
  replica.failAll(new QuireError("WRITE_OUTCOME_UNKNOWN", "leadership was lost"));
  await refusal("WRITE_OUTCOME_UNKNOWN", () => proposed);
  const error = await refusal("NOT_LEADER", () => waiting);
  assert.equal(error.details["leaderNodeId"], 2);
  assert.equal(entries().length, 2);
});

test("without a quorum a proposed commit has an unknown outcome, and a waiting one is not written", async () => {
  const { commit, replica, clock, entries } = owned();
  await commit(1);
  replica.commitsAtOnce = false;
  const proposed = commit(2);
  await settle();
  const waiting = commit(3);
  for (const each of [proposed, waiting]) each.catch(() => undefined);
  await settle();
  clock.advance(10_100);
  await refusal("WRITE_OUTCOME_UNKNOWN", () => proposed);
  await refusal("QUORUM_UNAVAILABLE", () => waiting);
  replica.commitsAtOnce = true;
  replica.commitAll();
  assert.equal((await commit(4)).offset, 4);
  assert.deepEqual(
    entries().map((changes) => changes.length),
    [2, 1, 1],
  );
});

test("a partition refuses more groups than its limit, and counts those that are not committed yet", async () => {
  const { commit, groups, replica } = owned();
  const names = Array.from({ length: limits.groupsPerPartition + 1 }, (_, n) => `group-${n}`);
  const first = groups.newestGeneration + 1;
  for (const name of names) groups.own(name, replica.replicaSetId, "m");
  replica.commitsAtOnce = false;
  const outcomes = Promise.allSettled(names.map((group, n) => commit(1, { group, generation: first + n })));
  await settle();
  replica.commitsAtOnce = true;
  replica.commitAll();
  const refused = (await outcomes).filter(({ status }) => status === "rejected") as PromiseRejectedResult[];
  assert.deepEqual(
    refused.map(({ reason }) => reason.reason),
    ["QUOTA_EXCEEDED"],
  );
  assert.equal(replica.groupOffsets.size, limits.groupsPerPartition);
});

test("the lag is the age of the oldest unprocessed record, which is read from the log once", async () => {
  const { commit, look, clock, replica } = owned();
  const lagOf = async () => clock.wallMs() - (await look()).lagMs;
  assert.equal(await lagOf(), 1_000, "nothing is processed yet");
  await commit(2);
  replica.isCached = false;
  assert.equal(await lagOf(), 3_000);
  assert.equal(await lagOf(), 3_000);
  assert.equal(replica.diskReads, 1);
  replica.drop(3);
  assert.equal(await lagOf(), 4_000, "deleted records do not count");
  await commit(4);
  assert.equal((await look()).lagMs, 0);
});

test("a query returns the speed of the group, and needs a confirmed leadership", async () => {
  const { commit, look, clock, replica } = owned();
  await commit(1);
  clock.advance(1_000);
  await commit(3);
  assert.equal((await look()).recordsPerSecond, 2);
  replica.readIndexFails = new QuireError("THROTTLED", "too many");
  await refusal("THROTTLED", () => look());
});

test("the offset of a deleted group is hidden at once, and forgotten by an entry once the metadata is complete", async () => {
  const { commit, look, groups, replica, dataPlane, view, entries } = owned();
  await commit(2);
  const tell = async () => {
    dataPlane.leaderships.tick(groupOffsetsModule, replica);
    await settle();
  };
  await tell();
  assert.equal(entries().length, 1, "the group exists");
  groups.delete("billing");
  assert.equal((await look()).offset, undefined);
  view.ready = false;
  await tell();
  assert.equal(replica.groupOffsets.size, 1, "incomplete metadata does not show which groups were deleted");
  view.ready = true;
  await tell();
  assert.deepEqual([replica.groupOffsets.size, entries().length], [0, 2]);
  await tell();
  assert.equal(entries().length, 2);
});

test("a group that is created again inherits no offset from an open transaction of the old one, even after that is forgotten", async () => {
  const { begin, groups, replica, dataPlane, generation } = owned();
  const write = (step: object) =>
    replica.propose(
      { kind: EntryKind.transaction, body: encodeSteps([JSON.stringify({ producerId: 1, epoch: 0, ...step })]) },
      () => {},
    );
  write({ kind: "hold-offset", group: "billing", generation, since: 0, offset: 3 });
  await settle();
  groups.delete("billing");
  dataPlane.leaderships.tick(groupOffsetsModule, replica);
  await settle();
  assert.equal(replica.groupOffsets.size, 0);
  const begun = begin("n", groups.own("billing", replica.replicaSetId, "n"));
  await settle();
  write({ kind: "marker", commit: true });
  assert.equal((await begun).offset, undefined);
});

test("a group that is created again under its old name inherits no offset, even before the old one is forgotten", async () => {
  const { commit, begin, look, groups, replica } = owned();
  await commit(2);
  groups.delete("billing");
  const generation = groups.own("billing", replica.replicaSetId, "n");
  assert.equal((await look()).offset, undefined);
  assert.equal((await begin("n", generation)).offset, undefined);
  assert.equal((await commit(1, { memberId: "n", generation })).offset, 1);
});

test("a first commit without a claim inherits no offset either", async () => {
  const { commit, groups, replica } = owned();
  await commit(2);
  groups.delete("billing");
  const generation = groups.own("billing", replica.replicaSetId, "n");
  assert.equal((await commit(1, { memberId: "n", generation })).offset, 1);
});

test("a full disk does not stop commits of group offsets", async () => {
  const { commit } = owned({ hasRoom: () => false, hasRoomAt: () => false });
  assert.equal((await commit(3)).offset, 3);
});
