import assert from "node:assert/strict";
import { test } from "node:test";
import { tokenQueue } from "../../src/api/queues/job-token.ts";
import type { ClusterView } from "../../src/core/cluster/view.ts";

const clusterIn = (featureLevel: number, heldTokens: string[]) =>
  tokenQueue({ featureLevel, clusterId: "abcdefghij" } as ClusterView, 1, heldTokens).cluster;

test("new tokens name the cluster from feature level 11", () => {
  assert.deepEqual([clusterIn(10, []), clusterIn(11, [])], [undefined, "abcdefgh"]);
});

test("a worker keeps the form of the tokens that it holds, whichever level its new broker knows", () => {
  assert.equal(clusterIn(11, ["1.0.7.0"]), undefined);
  assert.equal(clusterIn(10, ["1.0.7.0.abcdefgh"]), "abcdefgh");
});
