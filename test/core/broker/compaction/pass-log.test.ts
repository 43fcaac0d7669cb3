import assert from "node:assert/strict";
import { test } from "node:test";
import type { Turn } from "../../../../src/core/broker/read/read-pace.ts";
import { CompactedCluster, REST_MS } from "./compacted-cluster.ts";

test("a pass waits while the pace withholds its turn, and reports the bytes of each turn", async () => {
  const cluster = await CompactedCluster.start();
  await cluster.write("a=1", "a=2");
  const { pace } = cluster.dataPlane;
  const { promise: granted, resolve: grant } = Promise.withResolvers<void>();
  const bytesByTurn = new Map<Turn | undefined, number>();
  let requests = 0;
  const pass = cluster.compact({
    pace: {
      async turn(...request) {
        requests++;
        await granted;
        return await pace.turn(...request);
      },
      done(turn, bytes) {
        bytesByTurn.set(turn, bytes);
        pace.done(turn, bytes);
      },
    },
  });
  await cluster.replicas.until("the pass asks for a turn", () => requests > 0);
  await cluster.write("b=1");
  await cluster.wait(REST_MS);
  assert.deepEqual([requests, await cluster.read()], [1, ["0:a=1", "1:a=2", "2:b=1"]]);
  grant();
  await pass;
  assert.deepEqual(await cluster.read(), ["1:a=2", "2:b=1"]);
  assert.equal([...bytesByTurn.values()].filter((bytes) => bytes > 0).length, requests);
});
