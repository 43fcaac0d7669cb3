import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import { nodeId, replicaSetId, term } from "../../../src/base/ids.ts";
import { MIB } from "../../../src/base/limits.ts";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { appendEnvelope, heartbeatEnvelope, snapshotEnvelope } from "./peer-arbitraries.ts";
import { connect, killAll, quickTiming, startBroker, startProxy, until } from "./peer-harness.ts";

afterEach(killAll);

const roundsOf = (kind: string, received: readonly { readonly message: { readonly kind: string } }[]): number[] =>
  received
    .map(({ message }) => message)
    .flatMap((message) => (message.kind === kind && "round" in message ? [Number(message.round)] : []));
const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

test("a link comes up on both sides, and the messages of each stream arrive in order", async () => {
  const [a, b] = [await startBroker(1), await startBroker(2)];
  await connect(a, b);
  assert.deepEqual([a.links, b.links], [["up 2 i2"], ["up 1 i1"]]);
  for (const round of upTo(2_000)) {
    assert.ok(a.network.send(b.node, heartbeatEnvelope(round)));
    assert.ok(a.network.send(b.node, appendEnvelope(1_000, round)));
  }
  await until(() => b.received.length === 4_000, "all messages arrive");
  assert.deepEqual(roundsOf("heartbeat", b.received), upTo(2_000));
  assert.deepEqual(roundsOf("append", b.received), upTo(2_000));
});

test("a snapshot of many parts arrives as one, before the appends that follow it", async () => {
  const [a, b] = [await startBroker(1), await startBroker(2)];
  await connect(a, b);
  const snapshot = snapshotEnvelope(6 * MIB + 7);
  assert.ok(a.network.send(b.node, snapshot));
  assert.ok(a.network.send(b.node, appendEnvelope(10, 1)));
  await until(() => b.received.length === 2, "both arrive");
  assert.deepEqual(b.received, [snapshot, appendEnvelope(10, 1)]);
});

test("a new peer receives the time and the disk room, and later each change of the disk room", async () => {
  const [a, b] = [await startBroker(1), await startBroker(2)];
  a.network.announceDiskRoom("low");
  await connect(a, b);
  await until(() => b.network.diskRoomOf(a.node) === "low" && b.clocks.has(a.node), "b receives it");
  assert.ok(b.network.takesRecords(a.node));
  a.network.announceDiskRoom("none");
  await until(() => !b.network.takesRecords(a.node), "b knows that a stores no records");
  assert.deepEqual([b.network.diskRoomOf(b.node), a.network.diskRoomOf(b.node)], ["enough", "enough"]);
  a.network.announceDiskRoom("enough");
  await until(() => b.network.diskRoomOf(a.node) === "enough", "b knows that a has room again");
});

test("a new peer receives all leaderships, and later the changes", async () => {
  const a = await startBroker(1);
  const lead = (set: number, leads = true) => ({ replicaSetId: replicaSetId(set), term: term(set + 1), leads });
  a.network.announceLeaderships([lead(1), lead(2), lead(3)]);
  a.network.announceLeaderships([lead(2, false)]);
  const b = await startBroker(2);
  await connect(a, b);
  await until(() => b.leaderships.some(({ list }) => list.length > 0), "b receives it");
  assert.ok(b.leaderships[0]?.full);
  assert.deepEqual(
    b.leaderships.flatMap(({ list }) => list),
    [lead(1), lead(3)],
  );
  a.network.announceLeaderships([lead(3, false), lead(9)]);
  await until(() => b.leaderships.at(-1)?.full === false, "b receives the change");
  assert.deepEqual(b.leaderships.at(-1), { from: 1, full: false, list: [lead(3, false), lead(9)] });
});

test("a broker knows the feature level of its peer, also after a rollback of the peer", async () => {
  const [a, b] = [await startBroker(1), await startBroker(2, { featureLevel: NEWEST_FEATURE_LEVEL + 1 })];
  await connect(a, b);
  assert.deepEqual(
    [a.featureLevels.get(b.node), b.featureLevels.get(a.node)],
    [NEWEST_FEATURE_LEVEL + 1, NEWEST_FEATURE_LEVEL],
  );
  await b.kill();
  const rolledBack = await startBroker(2, { port: Number(b.address.split(":")[1]) });
  await connect(a, rolledBack);
  assert.equal(a.featureLevels.get(b.node), NEWEST_FEATURE_LEVEL);
});

test("the link to a dead broker goes down at once, and comes up when the broker restarts", async () => {
  const [a, b] = [await startBroker(1), await startBroker(2)];
  await connect(a, b);
  await b.kill();
  await until(() => a.links.length === 2, "the broken connection is noticed");
  assert.equal(a.links[1], "down 2 closed", "not silent, which takes longer to detect");
  assert.equal(a.network.send(b.node, heartbeatEnvelope(1)), false);

  const again = await startBroker(2, { port: Number(b.address.split(":")[1]) });
  await connect(a, again);
  assert.deepEqual(a.links.slice(2), ["up 2 i2"]);
  assert.ok(a.network.send(again.node, heartbeatEnvelope(7)));
  await until(() => again.received.length === 1, "messages arrive again");
});

test("the link to a broker that restarts with another disk goes down before it comes up", async () => {
  const [a, b] = [await startBroker(1), await startBroker(2)];
  await connect(a, b);
  await b.kill();
  const wiped = await startBroker(2, { port: Number(b.address.split(":")[1]), incarnation: "new" });
  await connect(a, wiped);
  assert.deepEqual(a.links, ["up 2 i2", "down 2 closed", "up 2 new"]);
});

test("a link goes down while the peer is silent, and comes up on the same connections with the next message", async () => {
  const [a, b] = [await startBroker(1, { timing: quickTiming }), await startBroker(2, { timing: quickTiming })];
  const [toA, toB] = [await startProxy(a.address), await startProxy(b.address)];
  a.network.setPeers([{ nodeId: b.node, addresses: [toB.address] }]);
  b.network.setPeers([{ nodeId: a.node, addresses: [toA.address] }]);
  await until(() => a.network.isUp(b.node) && b.network.isUp(a.node), "the link is up");
  const before = toA.connections() + toB.connections();
  for (const proxy of [toA, toB]) proxy.hold(true);
  await until(() => a.links.length === 2 && b.links.length === 2, "both links are down");
  assert.deepEqual([a.links[1], b.links[1]], ["down 2 silent", "down 1 silent"]);
  for (const proxy of [toA, toB]) proxy.hold(false);
  await until(() => a.network.isUp(b.node) && b.network.isUp(a.node), "the link is up again");
  assert.equal(toA.connections() + toB.connections(), before);
  for (const proxy of [toA, toB]) proxy.close();
});

test("connections that stay silent are closed and dialled again", async () => {
  const timing = { ...quickTiming, cutMs: 300 };
  const [a, b] = [await startBroker(1, { timing }), await startBroker(2, { timing })];
  const toB = await startProxy(b.address);
  a.network.setPeers([{ nodeId: b.node, addresses: [toB.address] }]);
  b.network.setPeers([{ nodeId: a.node, addresses: [a.address] }]);
  await until(() => a.network.isUp(b.node), "the link is up");
  // This holds only the streams that a opened. The heartbeats of b still arrive, but those of a have no answers.
  toB.hold(true);
  const before = toB.connections();
  await until(() => toB.connections() > before, "a dials again");
  toB.hold(false);
  await until(() => a.network.isUp(b.node) && b.network.isUp(a.node), "the link is up again");
  toB.close();
});

test("a connection that breaks without an error is closed, although small messages keep its stream busy", async (t) => {
  const timing = { ...quickTiming, cutMs: 300 };
  const [a, b] = [await startBroker(1, { timing }), await startBroker(2, { timing })];
  const toB = await startProxy(b.address);
  t.after(() => toB.close());
  a.network.setPeers([{ nodeId: b.node, addresses: [toB.address] }]);
  b.network.setPeers([{ nodeId: a.node, addresses: [a.address] }]);
  await until(() => a.network.isUp(b.node), "the link is up");
  const sender = setInterval(() => a.network.send(b.node, appendEnvelope(100, 1)), 10);
  t.after(() => clearInterval(sender));
  await until(() => b.received.length > 15, "appends arrive");

  toB.holdBusiest();
  await until(() => a.links.includes("down 2 closed"), "the stream is closed");
});

test("a pause of this process does not count as silence of the peer", async () => {
  const [a, b] = [await startBroker(1, { timing: quickTiming }), await startBroker(2, { timing: quickTiming })];
  await connect(a, b);
  for (const { clock } of [a, b]) clock.stall(3 * quickTiming.silentMs);
  a.network.send(b.node, heartbeatEnvelope(1));
  await until(() => b.received.length === 1, "messages arrive again");
  assert.deepEqual([a.links.length, b.links.length], [1, 1]);
});

test("a peer that reads nothing costs a bounded amount of memory, and the control stream still has room", async () => {
  const [a, b] = [await startBroker(1), await startBroker(2)];
  const toB = await startProxy(b.address);
  a.network.setPeers([{ nodeId: b.node, addresses: [toB.address] }]);
  b.network.setPeers([{ nodeId: a.node, addresses: [a.address] }]);
  await until(() => a.network.isUp(b.node), "the link is up");
  toB.hold(true);
  let taken = 0;
  while (taken < 200 && a.network.send(b.node, appendEnvelope(MIB, taken))) taken += 1;
  assert.ok(taken >= 30 && taken < 40, `${taken} MiB were taken`);
  assert.ok(a.network.queuedBytes(b.node) <= 33 * MIB);
  assert.ok(a.network.send(b.node, heartbeatEnvelope(1)), "the control stream has a queue of its own");
  toB.hold(false);
  await until(() => b.received.length === taken + 1, "the accepted messages arrive");
  await until(() => a.network.queuedBytes(b.node) === 0, "the queue is empty");
  assert.deepEqual(roundsOf("append", b.received), upTo(taken));
  toB.close();
});

test("megabytes do not delay a heartbeat", async () => {
  const [a, b] = [await startBroker(1), await startBroker(2)];
  await connect(a, b);
  for (const round of upTo(24)) assert.ok(a.network.send(b.node, appendEnvelope(MIB, round)));
  assert.ok(a.network.send(b.node, heartbeatEnvelope(99)));
  await until(() => b.received.length === 25, "all arrive");
  const overtaken = 24 - b.received.findIndex(({ message }) => message.kind === "heartbeat");
  assert.ok(overtaken >= 12, `the heartbeat overtook ${overtaken} of 24 MiB sent before it`);
});

test("the link to a removed peer goes down, and a new address of a peer is dialled", async () => {
  const [a, b] = [await startBroker(1), await startBroker(2)];
  await connect(a, b);
  a.network.setPeers([]);
  assert.deepEqual(a.links, ["up 2 i2", "down 2 closed"]);
  assert.equal(a.network.send(b.node, heartbeatEnvelope(1)), false);
  await until(() => b.links.includes("down 1 closed"), "the link of b is down too");

  const toB = await startProxy(b.address);
  a.network.setPeers([{ nodeId: b.node, addresses: [toB.address] }]);
  await until(() => a.network.isUp(b.node), "the link is up");
  assert.equal(toB.connections(), 2);
  toB.close();
});

test("a moved peer is found by the address in its Hello, although another node has its old address", async () => {
  const [a, b, other] = [await startBroker(1, { timing: quickTiming }), await startBroker(2), await startBroker(3)];
  await connect(a, b);
  await b.kill();
  const [port] = await freePorts(1);
  const moved = await startBroker(2, { port: port as number, peerAddress: `127.0.0.1:${port}` });
  a.network.setPeers([{ nodeId: b.node, addresses: [other.address] }]);
  moved.network.setPeers([{ nodeId: a.node, addresses: ["127.0.0.1:1", a.address] }]);
  await until(() => a.network.isUp(b.node) && moved.network.isUp(a.node), "the link is up");
  a.network.setPeers([{ nodeId: b.node, addresses: [moved.address] }]);
  assert.deepEqual(
    [a.links, moved.links, other.links],
    [["up 2 i2", "down 2 closed", "up 2 i2"], ["up 1 i1"], []],
    "the link stays up when the metadata has the new address",
  );
});

test("a broker with old metadata links itself to an unknown broker that connects, until that broker is gone", async () => {
  const [port = 0] = await freePorts(1);
  const timing = { ...quickTiming, silentMs: 900, cutMs: 1_000 };
  const lost = await startBroker(1, { timing, admission: { admitsUnknown: () => true } });
  const unknown = await startBroker(2, { timing, port, peerAddress: `127.0.0.1:${port}` });
  unknown.network.setPeers([{ nodeId: lost.node, addresses: [lost.address] }]);
  await until(() => lost.network.isUp(unknown.node), "the link is up");
  lost.network.setPeers([]);
  assert.ok(lost.network.isUp(unknown.node), "older metadata does not end the link");
  await unknown.kill();
  await until(() => [...lost.network.peers].length === 0, "the link is forgotten");
});

test("a removed broker learns of its removal from any broker of the cluster, even at the address of another one", async () => {
  const member = await startBroker(4, {
    admission: { isRemoved: (incarnation) => incarnation === "i1", admitsUnknown: () => true },
  });
  const removed = await startBroker(1);
  removed.network.setPeers([{ nodeId: nodeId(2), addresses: [member.address] }]);
  await until(() => removed.links.includes("removed"), "the broker learns it");
  assert.deepEqual([[...member.network.peers], member.warnings, removed.warnings], [[], [], []]);
});

test("many short delays of this process do not count as silence of the peer either", async () => {
  const [a, b] = [await startBroker(1, { timing: quickTiming }), await startBroker(2, { timing: quickTiming })];
  await connect(a, b);
  a.network.send(b.node, heartbeatEnvelope(1));
  await until(() => b.received.length === 1, "a message arrives");
  for (let delays = 0; delays < 3; delays++) b.clock.stall(quickTiming.silentMs / 2 - quickTiming.heartbeatMs);
  assert.equal(b.links.length, 1);
});
