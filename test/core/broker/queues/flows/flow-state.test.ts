import assert from "node:assert/strict";
import { test } from "node:test";
import { checkFlowLink, type FlowLink, flowLimits, ON_FAILURE } from "../../../../../src/base/queues/flow-link.ts";
import { BLOCKED_MS, type JobEnd, MISSING } from "../../../../../src/core/broker/queues/flows/flow-job.ts";
import { FlowState } from "../../../../../src/core/broker/queues/flows/flow-state.ts";
import { QueueState } from "../../../../../src/core/broker/queues/state/queue-state.ts";
import { lowerFlowLimits } from "../../../../support/lower-flow-limits.ts";
import { Partition } from "../state/partition.ts";

const relative = (node: number, onFailure = 0) => ({ topic: "jobs", partition: 0, node, onFailure });
const PARENT: FlowLink = {
  flowId: "f",
  node: 0,
  group: "g",
  parent: null,
  children: [relative(1), relative(2, ON_FAILURE.indexOf("ignore"))],
};
const CHILD: FlowLink = { flowId: "f", node: 1, group: "g", parent: relative(0), children: [] };

/** The parent has offset 0, and its first child offset 1. */
function withFlow() {
  const partition = new Partition();
  partition.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
  partition.append(2, [{ flow: PARENT }, { position: 1, flow: CHILD, jobId: "ä" }]);
  const flows = partition.machine.stateOf(FlowState);
  /** Returns the due time of the parent. */
  const report = (position: number, end: Partial<JobEnd>, nowMs = 5): number => {
    partition.step({
      kind: "flow-ends",
      nowMs,
      ends: [[0, position, { ...MISSING, state: "done", version: 1, ...end }]],
    });
    const times: number[] = [];
    partition.state.marks.forEach(0, 1, ({ timeMs }) => times.push(timeMs));
    return times[0] ?? 0;
  };
  return { partition, flows, report, parent: flows.jobs.get(0) ?? assert.fail() };
}

test("a repeated report counts once, and a parent becomes due once, with results that no longer change", () => {
  const { report, parent } = withFlow();
  assert.deepEqual([report(0, { result: "MQ==" }), report(0, { result: "Mg==" })], [BLOCKED_MS, BLOCKED_MS]);
  assert.deepEqual([report(1, { state: "dead" }, 7), report(1, { version: 3 }, 9)], [7, 7]);
  assert.deepEqual(
    parent.childEnds.map((end) => end?.result || end?.state),
    ["MQ==", "dead"],
  );
});

test("a late report of a dead letter does not undo its retry", () => {
  const { report, parent } = withFlow();
  report(0, { state: "pending", version: 2 });
  report(0, { state: "dead", version: 1 });
  assert.equal(parent.fatal, 0);
  report(0, { state: "dead", version: 3 });
  assert.equal(parent.fatal, 1);
});

test("a child keeps the result of the attempt that has counted, also through a snapshot", () => {
  const { partition, flows, report } = withFlow();
  partition.step({ kind: "grant", group: 1, lease: 2, worker: "w", leaseMs: 1_000, offsets: [1] });
  partition.step({ kind: "settle", group: 1, lease: 2, ending: "done", offsets: [1, 1], results: ["MQ==", "Mg=="] });
  partition.step({ kind: "settle", group: 1, lease: 1, ending: "done", offsets: [1], results: ["Mw=="] });
  assert.equal(flows.jobs.get(1)?.endIn(1)?.result, "MQ==");
  report(1, { state: "dead", error: "é" });
  const { machine } = new Partition();
  machine.restore(partition.machine.snapshot());
  const restored = machine.stateOf(FlowState);
  assert.deepEqual([restored.jobs, restored.bytes, restored.blocked.list(0, 9)], [flows.jobs, flows.bytes, [0]]);
});

test("after an abort, the id of a flow leads to its next attempt, and forgotten jobs take no memory", () => {
  const { partition, flows } = withFlow();
  assert.equal(flows.find(PARENT)?.offset, 0);
  partition.append(1, [{ flow: PARENT }]);
  partition.state.omit(0, 2);
  assert.equal(flows.find(PARENT)?.offset, 2);
  partition.step({ kind: "flow-forget", offsets: [2] });
  assert.deepEqual([flows.find(PARENT), flows.bytes, flows.isEmpty], [undefined, 0, true]);
});

test("a result beyond the memory of a partition fails its parent with the limit", () => {
  const { partition, flows, parent } = withFlow();
  flows.receive(
    [[0, 0, { ...MISSING, state: "done", result: "x".repeat(flowLimits.keptBytes) }]],
    5,
    partition.state.marks,
  );
  assert.equal(parent.fatal, 1);
  assert.match(parent.childEnds[0]?.error ?? "", /limit of 134217728 bytes/);
});

test("a parent knows a child only in the topic and partition that it names, and no link can form a cycle", () => {
  const { parent } = withFlow();
  assert.deepEqual(
    [relative(2), { ...relative(2), topic: "other" }, { ...relative(2), partition: 1 }].map((each) =>
      parent.positionOf(each),
    ),
    [1, -1, -1],
  );
  assert.throws(() => checkFlowLink({ ...CHILD, children: [relative(0)] }), /flow.children.node is 0/);
  assert.throws(() => checkFlowLink({ ...CHILD, parent: relative(1) }), /flow.parent.node is 1/);
});

test("a parent that is forgotten while it is blocked does not stay blocked for a later group", () => {
  const { partition, report } = withFlow();
  partition.step({ kind: "flow-forget", offsets: [0] });
  assert.ok(report(0, {}) < BLOCKED_MS);
});

test("a full backlog gives further jobs no marks, until the leader has read them from the log", (t) => {
  const { partition } = withFlow();
  lowerFlowLimits(t, { admittedBytes: 1, backlogJobs: 1 });
  partition.step({ kind: "flow-backlog" });
  for (const flowId of ["a", "b", "", "c", "d"])
    partition.append(1, [flowId === "" ? { dueMs: 5_000 } : { flow: { ...CHILD, flowId }, priority: 3 }]);
  const copy = new Partition();
  copy.machine.restore(partition.machine.snapshot());
  for (const each of [partition, copy]) {
    const marked = (): number[] => {
      const offsets: number[] = [];
      each.state.marks.forEach(2, 9, ({ offset }) => offsets.push(offset));
      return offsets;
    };
    assert.deepEqual([marked(), each.state.flowEntries.backlog?.tail], [[2, 4], { from: 3, to: 7 }]);
    const step = { kind: "flow-mark", to: 6, jobs: [3, 5].map((offset) => [offset, 3, 0, 0, 0] as const) } as const;
    each.step(step);
    each.step(step);
    each.step({ kind: "flow-load", nowMs: 1, offsets: [2, 3, 5], rows: "" });
    const { backlog } = each.state.flowEntries;
    assert.deepEqual(
      [marked(), backlog?.tail, backlog?.mayHave("c"), backlog?.mayHave("d")],
      [[2, 3, 4, 5], { from: 6, to: 7 }, false, true],
    );
  }
  assert.deepEqual(copy.state.encode(), partition.state.encode());
});

test("a snapshot has the backlog and the deleted groups, and a log without their steps gets neither", (t) => {
  const { partition, parent } = withFlow();
  lowerFlowLimits(t, { admittedBytes: 1 });
  partition.append(1, [{ flow: { ...CHILD, flowId: "old" } }]);
  assert.doesNotMatch(String(partition.state.encode()), /groupNames|Backlog/);
  partition.step({ kind: "flow-backlog" });
  partition.append(1, [{ flow: { ...CHILD, flowId: "new" } }]);
  partition.step({ kind: "name-group", group: 1, name: "g" });
  partition.step({ kind: "end", group: 1 });
  const { machine } = new Partition();
  machine.restore(partition.machine.snapshot());
  const { backlog: flowBacklog, groupNames } = machine.stateOf(QueueState).flowEntries;
  assert.deepEqual(
    [
      flowBacklog?.offsets.list(0, 9),
      flowBacklog?.mayHave("new"),
      flowBacklog?.mayHave("old"),
      groupNames.deletedGroupOf(parent),
    ],
    [[3], true, false, 1],
  );
});
