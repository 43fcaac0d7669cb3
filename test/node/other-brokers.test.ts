import assert from "node:assert/strict";
import { test } from "node:test";
import type { ProbeAnswer } from "../../src/core/cluster/formation/formation-types.ts";
import { registerElsewhere } from "../../src/node/other-brokers.ts";
import { broker, rid } from "../core/cluster/examples.ts";

test("a broker does not register with another cluster that has taken the address of a former broker", async () => {
  const registeredAt: string[] = [];
  const formationPeers = {
    probe: async (address: string): Promise<ProbeAnswer> => {
      const clusterId = address === broker(1).peerAddress ? "another" : "ours";
      return {
        state: "formed",
        broker: broker(1),
        featureLevel: 6,
        founders: "",
        clusterId,
        foundingRecord: Buffer.alloc(0),
      };
    },
    register: async (address: string) => {
      registeredAt.push(address);
      return { metadataReplicaId: rid(3) };
    },
  };
  const view = { clusterId: "ours", brokers: () => [broker(1), broker(2), broker(3)] };
  await registerElsewhere(broker(3), { view, config: { join: [], peers: [] }, formationPeers });
  assert.deepEqual(registeredAt, [broker(2).peerAddress]);
});
