import assert from "node:assert/strict";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import { nodeId, replicaId } from "../../../src/base/ids.ts";
import { silentLogger } from "../../../src/base/ports.ts";
import { systemClock, systemRandom } from "../../../src/base/system-ports.ts";
import type { BrokerInfo } from "../../../src/core/cluster/view.ts";
import { GrpcFormationPeers } from "../../../src/core/links/grpc-formation-peers.ts";
import { PeerClient } from "../../../src/core/links/peer-client.ts";
import { createPeerHandlers, type PeerAdmin } from "../../../src/core/links/peer-handlers.ts";
import { encodePeerMessage, PROTOCOL_VERSION } from "../../../src/core/links/peer-message-codec.ts";
import { PeerNetwork } from "../../../src/core/links/peer-network.ts";
import { peerService } from "../../../src/core/links/peer-service.ts";
import { BrokerCredentials } from "../../../src/node/broker-credentials.ts";
import { openBidi } from "../../../src/wire/call.ts";
import { dial, dialWith } from "../../../src/wire/channel/grpc-channel.ts";
import { peerChannelOptions, peerServerOptions } from "../../../src/wire/channel-options.ts";
import { bindServer, GrpcServer } from "../../../src/wire/server/grpc-server.ts";
import type { PortTls } from "../../../src/wire/tls/tls-gate.ts";
import type { CertificateFiles } from "../../support/certificates.ts";
import { TurnClock } from "../../support/turn-clock.ts";
import { until } from "../../support/until.ts";
import { foreign, materialOf, ours } from "../../wire/tls/tls-fixture.ts";
import { quickTiming } from "./peer-harness.ts";

const info = (id: number): BrokerInfo => ({
  nodeId: nodeId(id),
  incarnation: `i${id}`,
  address: "a:1",
  peerAddress: "p:1",
  rack: "",
});
const identity = (id: number) => ({
  nodeId: nodeId(id),
  clusterId: "c",
  incarnation: `i${id}`,
  peerAddress: "",
  featureLevel: NEWEST_FEATURE_LEVEL,
});
const nothing = (): undefined => undefined;

/** Starts the port of broker 1, of whose cluster brokers 1 and 2 are members. Without `files`, the port has no TLS. */
async function serve(context: TestContext, files: CertificateFiles | undefined) {
  const [failures, registered] = [[] as string[], [] as number[]];
  const events = {
    onMessage: nothing,
    onPeerUp: nothing,
    onPeerDown: nothing,
    onLeaderships: nothing,
    onNote: nothing,
    onClock: nothing,
    onRemoved: nothing,
  };
  const admission = { isRemoved: () => false, admitsUnknown: () => false };
  const timing = { ...quickTiming, handshakeMs: 60_000 };
  const network = new PeerNetwork({
    self: identity(1),
    events,
    admission,
    dial,
    clock: new TurnClock(),
    random: systemRandom,
    logger: silentLogger,
    timing,
  });
  const admin = {
    registerBroker: async (broker: BrokerInfo) => ({ metadataReplicaId: replicaId(registered.push(broker.nodeId)) }),
  } as unknown as PeerAdmin;
  const onFailure = (_address: string, why: string): number => failures.push(why);
  const tls: PortTls | undefined = files && {
    audience: "brokers",
    source: { material: materialOf(files) },
    acceptsPlaintext: false,
    clock: systemClock,
    onFailure,
  };
  const server = new GrpcServer(peerServerOptions, tls && { tls });
  const handlers = createPeerHandlers({
    formation: {
      onProbe: () => ({ broker: info(1), featureLevel: NEWEST_FEATURE_LEVEL, state: "empty", founders: "" }),
      onFound: async () => {},
    },
    ...{
      network: () => network,
      admin: () => admin,
      isMember: (id) => id <= 2,
      peers: { forwardRegister: () => assert.fail() },
    },
    ...{ controllerPeerAddress: nothing, completeness: nothing, moves: nothing, statistics: nothing },
  });
  server.addService(peerService, handlers);
  context.after(() => {
    network.stop();
    server.forceShutdown();
  });
  return { address: `127.0.0.1:${await bindServer(server, "127.0.0.1:0", "peerListen")}`, failures, registered };
}

function dialer(context: TestContext, files: CertificateFiles) {
  const [source, failures] = [{ material: materialOf(files) }, [] as string[]];
  const dialTls = dialWith(
    new BrokerCredentials({ source, clock: systemClock, onFailure: (_address, why) => failures.push(why) }),
  );
  const client = new PeerClient(dialTls, systemClock, { verifiesNodes: true });
  context.after(() => client.close());
  return { source, failures, dialTls, peers: new GrpcFormationPeers(client) };
}

test("a broker talks only to a broker of its authority, and to the expected one", async (context) => {
  for (const [files, expected] of [
    [foreign.broker(1), /no authority in tls\.caFile has issued the certificate/],
    [ours.user("ada"), /does not permit this use/],
    [await ours.issue({ broker: 1, expiresInMs: -5_000 }), /has expired/],
    [ours.broker(3), /the certificate is that of broker 3, not of broker 1/],
    [undefined, /not use TLS/],
  ] as const) {
    const { peers, failures } = dialer(context, ours.broker(2));
    await assert.rejects(peers.probe((await serve(context, files)).address, 1), {
      reason: "BROKER_UNREACHABLE",
      message: expected,
    });
    assert.match(failures[0] ?? "", expected);
  }
});

test("the certificate need not name the address, and a connection to any broker is not reused for a certain one", async (context) => {
  const { address } = await serve(context, await ours.issue({ broker: 1, hosts: ["elsewhere.example"] }));
  const { peers } = dialer(context, ours.broker(2));
  await peers.probe(address);
  await peers.probe(address, 1);
  await assert.rejects(peers.probe(address, 3), /that of broker 1, not of broker 3/);
});

test("both sides report a refused certificate, and the same channel connects after a renewal", async (context) => {
  const server = await serve(context, ours.broker(1));
  const { dialTls, source, failures } = dialer(context, await ours.issue({ broker: 2, expiresInMs: -5_000 }));
  const channel = dialTls(server.address, peerChannelOptions);
  context.after(() => channel.close());
  const connects = (): Promise<boolean> =>
    channel.ready(Date.now() + 60_000).then(
      () => true,
      () => false,
    );
  assert.equal(await connects(), false);
  await until(() => failures.length > 0);
  assert.match(failures[0] ?? "", /its log says whether it has refused this broker's certificate/);
  assert.equal(server.failures[0], "the certificate or its authority has expired");
  source.material = materialOf(ours.broker(2));
  await until(connects);
});

test("a broker without TLS learns what to change", async (context) => {
  const client = new PeerClient(dial, systemClock);
  context.after(() => client.close());
  const { address } = await serve(context, ours.broker(1));
  await assert.rejects(new GrpcFormationPeers(client).probe(address), {
    reason: "ENCRYPTION_REQUIRED",
    message: /set its tls\.mode to prefer or require/,
  });
});

test("a broker registers only itself, unless it is a member that forwards a registration", async (context) => {
  const { address, registered } = await serve(context, ours.broker(1));
  const [member, newcomer] = [dialer(context, ours.broker(2)).peers, dialer(context, ours.broker(3)).peers];
  const mismatch = {
    reason: "CLUSTER_MISMATCH",
    message: /claims to be broker \d, but its certificate is that of broker \d/,
  };
  await assert.rejects(newcomer.register(address, info(2)), mismatch);
  await assert.rejects(newcomer.forwardRegister(address, info(2), 1), mismatch);
  await assert.rejects(member.register(address, info(4)), mismatch);
  await newcomer.register(address, info(3));
  await member.forwardRegister(address, info(4), 1);
  assert.deepEqual(registered, [3, 4]);
});

test("a link is refused if its Hello names another broker than its certificate", async (context) => {
  const channel = dialer(context, ours.broker(3)).dialTls(
    (await serve(context, ours.broker(1))).address,
    peerChannelOptions,
  );
  context.after(() => channel.close());
  const refusalOf = async (claimed: number): Promise<string> => {
    const stream = openBidi(channel, peerService.Control).resume();
    stream.write(
      encodePeerMessage({ hello: { protocolVersion: PROTOCOL_VERSION, ...identity(claimed), toNodeId: 1 } }),
    );
    return String((await once(stream, "error"))[0]);
  };
  assert.match(await refusalOf(2), /claims to be broker 2, but its certificate is that of broker 3/);
  assert.match(await refusalOf(3), /does not know yet that broker 3 belongs to this cluster/);
});

const ofMachine = (broker: number) => ours.issue({ broker, coversMachine: true });

test("a certificate that does not name its machine is valid for one node id", async (context) => {
  const { address, registered } = await serve(context, ours.broker(1));
  const { peers } = dialer(context, ours.broker(2));
  await assert.rejects(peers.probe(address, 1001), /that of broker 1, not of broker 1001/);
  await assert.rejects(peers.register(address, info(1002)), /claims to be broker 1002/);
  assert.deepEqual(registered, []);
});

test("the certificate of a machine is valid for its further brokers, and for no others", async (context) => {
  const { address, registered } = await serve(context, await ofMachine(1));
  const { peers } = dialer(context, await ofMachine(2));
  await peers.probe(address, 2001);
  await assert.rejects(peers.probe(address, 1002), /that of broker 1, not of broker 1002/);
  await peers.register(address, info(1002));
  for (const other of [1003, 64_002])
    await assert.rejects(peers.register(address, info(other)), { reason: "CLUSTER_MISMATCH" });
  const further = dialer(context, await ofMachine(1002)).peers;
  for (const other of [2, 2002])
    await assert.rejects(further.register(address, info(other)), { reason: "CLUSTER_MISMATCH" });
  assert.deepEqual(registered, [1002]);
});
