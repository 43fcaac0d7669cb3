/** Reads from the follower in the client's rack. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { nodeId, offset, term } from "../../../src/base/ids.ts";
import { ErrorCode } from "../../../src/protocols/kafka/protocol/error-codes.ts";
import { FetchClient } from "../../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import { KafkaCluster } from "../../../src/protocols/kafka/tools/wire-client/kafka-cluster.ts";
import { callUnary } from "../../../src/wire/call.ts";
import { fetchService } from "../../../src/wire/services.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { cutOff } from "./cut-off.ts";
import { followerBytes, RackStage, rackOf } from "./rack-stage.ts";
import { assertBetween, GROUP, SECOND_MS } from "./scenario.ts";

const AT = { topic: "jobs", partition: 0 };
const REFUSED = { reason: /^(NOT_LEADER|LEADER_UNKNOWN)$/ };

/** Returns `served`, or the reason with which a broker's own replica refuses a read. */
function verdictOf(broker: SimBroker, from = 0, rack = rackOf(broker)): string {
  try {
    (broker.routing ?? assert.fail()).dataPlane.reader({ ...AT, rack }, offset(from)).close();
    return "served";
  } catch (thrown) {
    return (thrown as { reason: string }).reason;
  }
}

const fetchAt = (broker: SimBroker, waitMsMax = 0) =>
  (broker.routing ?? assert.fail()).dataPlane.fetch(
    { ...AT, rack: rackOf(broker), offset: offset(0), bytesMin: 1, bytesMax: 1, waitMsMax },
    new AbortController().signal,
  );

test("readers, consumers, Fetch and Follow get all records in their rack, also from a partition that slept", () =>
  RackStage.run(async (stage) => {
    const { scenario, near, leader } = stage;
    await stage.send(3);
    await scenario.sleep(4 * SECOND_MS);
    assert.equal(stage.replicaOn(near).ticking, false);
    const values = await stage.readTwice();
    const { topic, process } = await stage.connectNear();
    const consumed: number[] = [];
    await topic.consume(GROUP, ({ value }) => void consumed.push(value), { from: "earliest" });
    assert.equal(await stage.sourceOfNext(values), "follower");
    assert.equal(await stage.sourceOfNext(() => consumed), "follower");
    const channel = scenario.network.portsOf(process).dial(near.address, {});
    const fetched = await callUnary(channel, fetchService.Fetch, { ...AT, rack: rackOf(near) });
    assert.deepEqual([fetched.nextOffset, fetched.leader?.nodeId], [5, leader.nodeId]);
    assert.equal(stage.crossedBytes, 0);
    const replicated = near.metrics.count("quire_rack_bytes_total", { traffic: "replication", rack: "other" });
    assert.equal(followerBytes(near), 4 * replicated);
  }));

test("a broker without a replica reads for its clients from a follower in their rack, or else from the leader", () =>
  RackStage.run(async (stage) => {
    const { scenario, near } = stage;
    const beside = scenario.join(near.nodeId + 3, { through: 1 });
    await scenario.until(() => beside.routing?.view.ready && beside.routing.view.isAlive(nodeId(near.nodeId)));
    await stage.send();
    const channel = scenario.network.portsOf(stage.client.process).dial(beside.address, {});
    const fetch = (from: number) =>
      callUnary(channel, fetchService.Fetch, { ...AT, offset: from, maxWaitMs: 500, rack: rackOf(near) });
    assert.equal((await fetch(0)).nextOffset, 1);
    assert.deepEqual([followerBytes(near) > 0, stage.crossedBytes], [true, 0]);
    await assert.rejects(fetch(9), { reason: "OFFSET_OUT_OF_RANGE" });
  }));

test("a follower delays a record or a transaction by one hop more than the leader, and its readers cost nothing later", () =>
  RackStage.run(async (stage) => {
    const { scenario, client, near, leader } = stage;
    const HOP_MS = 10;
    for (const one of scenario.brokers)
      for (const other of scenario.brokers)
        scenario.network.link(one.machine.name, other.machine.name).extraDelayMs = HOP_MS;
    const arrivedMs = { leader: 0, follower: 0 };
    const reading = client.topic.read({ from: "earliest" });
    void (async () => {
      for await (const _ of reading) arrivedMs.leader = scenario.nowMs;
    })();
    await stage.read({ from: "earliest" }, () => {
      arrivedMs.follower = scenario.nowMs;
    });
    const addedHops = async (write: () => Promise<unknown>): Promise<number> => {
      await write();
      await scenario.sleep(SECOND_MS);
      return (arrivedMs.follower - arrivedMs.leader) / HOP_MS;
    };
    // The count of readers outlasts its period while they wait.
    for (let round = 0; round < 150; round++) await client.topic.offsets("latest").then(() => scenario.sleep(50));
    for (let round = 0; round < 3; round++) assertBetween(await addedHops(() => stage.send()), 0.5, 1.5);
    // The marker travels to the followers and back before its commit.
    assertBetween(await addedHops(() => client.quire.transaction((tx) => void tx.send(client.topic, 0))), 2.5, 4.5);
    const hasReaders = (broker: SimBroker) =>
      stage.replicaOn(leader).progressOf(stage.replicaOn(broker).replicaId)?.hasReaders;
    assert.deepEqual([hasReaders(near), hasReaders(stage.controller)], [true, undefined]);
    assert.ok(
      stage.replicaOn(near).log.readCached(stage.replicaOn(near).commitIndex, stage.replicaOn(near).commitIndex, 1),
    );
    stage.replicaOn(stage.controller).noteReader();
    await scenario.until(() => stage.send(3).then(() => hasReaders(stage.controller)));
    await scenario.until(() => stage.send(3).then(() => !hasReaders(stage.controller)));
  }));

test("a follower leaves other racks and offsets outside its log to the leader", () =>
  RackStage.run(async (stage) => {
    const { scenario, client, near, leader } = stage;
    await stage.send(3);
    await client.topic.trim(0, 1);
    await scenario.sleep(SECOND_MS);
    assert.deepEqual(
      [0, 1, 3, 4].map((from) => verdictOf(near, from)),
      ["NOT_LEADER", "served", "served", "NOT_LEADER"],
    );
    assert.equal(verdictOf(near, 1, rackOf(leader)), "NOT_LEADER");
    const { topic } = await stage.connectNear();
    const reading = topic.read({ from: { offset: 0 }, outOfRange: "error" });
    await assert.rejects(reading[Symbol.asyncIterator]().next(), { reason: "OFFSET_OUT_OF_RANGE" });
  }));

test("a follower serves nothing that is not committed", () =>
  RackStage.run(
    async ({ scenario, client, near, leader, controller }) => {
      cutOff(scenario, controller, [leader]);
      void client.topic.send(0).catch(() => undefined);
      assert.deepEqual((await fetchAt(near, 300)).frames, []);
      assert.deepEqual([verdictOf(near, 1), verdictOf(near, 2)], ["served", "NOT_LEADER"]);
    },
    { writeQuorum: 3, readQuorum: 2 },
  ));

const FAULTS: Record<string, (stage: RackStage) => () => void> = {
  "has lost the controller": (stage) => stage.cutNearOffFrom(stage.controller),
  "stores nothing more": (stage) => stage.drop("append", stage.near),
  "cannot read its disk": (stage) => {
    const { log } = stage.replicaOn(stage.near);
    const readCached = log.readCached.bind(log);
    log.readCached = (from, through, bytesMax, detail) => {
      if (detail === "outline") return readCached(from, through, bytesMax, detail);
      throw new QuireError("LOG_CORRUPT", "the disk has failed");
    };
    return () => {
      log.readCached = readCached;
    };
  },
};

for (const [fault, begin] of Object.entries(FAULTS)) {
  test(`readers leave a follower that ${fault}, and return, without a gap or a repeat`, () =>
    RackStage.run(async (stage) => {
      const values = await stage.readTwice();
      assert.equal(await stage.sourceOfNext(values), "follower");
      const repair = begin(stage);
      await stage.scenario.sleep(3 * SECOND_MS);
      assert.equal(await stage.sourceOfNext(values), "leader");
      await assert.rejects(fetchAt(stage.near), REFUSED);
      repair();
      await stage.scenario.sleep(8 * SECOND_MS);
      const crossed = stage.crossedBytes;
      assert.equal(await stage.sourceOfNext(values), "follower");
      assert.equal(stage.crossedBytes, crossed);
    }));
}

test("a reader leaves a follower that is cut off from its leader, killed, paused or out of reach, and returns", () =>
  RackStage.run(async (stage) => {
    const { scenario, near } = stage;
    const values = await stage.read();
    const { faults: network } = scenario.network;
    const faults = [
      [() => network.partition([near.machine.name], [stage.leader.machine.name]), () => network.heal()],
      [() => near.process?.die(), () => near.start()],
      [() => near.process?.pause(), () => near.process?.resume()],
      [() => network.partition([near.machine.name], ["client-2"]), () => network.heal()],
    ];
    for (const [begin, repair] of faults) {
      await stage.untilFollowerServes(() => values);
      begin?.();
      // A broker that only the client cannot reach is noticed after `silenceMs`.
      await stage.sourceOfNext(() => values, 15 * SECOND_MS);
      // The follower's count proves nothing here: it may still write to the connection that the client has left.
      const crossedBytes = stage.crossedBytes;
      await stage.sourceOfNext(() => values);
      assert.ok(stage.crossedBytes > crossedBytes);
      repair?.();
    }
    await stage.untilFollowerServes(() => values);
  }));

test("a follower ends its waiting reads when its sleeping leader loses the quorum", () =>
  RackStage.run(
    async ({ scenario, near, leader, controller }) => {
      const waiting = fetchAt(near, 5 * SECOND_MS);
      cutOff(scenario, controller, [leader]);
      await assert.rejects(waiting, REFUSED);
    },
    { writeQuorum: 3, readQuorum: 2 },
  ));

test("readers do not use a follower with an old term", () =>
  RackStage.run(async (stage) => {
    const leader = stage.replicaOn(stage.near).leader ?? assert.fail();
    Object.defineProperty(stage.replicaOn(stage.near), "leader", { value: { ...leader, term: term(leader.term - 1) } });
    const values = await stage.readTwice();
    await stage.scenario.sleep(100);
    assert.equal(await stage.sourceOfNext(values), "leader");
  }));

test("a table loads from the leader, and then follows in its rack", () =>
  RackStage.run(
    async (stage) => {
      await stage.send(3);
      const table = await (await stage.connectNear()).topic.table();
      assert.deepEqual([table.size, followerBytes(stage.near)], [3, 0]);
      await stage.scenario.sleep(SECOND_MS);
      await stage.send();
      await table.sync();
      assert.deepEqual([table.size, followerBytes(stage.near) > 0], [4, true]);
    },
    { settings: { cleanup: "compact" } },
  ));

test("a Kafka leader refers a consumer to the follower in its rack, and serves it for a while after it has come back", () =>
  RackStage.run(async (stage) => {
    const { scenario, client, near, leader } = stage;
    const { connectSocket } = scenario.network.portsOf(client.process);
    const access = { clientId: "test", timeoutMs: 5_000, tls: undefined, login: undefined };
    const { brokers } = new KafkaCluster({ ...access, brokers: [], clock: client.process.clock, connectSocket });
    const fetch = async ({ machine }: SimBroker, fetchOffset: number, currentLeaderEpoch = -1, maxVersion = 12) => {
      const partitions = [{ partition: 0, fetchOffset, currentLeaderEpoch, partitionMaxBytes: 1_000 }];
      const request = { replicaId: -1, maxWaitMs: 0, minBytes: 1, maxBytes: 1_000, rackId: rackOf(near) };
      const topics = [{ topic: AT.topic, partitions }];
      const answer = await brokers.send(`${machine.name}:9092`, FetchClient, { ...request, topics }, { maxVersion });
      const { errorCode, preferredReadReplica, records } = answer.responses[0]?.partitions[0] ?? assert.fail();
      if (errorCode !== 0) return errorCode;
      return records?.length ? "records" : `broker ${preferredReadReplica}`;
    };
    const referral = `broker ${near.nodeId}`;
    await stage.send(2);
    assert.equal(await fetch(leader, 9), ErrorCode.OFFSET_OUT_OF_RANGE);
    assert.equal(await fetch(leader, 0, -1, 11), "records", "a client like KafkaJS would not come back");
    assert.equal(await fetch(leader, 0), referral);
    assert.equal(await fetch(near, 0), "records");
    assert.equal(await fetch(near, 9), ErrorCode.NOT_LEADER_OR_FOLLOWER);
    assert.equal(await fetch(near, 0, stage.replicaOn(near).term + 1), ErrorCode.NOT_LEADER_OR_FOLLOWER);
    assert.equal(await fetch(stage.controller, 0), ErrorCode.NOT_LEADER_OR_FOLLOWER);
    assert.equal(await fetch(leader, 0), "records");
    await scenario.sleep(SECOND_MS);
    assert.equal(await fetch(leader, 0), referral);
    stage.drop("append", near);
    await stage.send();
    await fetch(leader, 1);
    await scenario.sleep(2 * SECOND_MS);
    assert.equal(await fetch(leader, 1), "records");
  }));
