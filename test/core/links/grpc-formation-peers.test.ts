import assert from "node:assert/strict";
import { after, test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import { nodeId, replicaId } from "../../../src/base/ids.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import type { ProbeAnswer } from "../../../src/core/cluster/formation/formation-types.ts";
import type { BrokerInfo } from "../../../src/core/cluster/view.ts";
import { GrpcFormationPeers } from "../../../src/core/links/grpc-formation-peers.ts";
import { PeerClient } from "../../../src/core/links/peer-client.ts";
import { createPeerHandlers, type PeerHandlersOptions } from "../../../src/core/links/peer-handlers.ts";
import { peerService } from "../../../src/core/links/peer-service.ts";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { peerServerOptions } from "../../../src/wire/channel-options.ts";
import { GrpcServer } from "../../../src/wire/server/grpc-server.ts";
import { listen } from "./peer-harness.ts";

const broker = (id: number): BrokerInfo => ({
  nodeId: nodeId(id),
  incarnation: `i${id}`,
  address: `a${id}:1`,
  peerAddress: `p${id}:1`,
  rack: "",
});
const client = new PeerClient(dial, systemClock);
const peers = new GrpcFormationPeers(client);
after(() => client.close());

async function withService(
  options: Partial<PeerHandlersOptions>,
  run: (address: string) => Promise<void>,
): Promise<void> {
  const server = new GrpcServer(peerServerOptions);
  const defaults: PeerHandlersOptions = {
    formation: {
      onProbe: () => ({ broker: broker(1), featureLevel: 2, state: "empty", founders: "1@p1:1" }),
      onFound: async () => {},
    },
    network: () => undefined,
    admin: () => undefined,
    controllerPeerAddress: () => undefined,
    isMember: () => true,
    completeness: () => undefined,
    moves: () => undefined,
    statistics: () => undefined,
    peers,
  };
  server.addService(peerService, createPeerHandlers({ ...defaults, ...options }));
  const port = await listen(server, 0);
  try {
    await run(`127.0.0.1:${port}`);
  } finally {
    server.forceShutdown();
  }
}

const noOtherChanges = {
  changeGroup: (): never => assert.fail("no group changes"),
  deleteGroup: (): never => assert.fail("no group is deleted"),
  recordProducerUse: (): never => assert.fail("no producer is used"),
};
const reasonIs = (reason: string) => (thrown: unknown) => thrown instanceof QuireError && thrown.reason === reason;
const onFound = async (): Promise<void> => {};

test("the answer to a probe arrives unchanged in every formation state", async () => {
  const answers: readonly ProbeAnswer[] = [
    { broker: broker(1), featureLevel: 1, state: "empty", founders: "1@a:1,2@b:1" },
    { broker: { ...broker(2), rack: "r" }, featureLevel: 2, state: "joining", founders: "" },
    {
      broker: broker(3),
      featureLevel: 3,
      state: "formed",
      founders: "1@a:1",
      clusterId: "c",
      foundingRecord: Buffer.from("record"),
    },
  ];
  for (const answer of answers) {
    await withService({ formation: { onProbe: () => answer, onFound } }, async (address) =>
      assert.deepEqual(await peers.probe(address), answer),
    );
  }
});

test("a founding record arrives, and a refusal keeps its reason", async () => {
  const records: string[] = [];
  const formation = {
    onProbe: (): never => assert.fail("nobody probes"),
    async onFound(record: Buffer) {
      if (record.toString() === "bad") throw new QuireError("CLUSTER_MISMATCH", "not for this broker");
      records.push(record.toString());
    },
  };
  await withService({ formation }, async (address) => {
    await peers.found(address, Buffer.from("good"));
    await assert.rejects(peers.found(address, Buffer.from("bad")), reasonIs("CLUSTER_MISMATCH"));
  });
  assert.deepEqual(records, ["good"]);
});

test("a registration is forwarded to the controller and not further", async () => {
  const notLeader = {
    ...noOtherChanges,
    registerBroker: async () => {
      throw new QuireError("NOT_LEADER", "elsewhere");
    },
  };
  const registered: [BrokerInfo, number][] = [];
  const controller = {
    ...noOtherChanges,
    async registerBroker(info: BrokerInfo, featureLevel: number) {
      registered.push([info, featureLevel]);
      return { metadataReplicaId: replicaId(42) };
    },
  };
  await withService({ admin: () => controller }, (controllerAddress) =>
    withService({ admin: () => notLeader, controllerPeerAddress: () => controllerAddress }, async (address) => {
      assert.deepEqual(await peers.register(address, broker(5)), { metadataReplicaId: 42 });
    }),
  );
  assert.deepEqual(registered, [[broker(5), NEWEST_FEATURE_LEVEL]]);

  // Each of two brokers takes the other one for the controller.
  let asked = 0;
  const confused = {
    ...noOtherChanges,
    registerBroker: async () => {
      asked += 1;
      throw new QuireError("NOT_LEADER", "elsewhere");
    },
  };
  let other = "";
  const options = { admin: () => confused, controllerPeerAddress: () => other };
  await withService(options, async (address) => {
    other = address;
    await assert.rejects(peers.register(address, broker(5)), reasonIs("NOT_LEADER"));
  });
  assert.equal(asked, 2);
});

test("a broker without a cluster registers no broker, and a refusal names the invalid field", async () => {
  await withService({}, async (address) => {
    await assert.rejects(peers.register(address, broker(5)), reasonIs("NOT_READY"));
    for (const wrong of [
      { nodeId: nodeId(0) },
      { nodeId: nodeId(70_000) },
      { incarnation: "" },
      { address: "" },
      { peerAddress: "" },
    ]) {
      await assert.rejects(peers.register(address, { ...broker(5), ...wrong }), reasonIs("INVALID_FIELD"));
    }
  });
  await assert.rejects(peers.probe("127.0.0.1:1"), reasonIs("BROKER_UNREACHABLE"));
});
