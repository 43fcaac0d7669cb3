import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { nodeId, replicaSetId } from "../../../src/base/ids.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import type { GroupChange, GroupInfo } from "../../../src/core/cluster/group-info.ts";
import { MetadataState } from "../../../src/core/cluster/metadata/metadata-state.ts";
import { ControllerGroups } from "../../../src/core/links/controller-groups.ts";
import { GrpcFormationPeers } from "../../../src/core/links/grpc-formation-peers.ts";
import { PeerClient } from "../../../src/core/links/peer-client.ts";
import { createPeerHandlers } from "../../../src/core/links/peer-handlers.ts";
import { peerService } from "../../../src/core/links/peer-service.ts";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { peerServerOptions } from "../../../src/wire/channel-options.ts";
import { GrpcServer } from "../../../src/wire/server/grpc-server.ts";
import { FakeView } from "../../support/fake-view.ts";
import { refusal } from "../../support/refusals.ts";
import { founding, node, spec } from "../cluster/examples.ts";
import { change, member } from "../cluster/group-examples.ts";
import { listen } from "./peer-harness.ts";

/** Broker 1 sends changes to broker 2, the controller, which has a real state of the cluster metadata. */
async function startPair(context: TestContext) {
  const state = new MetadataState(founding(1, 2, 3));
  state.apply({
    kind: "create-topic",
    topicId: "t",
    createdMs: 0,
    spec: spec("orders", 4),
    placements: Array(4).fill([1, 2, 3].map(node)),
  });
  const there = {
    registerBroker: (): never => assert.fail("nobody registers"),
    recordProducerUse: (): never => assert.fail("no producer is used"),
    changeGroup: async (step: GroupChange) => state.apply({ kind: "change-group", change: step }).result as GroupInfo,
    deleteGroup: async (name: string, version?: number) => {
      state.apply({ kind: "delete-group", name, ...(version !== undefined && { expectedVersion: version }) });
    },
  };
  const server = new GrpcServer(peerServerOptions);
  const formation = { onProbe: (): never => assert.fail("nobody probes"), onFound: async () => {} };
  const peerClient = new PeerClient(dial, systemClock);
  const peers = new GrpcFormationPeers(peerClient);
  const options = {
    formation,
    network: () => undefined,
    admin: () => there,
    controllerPeerAddress: () => undefined,
    isMember: () => true,
    completeness: () => undefined,
    moves: () => undefined,
    statistics: () => undefined,
    peers,
  };
  server.addService(peerService, createPeerHandlers(options));
  const port = await listen(server, 0);
  const view = new FakeView(1, [
    { nodeId: nodeId(1), incarnation: "1", address: "a:1", peerAddress: "p:1", rack: "" },
    { nodeId: nodeId(2), incarnation: "2", address: "a:2", peerAddress: `127.0.0.1:${port}`, rack: "" },
  ]);
  view.controller = nodeId(2);
  const local = {
    changeGroup: (): never => assert.fail("another broker is the controller"),
    deleteGroup: (): never => assert.fail("the same"),
  };
  const groups = new ControllerGroups({ view, local, peerClient });
  context.after(() => {
    peerClient.close();
    server.forceShutdown();
  });
  return { state, groups, server, view };
}

test("a broker knows the changed group from the controller's answer, before it applies the cluster metadata", async (context) => {
  const { state, groups } = await startPair(context);
  let group: GroupInfo | undefined;
  const steps: Partial<GroupChange>[] = [
    { entered: [member("a"), member("b")] },
    { assigned: [["a", [replicaSetId(1), replicaSetId(2)]]], topics: ["orders"] },
    { coordinator: nodeId(2) },
    { left: ["a"], assigned: [["b", [replicaSetId(1)]]] },
  ];
  for (const step of steps) {
    group = await groups.changeGroup(change(group, step), group);
    assert.deepEqual(group, state.sections.groups.all.get("billing"));
  }
});

test("the controller's refusals keep their reasons, and it also deletes groups", async (context) => {
  const { groups } = await startPair(context);
  const group = await groups.changeGroup(change(undefined, { entered: [member("a")] }), undefined);
  await refusal("CONFLICT", () => groups.changeGroup(change(undefined), undefined));
  await refusal("CONFLICT", () => groups.changeGroup(change(group, { assigned: [["a", [replicaSetId(77)]]] }), group));
  await refusal("GROUP_NOT_EMPTY", () => groups.deleteGroup("billing"));
  const empty = await groups.changeGroup(change(group, { left: ["a"] }), group);
  await refusal("CONFLICT", () => groups.deleteGroup("billing", empty.version - 1));
  await groups.deleteGroup("billing", empty.version);
  await refusal("GROUP_NOT_FOUND", () => groups.deleteGroup("billing"));
});

test("without an answer from the controller, the outcome is unknown", async (context) => {
  const { groups, server } = await startPair(context);
  server.forceShutdown();
  await refusal("WRITE_OUTCOME_UNKNOWN", () => groups.changeGroup(change(undefined), undefined));
});
