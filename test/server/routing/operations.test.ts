import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../src/base/ids.ts";
import type { MoveProgress } from "../../../src/core/cluster/move-info.ts";
import type { ClusterView, TopicPartition } from "../../../src/core/cluster/view.ts";
import { cancelMoves, movePage } from "../../../src/server/routing/operations/moves.ts";
import type { OperationsAdmin } from "../../../src/server/routing/operations/operations-admin.ts";
import { setBrokerState } from "../../../src/server/routing/operations/set-broker-state.ts";
import { noOperationsAdmin } from "../../support/no-operations.ts";

const move = (topic: string, partition: number, from: number, to: number): MoveProgress => ({
  ...{ topic, partition, present: [nodeId(from), nodeId(9)], target: [nodeId(to), nodeId(9)] },
  ...{ phase: "copying", bytes: { total: 10, missing: 4 }, obstacle: undefined },
});
const moves = [move("a", 2, 1, 4), move("a", 10, 2, 5), move("b", 0, 3, 6)];
const names = (list: readonly TopicPartition[]): string[] =>
  list.map(({ topic, partition }) => `${topic}/${partition}`);

function recordingAdmin(calls: unknown[]): OperationsAdmin {
  return {
    ...noOperationsAdmin,
    listMoves: async () => ({ moves, bytesPerSecond: 0 }),
    setBrokerState: async () => {},
    changeBalanceNotes: async (change) => void calls.push(change),
    cancelMoves: async (partitions) => {
      calls.push(partitions === "all" ? partitions : names(partitions));
      return 1;
    },
  };
}

test("pages of moves continue after the last partition, and each has the totals of all", () => {
  const page = (after: TopicPartition | undefined) =>
    movePage({ moves, bytesPerSecond: 0 }, { topic: undefined, partition: undefined, after, count: 1 });
  const pages = [page(undefined), page(moves[0]), page(moves[1])];
  assert.deepEqual(names(pages.flatMap((one) => one.moves)), names(moves));
  assert.deepEqual(
    pages.map(({ hasMore, totals }) => `${hasMore} ${totals.moves} ${totals.missingBytes}`),
    ["true 3 12", "true 3 12", "false 3 12"],
  );
});

test("a cancellation first declines the share and the relief that would start its moves again", async () => {
  const calls: unknown[] = [];
  const routing = { view: { broker: () => undefined }, operationsAdmin: recordingAdmin(calls) };
  assert.deepEqual(await cancelMoves(routing, { topic: "a", partition: undefined }), { cancelled: 1, continuing: 1 });
  assert.deepEqual(calls, [{ served: [4, 5], declineReliefs: [1, 2] }, ["a/2", "a/10"]]);
});

test("the end of a removal cancels the moves off that broker, and the end of a drain cancels none", async () => {
  const calls: unknown[] = [];
  for (const state of ["drained", "leaving"]) {
    const view = { broker: () => ({ state }) } as unknown as ClusterView;
    await setBrokerState(
      { view, operationsAdmin: recordingAdmin(calls) },
      { nodeId: nodeId(2), state: "active", successor: undefined },
    );
  }
  assert.deepEqual(calls, [["a/10"]]);
});
