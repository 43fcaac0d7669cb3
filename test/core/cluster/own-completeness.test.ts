import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReplicaCondition } from "../../../src/base/cluster/replica-condition.ts";
import { nodeId, type ReplicaSetId } from "../../../src/base/ids.ts";
import { OwnCompleteness } from "../../../src/core/cluster/own-completeness.ts";

type Row = readonly [replicaSet: number, broker: number, condition: ReplicaCondition];

/** Broker 1 in a cluster whose state the test changes. */
function brokerOne(incomplete: readonly Row[]) {
  const state = { incomplete, notReady: undefined as string | undefined };
  const ofCluster = async () => ({
    incomplete: state.incomplete.map(([set, broker, condition]) => ({
      replicaSetId: set as ReplicaSetId,
      nodeId: nodeId(broker),
      condition,
      missing: undefined,
    })),
    remainingMs: new Map(),
  });
  return {
    state,
    own: new OwnCompleteness({ self: nodeId(1), survey: { ofCluster }, notReady: () => state.notReady }),
  };
}

test("a broker has caught up when its own replicas are complete, whatever the others lack", async () => {
  const { state, own } = brokerOne([
    [1, 1, "behind"],
    [2, 1, "snapshot"],
    [1, 2, "down"],
  ]);
  assert.equal(await own.notCaughtUp(), "2 replicas of this broker are not complete yet (behind, snapshot)");
  state.incomplete = [
    [1, 2, "down"],
    [2, 3, "behind"],
  ];
  assert.equal(await own.notCaughtUp(), undefined);
});

test("a replica without a leader is awaited, unless a broker of its replica set is down", async () => {
  const { state, own } = brokerOne([
    [1, 1, "leaderless"],
    [2, 2, "down"],
  ]);
  assert.equal(await own.notCaughtUp(), "1 replica of this broker is not complete yet (leaderless)");
  state.incomplete = [
    [1, 1, "leaderless"],
    [1, 2, "down"],
    [2, 1, "doubt"],
    [2, 2, "down"],
  ];
  assert.equal(await own.notCaughtUp(), undefined);
});

test("a broker that has caught up stays in service when it lags, but must catch up again after it was cut off", async () => {
  const { state, own } = brokerOne([]);
  assert.equal(await own.notCaughtUp(), undefined);
  state.incomplete = [[1, 1, "behind"]];
  assert.equal(await own.notCaughtUp(), undefined);
  state.notReady = "cut off";
  assert.equal(await own.notCaughtUp(), "cut off");
  state.notReady = undefined;
  assert.match((await own.notCaughtUp()) ?? "", /not complete yet \(behind\)/);
});
