import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { NEWEST_FEATURE_LEVEL } from "../../../../src/base/feature-level.ts";
import {
  encodeClusterMembership,
  encodeFoundingRecord,
} from "../../../../src/core/cluster/formation/cluster-membership.ts";
import { decideFormation, type Probed } from "../../../../src/core/cluster/formation/formation-plan.ts";
import { checkPeerList } from "../../../../src/core/cluster/formation/peer-list.ts";
import * as fc from "../../../support/fast-check.ts";
import { broker, founding, node, rid } from "../examples.ts";
import { type CrashPoint, Founders } from "./fake-founders.ts";

const refusal = (reason: string) => (error: unknown) => error instanceof QuireError && error.reason === reason;

test("brokers with the same peer list form one cluster once all of them have started", async () => {
  for (const last of [1, 2, 3]) {
    const net = new Founders(1, 2, 3);
    for (const id of [1, 2, 3]) if (id !== last) await net.at(id).start();
    await net.clock.advance(5_000);
    assert.deepEqual(net.clusterIds(), new Set([undefined]), "no broker founds a cluster without the others");
    await net.at(last).start();
    await net.clock.until(() => net.formed);
    assert.equal(net.clusterIds().size, 1);
    assert.deepEqual(
      [1, 2, 3].map((id) => net.at(id).membership?.metadataReplicaId),
      [1, 2, 3],
    );
    const record = net.at(1).membership?.founding;
    assert.deepEqual([record?.w, record?.r, record?.peerList], [2, 2, "1@host1:9801,2@host2:9801,3@host3:9801"]);
    await net.clock.advance(60_000);
    assert.equal(net.clock.timers, 0);
  }
});

test("a single broker forms a cluster at once, and still belongs to it after a restart", async () => {
  const net = new Founders(1);
  await net.at(1).start();
  await net.clock.settle();
  assert.ok(net.formed);
  const before = net.at(1).disk;
  net.at(1).kill();
  await net.at(1).start();
  await net.clock.settle();
  assert.equal(net.at(1).disk, before);
  assert.ok(net.formed);
});

for (const crash of ["before save", "after save"] as const) {
  for (const victim of [1, 2, 3]) {
    test(`one cluster forms although broker ${victim} crashes ${crash === "before save" ? "before" : "just after"} it has the record on disk`, async () => {
      const net = new Founders(1, 2, 3);
      net.at(victim).crash = crash;
      await net.startAll();
      await net.clock.advance(5_000);
      assert.equal(net.at(victim).formation, undefined, "the broker has crashed");
      if (victim === 1)
        assert.equal(net.at(2).disk, undefined, "the record is sent only after it is on the disk of broker 1");
      await net.at(victim).start();
      await net.clock.until(() => net.formed);
      assert.equal(net.clusterIds().size, 1);
      assert.deepEqual(net.violations, []);
    });
  }
}

test("a founder that missed the founding record gets it from any other founder", async () => {
  const net = new Founders(1, 2, 3);
  net.at(3).crash = "before save";
  await net.startAll();
  await net.clock.until(() => net.at(2).outcome !== undefined);
  net.at(1).kill();
  await net.at(3).start();
  await net.clock.until(() => net.at(3).outcome !== undefined);
  assert.equal(net.at(3).membership?.metadataReplicaId, 3);
});

test("a founder with a new disk joins with a new replica, and founds no second cluster", async () => {
  const net = new Founders(1, 2, 3);
  await net.startAll();
  await net.clock.until(() => net.formed);
  for (const id of [2, 1]) {
    net.at(id).wipe();
    await net.at(id).start();
    await net.clock.advance(5_000);
    if (id === 2) assert.ok((net.at(2).membership?.metadataReplicaId ?? 0) > 100, "the broker has a new replica id");
  }
  assert.equal(net.at(1).disk, undefined, "with two of three disks lost, no quorum can register the broker");
  assert.equal(net.at(2).membership?.founding.clusterId, net.at(3).membership?.founding.clusterId);
  await net.clock.advance(60_000);
  assert.equal(net.at(1).disk, undefined, "the broker founds no other cluster");
});

test("a broker that is removed before it has learnt of its registration gives up", async () => {
  const net = new Founders(1, 2, 3);
  await net.startAll();
  await net.clock.until(() => net.formed);
  net.at(2).wipe();
  net.removed.add(net.at(2).incarnation);
  await net.at(2).start();
  await net.clock.advance(5_000);
  assert.ok(refusal("BROKER_REMOVED")(net.at(2).outcome));
});

test("a founder that lost its disk after sending the record joins the cluster that it founded", async () => {
  const net = new Founders(1, 2, 3);
  net.cut.add("host3:9801");
  await net.at(1).start();
  await net.at(2).start();
  net.cut.clear();
  net.at(3).crash = "before save";
  await net.at(3).start();
  await net.clock.until(() => net.at(2).outcome !== undefined);
  net.at(1).wipe();
  await net.startAll();
  await net.clock.until(() => net.formed);
  assert.equal(net.clusterIds().size, 1);
  assert.ok((net.at(1).membership?.metadataReplicaId ?? 0) > 100);
  assert.equal(net.at(3).membership?.metadataReplicaId, 3);
});

test("a broker refuses a founding record that names another disk", async () => {
  const net = new Founders(1, 2, 3);
  await net.at(2).start();
  const record = encodeFoundingRecord(founding(1, 2, 3));
  await assert.rejects(async () => await net.at(2).formation?.onFound(record), refusal("CLUSTER_MISMATCH"));
  await assert.rejects(
    async () => await net.at(2).formation?.onFound(Buffer.from("garbage")),
    refusal("INVALID_FIELD"),
  );
  await assert.rejects(
    async () => await net.at(2).formation?.onFound(Buffer.from('{"version":7}')),
    refusal("INVALID_FIELD"),
  );
  assert.equal(net.at(2).disk, undefined);
});

test("a member refuses the founding record of another cluster, and accepts its own again", async () => {
  const net = new Founders(1, 2, 3);
  await net.startAll();
  await net.clock.until(() => net.formed);
  const record = net.at(2).membership?.founding;
  assert.ok(record);
  await net.at(2).formation?.onFound(encodeFoundingRecord(record));
  await assert.rejects(
    async () => await net.at(2).formation?.onFound(encodeFoundingRecord({ ...record, clusterId: "another" })),
    refusal("CLUSTER_MISMATCH"),
  );
  assert.deepEqual(net.violations, []);
});

test("two brokers whose disks were swapped refuse to start", async () => {
  const net = new Founders(1, 2, 3);
  await net.startAll();
  await net.clock.until(() => net.formed);
  const [one, two] = [net.at(1), net.at(2)];
  one.kill();
  two.kill();
  [one.disk, two.disk] = [two.disk, one.disk];
  [one.incarnation, two.incarnation] = [two.incarnation, one.incarnation];
  await assert.rejects(one.start(), refusal("DATA_FOLDER_MISMATCH"));
});

test("a damaged membership is refused, not overwritten", async () => {
  const net = new Founders(1);
  net.at(1).disk = Buffer.from("{");
  await assert.rejects(net.at(1).start(), refusal("INVALID_FIELD"));
  net.at(1).disk = Buffer.from(
    encodeClusterMembership({
      founding: founding(1),
      nodeId: node(1),
      incarnation: "disk-1-0",
      metadataReplicaId: rid(1),
    })
      .toString()
      .replace('"version":1', '"version":2'),
  );
  await assert.rejects(net.at(1).start(), /upgrade this broker/);
});

test("different peer lists, wrong addresses and copied disks are reported, and the cluster forms once they are corrected", async () => {
  const net = new Founders(1, 2, 3);
  net.at(3).peers = net.at(3).peers.slice(1);
  await net.startAll();
  await net.clock.advance(3_000);
  assert.match(net.at(1).problems.join(), /broker 3 was started with the peers 2@host2:9801,3@host3:9801/);
  assert.deepEqual(net.clusterIds(), new Set([undefined]));
  net.at(3).kill();
  net.at(3).peers = net.at(1).peers;
  net.at(3).incarnation = net.at(2).incarnation;
  await net.at(3).start();
  await net.clock.advance(3_000);
  assert.match(net.at(1).problems.join(), /brokers 2 and 3 have copies of the same data folder/);
  net.at(3).wipe();
  await net.at(3).start();
  await net.clock.until(() => net.formed);

  const mixed = new Founders(1, 2);
  mixed.at(1).peers = [mixed.at(1).peers[0], { nodeId: node(3), peerAddress: "host2:9801" }].filter(
    (peer) => peer !== undefined,
  );
  await mixed.startAll();
  await mixed.clock.advance(3_000);
  assert.match(mixed.at(1).problems.join(), /the peer list has broker 3 at host2:9801, but broker 2 answers there/);
});

test("an invalid peer list is refused at start", () => {
  const peer = (id: number, peerAddress = `host${id}:9801`) => ({ nodeId: node(id), peerAddress });
  assert.throws(
    () => checkPeerList([peer(1), peer(1, "other:1")], node(1)),
    /node id 1 is given to both host1:9801 and other:1/,
  );
  assert.throws(
    () => checkPeerList([peer(1), peer(2, "host1:9801")], node(1)),
    /host1:9801 is given to both broker 1 and broker 2/,
  );
  assert.throws(() => checkPeerList([peer(1), peer(2)], node(3)), /names brokers 1, 2, but not this one, 3/);
  assert.throws(
    () =>
      checkPeerList(
        [1, 2, 3, 4, 5, 6, 7, 8].map((id) => peer(id)),
        node(1),
      ),
    /the limit is 7/,
  );
});

test("a broker with neither peers nor join is refused", async () => {
  const net = new Founders();
  await assert.rejects(net.add(1).start(), refusal("INVALID_SETTING"));
});

test("a broker joins through any member, also if it crashes in between, and never founds a cluster itself", async () => {
  const net = new Founders(1, 2, 3);
  const late = net.add(4);
  late.join = ["host9:9801", "host2:9801", "host1:9801"];
  await late.start();
  await net.clock.advance(2_000);
  assert.equal(late.formation?.onProbe().state, "joining");
  for (const id of [1, 2, 3]) await net.at(id).start();
  late.crash = "before save";
  await net.clock.advance(5_000);
  assert.equal(late.disk, undefined);
  await late.start();
  await net.clock.until(() => net.formed);
  assert.equal(net.clusterIds().size, 1);
  assert.equal(late.membership?.metadataReplicaId, 101, "two attempts give one registration");
});

test("a joining broker with the node id of a member does not join", async () => {
  const net = new Founders(1);
  await net.startAll();
  await net.clock.until(() => net.formed);
  const twin = net.add(1, "elsewhere:9801");
  twin.incarnation = "another disk";
  twin.join = ["host1:9801"];
  await twin.start();
  await net.clock.advance(3_000);
  assert.match(twin.problems.join(), /a broker with node id 1 is already running at host1:9801/);
  assert.equal(twin.disk, undefined);
});

test("a founder with a new disk joins with the present peer list after all addresses have changed", async () => {
  const net = new Founders(1, 2, 3);
  await net.startAll();
  await net.clock.until(() => net.formed);
  const founders = [1, 2, 3].map((id) => net.at(id));
  const moved = founders.map((founder) => ({ nodeId: founder.nodeId, peerAddress: `moved${founder.nodeId}:9801` }));
  for (const [at, founder] of founders.entries()) {
    founder.kill();
    founder.peers = moved;
    net.all.set(`moved${at + 1}:9801`, founder);
  }
  net.at(3).wipe();
  await net.startAll();
  await net.clock.until(() => net.formed);
  assert.equal(net.clusterIds().size, 1);
});

test("a new broker whose peer list differs from the cluster's is told to use join", async () => {
  const net = new Founders(1, 2, 3);
  await net.startAll();
  await net.clock.until(() => net.formed);
  const late = net.add(4);
  late.peers = [...net.at(1).peers, { nodeId: node(4), peerAddress: late.address }];
  await late.start();
  await net.clock.advance(3_000);
  assert.match(late.problems.join(), /set join instead of peers/);
  assert.equal(late.disk, undefined);
});

test("a broker that is stopped while it waits for others leaves no timer", async () => {
  const net = new Founders(1, 2);
  await net.at(1).start();
  await net.clock.advance(1_000);
  net.at(1).kill();
  await net.clock.advance(5_000);
  assert.equal(net.clock.timers, 0);
});

type Step = {
  readonly id: number;
  readonly what: "start" | "kill" | "wipe" | "cut" | "heal";
  readonly crash: CrashPoint;
  readonly ms: number;
};
const steps: fc.Arbitrary<Step[]> = fc.array(
  fc.record({
    id: fc.integer({ min: 1, max: 3 }),
    what: fc.constantFrom(
      "start" as const,
      "start" as const,
      "kill" as const,
      "wipe" as const,
      "cut" as const,
      "heal" as const,
    ),
    crash: fc.constantFrom("before save" as const, "after save" as const, undefined, undefined),
    ms: fc.constantFrom(0, 0, 60, 300, 1_500),
  }),
  { maxLength: 16 },
);

test("after any crashes and at most one lost disk, all brokers are in one cluster, and no disk has changed clusters", async () => {
  await fc.assert(
    fc.property(steps, async (list) => {
      const net = new Founders(1, 2, 3);
      let wiped = false;
      for (const { id, what, crash, ms } of list) {
        const founder = net.at(id);
        if (what === "start" && founder.formation === undefined) {
          founder.crash = crash;
          await founder.start();
        } else if (what === "kill") founder.kill();
        else if (what === "cut") net.cut.add(founder.address);
        else if (what === "heal") net.cut.delete(founder.address);
        else if (what === "wipe" && !wiped) {
          wiped = true;
          founder.wipe();
        }
        await net.clock.advance(ms);
      }
      net.cut.clear();
      for (const founder of net.all.values()) founder.crash = undefined;
      await net.startAll();
      await net.clock.until(() => net.formed, 30_000);
      assert.equal(net.clusterIds().size, 1);
      assert.deepEqual(net.violations, []);
      const record = net.at(1).membership?.founding;
      for (const founder of net.all.values()) {
        const named = record?.founders.find(
          (other) => other.nodeId === founder.nodeId && other.incarnation === founder.incarnation,
        );
        const own = founder.membership?.metadataReplicaId ?? 0;
        assert.ok(
          named === undefined ? own > 100 : own === named.replicaId,
          "a founder's replica belongs to a founder's disk",
        );
      }
    }),
    { numRuns: 200 },
  );
});

test("founders with join addresses found a cluster only if none answers there", () => {
  const peers = [1, 2].map((id) => ({ nodeId: node(id), peerAddress: `host${id}:9801` }));
  const answer = { featureLevel: NEWEST_FEATURE_LEVEL, founders: "1@host1:9801,2@host2:9801" };
  const other: Probed = {
    nodeId: node(2),
    peerAddress: "host2:9801",
    answer: { ...answer, broker: broker(2, "empty 2"), state: "empty" },
  };
  const stepWith = (atJoin: Probed["answer"]): string =>
    decideFormation({
      self: broker(1, "empty 1"),
      peers,
      probed: [other, { nodeId: undefined, peerAddress: "host4:9801", answer: atJoin }],
    }).kind;
  const four = { ...answer, broker: broker(4), founders: "" };
  assert.equal(stepWith({ ...four, state: "formed", foundingRecord: encodeFoundingRecord(founding(1, 2)) }), "join");
  assert.equal(stepWith({ ...four, state: "joining" }), "found");
  assert.equal(stepWith(undefined), "found");
});

test("founders that are emptied one after the other create a cluster, although a member of the former one has called", async () => {
  const net = new Founders(1, 2, 3);
  await net.startAll();
  await net.clock.until(() => net.formed);
  const former = net.at(1).membership?.founding.clusterId;
  for (const id of [1, 2]) net.at(id).wipe();
  await net.startAll();
  for (const id of [1, 2]) net.at(id).formation?.onCall(net.at(3).address);
  await net.clock.advance(5_000);
  net.at(3).wipe();
  await net.clock.advance(5_000);
  await net.startAll();
  await net.clock.advance(5_000);
  assert.ok(net.formed, net.at(1).problems.at(-1));
  assert.deepEqual([net.clusterIds().size, net.clusterIds().has(former)], [1, false]);
});
