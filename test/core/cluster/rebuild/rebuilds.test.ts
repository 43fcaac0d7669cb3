import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../../src/base/feature-level.ts";
import type { NodeId } from "../../../../src/base/ids.ts";
import { MetadataState } from "../../../../src/core/cluster/metadata/metadata-state.ts";
import type { Absence } from "../../../../src/core/cluster/rebuild/absence.ts";
import { countAbsence } from "../../../../src/core/cluster/rebuild/count-absence.ts";
import { planRebuild, type RebuildInput } from "../../../../src/core/cluster/rebuild/plan-rebuild.ts";
import { broker, founding, id, node, spec } from "../examples.ts";

const ABSENT = node(3);
const NOTE: Absence = { nodeId: ABSENT, countedMs: 9, delayMs: 9, phase: "rebuilding", moves: 0, obstacles: [] };
const RECORD = { ...founding(1, 2, 3, 4, 5), featureLevel: NEWEST_FEATURE_LEVEL };

/** Returns metadata in which broker 3 is absent, with a topic on brokers 1 to 3. */
function metadataWith(partitions: number): MetadataState {
  const state = new MetadataState(RECORD);
  const placements = Array.from({ length: partitions }, () => [1, 2, 3].map(node));
  state.apply({ kind: "create-topic", topicId: "t", createdMs: 0, spec: spec("orders", partitions, 3), placements });
  state.apply({ kind: "note-absences", absences: [NOTE] });
  return state;
}

const start = (state: MetadataState, ...sets: number[]): unknown =>
  state.apply({
    kind: "start-rebuild",
    targets: sets.map((set) => ({ replicaSetId: id(set), present: [1, 2, 3].map(node), target: [1, 2, 4].map(node) })),
  });
const moveByHand = (state: MetadataState, set: number, target: number[]): unknown =>
  state.apply({ kind: "start-moves", targets: [{ replicaSetId: id(set), target: target.map(node) }] });
const targets = ({ sections }: MetadataState): (string | undefined)[] =>
  sections.topics.all.get("orders")?.assignments.map(({ move }) => move?.target.join()) ?? [];

function plan({ sections }: MetadataState, input: Partial<RebuildInput> = {}) {
  const view = {
    brokers: () => [...sections.brokers.all.values()],
    broker: (nodeId: NodeId) => sections.brokers.all.get(nodeId),
    topics: () => [...sections.topics.all.values()],
    topic: (name: string) => sections.topics.all.get(name),
    isAlive: (nodeId: NodeId) => nodeId !== ABSENT,
    leader: () => undefined,
  };
  const steps = planRebuild({
    view,
    absent: new Set([ABSENT]),
    pinned: new Set(),
    hasRoom: () => true,
    failedReceivers: new Set(),
    ...input,
  });
  for (let pauses = 0; ; pauses++) {
    const step = steps.next();
    if (step.done) return { ...step.value, pauses, stranded: [...(step.value.stranded.get(ABSENT) ?? [])] };
  }
}

test("a rebuild skips what an operator has moved, reordered, pinned or drained since its plan", () => {
  const state = metadataWith(5);
  moveByHand(state, 1, [1, 5, 3]);
  moveByHand(state, 2, [2, 1, 3]);
  state.apply({ kind: "change-balance-notes", pin: [id(3)] });
  start(state, 1, 2, 3, 4);
  state.apply({ kind: "set-broker-state", nodeId: ABSENT, state: "drained" });
  start(state, 5);
  assert.deepEqual(targets(state), ["1,5,3", undefined, undefined, "1,2,4", undefined]);
});

test("a withdrawal leaves the moves to which an operator has given a target", () => {
  const state = metadataWith(2);
  start(state, 1, 2);
  moveByHand(state, 1, [1, 2, 5]);
  state.apply({ kind: "withdraw-rebuild", replicaSetIds: [id(1), id(2)] });
  assert.deepEqual([targets(state), state.sections.rebuilds.isDeclined(ABSENT)], [["1,2,5", undefined], false]);
});

test("a snapshot keeps the count, the marks of the moves, a cancellation, and the claim to a share", () => {
  const before = metadataWith(2);
  start(before, 1, 2);
  before.apply({ kind: "cancel-moves", replicaSetIds: [id(1)] });
  const state = new MetadataState(RECORD);
  state.restore(before.snapshot());
  assert.deepEqual(state.sections.rebuilds.absences, [NOTE]);
  start(state, 1);
  assert.deepEqual(targets(state), [undefined, "1,2,4"]);
  state.apply({ kind: "withdraw-rebuild", replicaSetIds: [id(2)] });
  state.apply({ kind: "note-absences", absences: [] });
  assert.deepEqual(targets(state), [undefined, undefined]);
  assert.deepEqual([[...state.sections.balance.newcomers], state.sections.rebuilds.save()], [[ABSENT], {}]);
});

test("a plan waits for an operator's move, and gives its own move another target only after a long stall", () => {
  const state = metadataWith(3);
  moveByHand(state, 1, [1, 4, 3]);
  start(state, 2);
  const hasRoom = (nodeId: NodeId): boolean => nodeId !== 4;
  const plans = [plan(state, { hasRoom }), plan(state, { hasRoom, failedReceivers: new Set([node(4)]) })];
  assert.deepEqual(
    plans.map((one) => one.targets.map(({ replicaSetId, target }) => `${replicaSetId}: ${target}`)),
    [["3: 1,2,5"], ["2: 1,2,5", "3: 1,2,5"]],
  );
  for (const { stranded } of plans) assert.deepEqual(stranded, [["other-moves", 1]]);
});

test("a plan puts no second replica on a machine, and fills no disk beyond its room", () => {
  const state = metadataWith(3);
  state.apply({
    kind: "register-broker",
    broker: { ...broker(5), machine: "broker-1" },
    featureLevel: NEWEST_FEATURE_LEVEL,
  });
  const partitions = [0, 1, 2].map((partition) => ({ topic: "orders", partition, bytes: 10 }));
  const sized = plan(state, { sizes: { brokers: [{ nodeId: node(4), roomBytes: 25 }], partitions } });
  assert.deepEqual(
    [sized.targets.map(({ target }) => `${target}`), sized.stranded],
    [["1,2,4", "1,2,4"], [["no-room", 1]]],
  );
  state.apply({
    kind: "register-broker",
    broker: { ...broker(4), machine: "broker-2" },
    featureLevel: NEWEST_FEATURE_LEVEL,
  });
  assert.deepEqual(plan(state).stranded, [["no-machine", 3]]);
});

test("a plan spreads the partitions over the spare brokers, and can pause after each", () => {
  const { targets: planned, pauses } = plan(metadataWith(1_000));
  assert.equal(planned.filter(({ target }) => target.includes(node(4))).length, 500);
  assert.ok(pauses >= 1_000);
});

test("a witness's later contact lowers the count, and a silent witness stops it", () => {
  const evidence = { down: [broker(3)], notedMs: 500, elapsedMs: 100, contacts: new Map(), silent: [] };
  const contacts = new Map([[node(2), [{ nodeId: ABSENT, isLinked: false, agoMs: 70 }]]]);
  assert.equal(countAbsence(broker(3), evidence).countedMs, 600);
  assert.equal(countAbsence(broker(3), { ...evidence, contacts }).countedMs, 70);
  const { countedMs, obstacle } = countAbsence(broker(3), { ...evidence, silent: [node(2)] });
  assert.deepEqual([countedMs, obstacle?.reason], [500, "no-answer"]);
});
