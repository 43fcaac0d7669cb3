import assert from "node:assert/strict";
import { test } from "node:test";
import type { BrokerInfo } from "../../../src/core/cluster/view.ts";
import type { MeasureOptions } from "../../../src/server/statistics/plans/measure-cluster.ts";
import { type PreviewGoal, previewMoves } from "../../../src/server/statistics/plans/preview-moves.ts";
import { broker, id, node, rid, spec } from "../../core/cluster/examples.ts";
import { immediateLane } from "../../support/immediate-lane.ts";

/** Returns brokers with the machines that `processes` gives them. */
const brokersOf = (...nodeIds: number[]): BrokerInfo[] =>
  nodeIds.map((nodeId) => ({ ...broker(nodeId), ...(nodeId > 1_000 && { machine: `broker-${nodeId % 1_000}` }) }));

/** Returns the notes of a plan for a cluster with one partition, which is on the brokers of `row`. */
async function notesOf(
  brokers: readonly BrokerInfo[],
  row: readonly number[],
  goal: PreviewGoal,
): Promise<readonly string[]> {
  const partition = {
    partition: 0,
    replicaSetId: id(1),
    replicas: row.map((nodeId, at) => ({ nodeId: node(nodeId), replicaId: rid(at) })),
  };
  const topic = { ...spec("orders", 1, row.length), assignments: [partition] };
  const parts = {
    view: {
      brokers: () => brokers,
      broker: (nodeId: number) => brokers.find((one) => one.nodeId === nodeId),
      topics: () => [topic],
      topic: () => undefined,
      leader: () => undefined,
      isAlive: () => true,
    },
    statistics: { cluster: async () => ({ snapshot: { topics: new Map(), brokers: [] } }) },
  } as unknown as Pick<MeasureOptions, "view" | "statistics">;
  return (await previewMoves({ ...parts, diskLimits: { percentMax: 80, reserveBytes: 0 }, lane: immediateLane }, goal))
    .notes;
}

const removal = (nodeId: number): PreviewGoal => ({ kind: "removal", nodeId: node(nodeId), successor: undefined });
const SHARED =
  "1 partition will have several replicas on one machine, which fail together. To avoid that, add a machine first.";

test("the plan of a removal warns if replicas will share a machine", async () => {
  assert.deepEqual(await notesOf(brokersOf(1, 2, 3, 1001, 1002, 1003), [1, 2, 3], removal(3)), []);
  assert.deepEqual(await notesOf(brokersOf(1, 2, 1001, 1002, 1003), [1, 2, 1003], removal(1003)), [SHARED]);
});

test("the plan for the last broker of a machine counts the replicas that are still on its leaving brokers", async () => {
  const brokers = brokersOf(1, 2, 3, 1001, 1002, 1003).map(
    (one): BrokerInfo => (one.nodeId === 3 ? { ...one, state: "leaving" } : one),
  );
  assert.deepEqual(await notesOf(brokers, [1, 2, 3], removal(1003)), [SHARED]);
});

test("the plan of a removal warns of fewer racks only if the cluster has racks", async () => {
  const brokers = brokersOf(1, 2, 1001, 1002, 1003).map((one) => ({ ...one, rack: `rack-${one.nodeId % 1_000}` }));
  const fewerRacks = "1 partition will be in fewer racks. To avoid that, replace the broker with one in its rack.";
  assert.deepEqual(await notesOf(brokers, [1, 2, 1003], removal(1003)), [SHARED, fewerRacks]);
});

test("the plan for another number of replicas warns if there are fewer machines", async () => {
  const notesFor = (replicas: number) =>
    notesOf(brokersOf(1, 2, 1001, 1002), [1], { kind: "replica-count", topic: "orders", replicas });
  assert.deepEqual(await notesFor(2), []);
  assert.deepEqual(await notesFor(3), ["The 3 replicas of each partition will be on only 2 machines."]);
});
