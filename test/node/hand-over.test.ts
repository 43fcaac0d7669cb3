import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId, replicaId } from "../../src/base/ids.ts";
import { successorOf, transferToBest } from "../../src/node/hand-over.ts";
import { FakeView } from "../support/fake-view.ts";

test("a broker that stops hands its leadership to its own machine only if no other voter is connected", () => {
  const view = new FakeView(1);
  const voters = [1, 2, 3].map((id) => ({ nodeId: nodeId(id), replicaId: replicaId(id) }));
  // Broker 2 has more of the log than broker 3.
  const leader = {
    configuration: { voters, learners: [] },
    commitIndex: 10,
    matchOf: (id: number) => 12 - id,
    progressOf: () => undefined,
  } as unknown as Parameters<typeof successorOf>[0];
  const successor = (): number | undefined => successorOf(leader, nodeId(1), view)?.nodeId;
  assert.equal(successor(), 2);
  view.setMachine(2, "broker-1");
  assert.equal(successor(), 3);
  view.setAlive(3, false);
  assert.equal(successor(), 2);
});

test("a broker that stops does not hand its leadership to the replica of a replaced disk", () => {
  const voters = [1, 2, 3].map((id) => ({ nodeId: nodeId(id), replicaId: replicaId(id) }));
  const configuration = { voters, learners: [{ nodeId: nodeId(2), replicaId: replicaId(4) }] };
  const leader = {
    configuration,
    commitIndex: 10,
    matchOf: () => 10,
    progressOf: () => undefined,
  } as unknown as Parameters<typeof successorOf>[0];
  assert.equal(successorOf(leader, nodeId(1), new FakeView(1))?.nodeId, 3);
});

test("a broker that stops skips replicas in doubt, also one whose doubt shows only during the transfer", async () => {
  const voters = [1, 2, 3, 4].map((id) => ({ nodeId: nodeId(id), replicaId: replicaId(id) }));
  const view = new FakeView(1);
  view.setAlive(4, true);
  const asked: number[] = [];
  const leader = {
    configuration: { voters, learners: [] },
    commitIndex: 10,
    matchOf: () => 10,
    progressOf: (id: number) => ({ isInDoubt: id === 2 || (id === 3 && asked.includes(3)) }),
    transfer: async (id: number) => asked.push(id) > 0 && id === 4,
  } as unknown as Parameters<typeof successorOf>[0];
  assert.deepEqual([await transferToBest(leader, nodeId(1), view), asked], [true, [3, 4]]);
});
