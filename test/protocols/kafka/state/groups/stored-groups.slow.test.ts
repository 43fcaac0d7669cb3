import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, replicaSetId } from "../../../../../src/base/ids.ts";
import { kafkaGroupLimits } from "../../../../../src/base/limits.ts";
import { finish } from "../../../../../src/base/scheduler/sliced.ts";
import { encodeSteps } from "../../../../../src/core/broker/formats/steps-codec.ts";
import type { GroupStep } from "../../../../../src/protocols/kafka/state/groups/group-steps.ts";
import { StoredGroups } from "../../../../../src/protocols/kafka/state/groups/stored-groups.ts";
import * as fc from "../../../../support/fast-check.ts";

const offsetsOf = (offset: number, metadata = "") => ({
  group: "g",
  nowMs: 1,
  offsets: [{ replicaSetId: replicaSetId(1), offset, leaderEpoch: -1, metadata }],
});
const commit = (offset: number, metadata = ""): GroupStep => ({ kind: "commit", ...offsetsOf(offset, metadata) });
const hold = (producerId: number, offset: number): GroupStep => ({
  kind: "hold",
  producerId,
  epoch: 0,
  ...offsetsOf(offset),
});
const end = (producerId: number, isCommitted: boolean): GroupStep => ({
  kind: "end",
  producerId,
  epoch: 0,
  commit: isCommitted,
});

/** Applies each step as an entry of its own. */
function after(steps: readonly GroupStep[], state = new StoredGroups(), firstIndex = 1): StoredGroups {
  steps.forEach((step, at) =>
    state.apply({ body: encodeSteps([JSON.stringify(step)]), index: logIndex(firstIndex + at) }),
  );
  return state;
}

const offsetAfter = (...steps: GroupStep[]): number | undefined =>
  after(steps).groups.get("g")?.offsets.get(replicaSetId(1))?.offset;

test("a held offset counts only when its transaction commits, and does not replace an offset of a later request", () => {
  assert.equal(offsetAfter(commit(5), hold(1, 9)), 5);
  assert.equal(offsetAfter(commit(5), hold(1, 9), end(1, false)), 5);
  assert.equal(offsetAfter(commit(5), hold(1, 9), end(2, true)), 5);
  assert.equal(offsetAfter(commit(5), hold(1, 9), end(1, true)), 9);
  assert.equal(offsetAfter(hold(1, 9), commit(5), end(1, true)), 5);
  assert.equal(offsetAfter(hold(1, 9), hold(2, 7), end(2, true), end(1, true)), 7);
  assert.ok(after([hold(1, 9), end(1, false)]).isEmpty);
});

test("expiry spares an offset that was committed after its decision, and a deletion takes held offsets too", () => {
  const deletion = { kind: "delete-offsets", group: "g", partitions: [replicaSetId(1)] } as const;
  assert.equal(offsetAfter(commit(5), { ...deletion, throughIndex: 1 }), undefined);
  assert.equal(
    offsetAfter(commit(5), commit(6), { ...deletion, throughIndex: 1 }, { kind: "delete", group: "g", ifUnused: true }),
    6,
  );
  assert.equal(offsetAfter(hold(1, 9), deletion, end(1, true)), undefined);
  assert.equal(offsetAfter(hold(1, 9), { kind: "delete", group: "g", ifUnused: false }, end(1, true)), undefined);
});

test("a full coordinator refuses new offsets, but still replaces those that it has", () => {
  const state = after([commit(1)]);
  const room = kafkaGroupLimits.storedBytesPerCoordinator - state.bytes;
  assert.deepEqual(after([commit(2, "x".repeat(room - 2))], state).results, ["done"]);
  assert.deepEqual(after([{ ...commit(1), group: "other" } as GroupStep], state).results, ["full"]);
  assert.deepEqual([...state.groups.keys()], ["g"]);
  assert.deepEqual(after([commit(3, "y".repeat(room - 2))], state).results, ["done"]);
});

test("a full coordinator lets one transaction at a time replace an offset that it has", () => {
  const state = after([commit(1)]);
  after([commit(2, "x".repeat(kafkaGroupLimits.storedBytesPerCoordinator - state.bytes - 2))], state);
  const resultOf = (step: GroupStep) => after([step], state, 10).results[0];
  assert.deepEqual([hold(1, 9), hold(2, 9), { ...hold(2, 9), group: "new" } as GroupStep].map(resultOf), [
    "done",
    "full",
    "full",
  ]);
  assert.deepEqual([end(1, false), hold(2, 7), end(2, true)].map(resultOf), ["done", "done", "done"]);
  assert.equal(state.groups.get("g")?.offsets.get(replicaSetId(1))?.offset, 7);
});

test("a full coordinator removes a member even if the others then need more room, but takes no new one", () => {
  const members = (put: [string, string][], remove: string[] | "others"): GroupStep => {
    return {
      kind: "members",
      group: "g",
      type: "consumer",
      protocolType: "consumer",
      head: null,
      put,
      remove,
      nowMs: 0,
    };
  };
  const long = "x".repeat(1_000);
  const resultOf = (change: GroupStep) => {
    const state = after([
      members(
        ["m1", "m2"].map((id) => [id, ""]),
        [],
      ),
      commit(1),
    ]);
    after([commit(2, "x".repeat(kafkaGroupLimits.storedBytesPerCoordinator - state.bytes - 2))], state);
    return after([change], state).results[0];
  };
  assert.equal(resultOf(members([["m1", long]], ["m2"])), "done");
  assert.equal(resultOf(members([["m1", long]], "others")), "done");
  assert.equal(resultOf(members([["m1", long]], [])), "full");
  assert.equal(resultOf(members([["m3", long]], ["m1", "m2"])), "full");
});

test("an entry with an unknown or incomplete step stops only its replica", () => {
  for (const json of ['{"kind":"dance"}', '{"kind":"commit"}']) {
    assert.throws(() => new StoredGroups().apply({ body: encodeSteps([json]), index: logIndex(1) }), {
      reason: "LOG_CORRUPT",
    });
  }
});

const group = fc.constantFrom("a", "", "__proto__", 'é "ü"');
const memberId = fc.constantFrom("m1", "m2", "m3");
const partition = fc.integer({ min: 1, max: 3 }).map(replicaSetId);
const transaction = { producerId: fc.nat(2), epoch: fc.nat(1) };
const offset = fc.record({
  replicaSetId: partition,
  offset: fc.nat(),
  leaderEpoch: fc.nat(),
  metadata: fc.string(),
  retentionMs: fc.option(fc.nat(), { nil: undefined }),
});
const someOffsets = { group, nowMs: fc.nat(), offsets: fc.array(offset, { maxLength: 4 }) };
const step: fc.Arbitrary<GroupStep> = fc.oneof(
  fc.record({ kind: fc.constantFrom("commit" as const), ...someOffsets }),
  fc.record({ kind: fc.constantFrom("hold" as const), ...someOffsets, ...transaction }),
  fc.record({ kind: fc.constantFrom("end" as const), commit: fc.boolean(), ...transaction }),
  fc.record(
    {
      kind: fc.constantFrom("delete-offsets" as const),
      group,
      partitions: fc.array(partition),
      throughIndex: fc.nat(40),
    },
    { requiredKeys: ["kind", "group", "partitions"] },
  ),
  fc.record({ kind: fc.constantFrom("delete" as const), group, ifUnused: fc.boolean() }),
  fc.record({
    kind: fc.constantFrom("members" as const),
    group,
    type: fc.constantFrom("classic" as const, "consumer" as const),
    nowMs: fc.nat(),
    protocolType: fc.string(),
    head: fc.string(),
    put: fc.array(fc.tuple(memberId, fc.string()), { maxLength: 3 }),
    remove: fc.oneof(fc.constant("others" as const), fc.array(memberId, { maxLength: 3 })),
  }),
);

test("a replica that starts from a snapshot reaches the same state and the same size as one that applies all steps", async () => {
  const steps = fc.array(step, { maxLength: 30, size: "max" });
  await fc.assert(
    fc.property(steps, steps, (first, second) => {
      const restored = new StoredGroups();
      restored.decode(after(first).encode());
      const whole = after([...first, ...second]);
      after(second, restored, first.length + 1);
      assert.deepEqual([restored.groups, restored.holders, restored.bytes], [whole.groups, whole.holders, whole.bytes]);
    }),
    { seed: 23, numRuns: 200 },
  );
});

test("a large state is written and read in slices, with the same result as at once", () => {
  const members = (member: string): GroupStep => ({
    kind: "members",
    group: "g",
    type: "classic",
    protocolType: "consumer",
    head: {},
    put: [[member, {}]],
    remove: [],
    nowMs: 1,
  });
  const others = Array.from({ length: 100 }, (_, at) => ({ ...commit(at, "x".repeat(4_000)), group: `g${at}` }));
  const state = after([...others, members("a"), commit(5), hold(1, 9), hold(2, 7)]);
  const [expected, { bytes }] = [state.encode(), state];
  const writing = state.encodeInSlices() ?? assert.fail();
  after(
    [members("b"), commit(6), hold(1, 10), end(2, true), { kind: "delete", group: "g0", ifUnused: false }],
    state,
    200,
  );
  assert.equal(finish(writing).toString(), expected.toString());

  const copy = after([{ ...commit(1), group: "former" } as GroupStep]);
  const adopt = finish(copy.decodeInSlices(expected));
  assert.deepEqual([...copy.groups.keys()], ["former"]);
  adopt();
  assert.deepEqual([copy.encode().toString(), copy.bytes, copy.newestPartition], [expected.toString(), bytes, 1]);
});
