import assert from "node:assert/strict";
import { test } from "node:test";
import { tokenQueue } from "../../src/api/queues/job-token.ts";
import type { ClusterView } from "../../src/core/cluster/view.ts";

const clusterIn = (heldTokens: string[]) =>
  tokenQueue({ clusterId: "abcdefghij" } as ClusterView, 1, heldTokens).cluster;

test("new tokens name the cluster", () => {
  assert.equal(clusterIn([]), "abcdefgh");
});

test("a worker keeps the form of the tokens that it holds", () => {
  assert.equal(clusterIn(["1.0.7.0"]), undefined);
  assert.equal(clusterIn(["1.0.7.0.abcdefgh"]), "abcdefgh");
});
