import assert from "node:assert/strict";
import { test } from "node:test";
import { lostIncarnation } from "../../../src/core/cluster/lost-broker.ts";
import { createInternalTopic } from "../../../src/server/routing/internal-topics.ts";
import type { Routing } from "../../../src/server/routing/routing.ts";

async function replicasWith(incarnations: readonly string[]): Promise<number | undefined> {
  const brokers = incarnations.map((incarnation, at) => ({ nodeId: at + 1, incarnation }));
  const requests: { replicas: number }[] = [];
  const routing = {
    view: { brokers: () => brokers },
    admin: { createTopic: (request: { replicas: number }) => requests.push(request) },
  };
  await createInternalTopic(routing as unknown as Routing, { name: "coordinators", partitions: 1 });
  return requests[0]?.replicas;
}

test("the topic of the coordinators needs no broker that a recovery has declared lost", async () => {
  assert.equal(await replicasWith(["a", "b", "c", "d", "e"]), 5);
  assert.equal(await replicasWith(["a", "b", "c", "d", lostIncarnation("cluster", 5)]), 3);
});
