/** Reads from a follower, together with changes of the cluster and with other features. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId, offset } from "../../../src/base/ids.ts";
import type { ReadOptions, Topic } from "../../../src/client/index.ts";
import { ReadMetrics } from "../../../src/core/broker/read/read-metrics.ts";
import { brokerConfigs } from "../../../src/testing/broker-configs.ts";
import { MemoryCluster } from "../../../src/testing/memory-cluster.ts";
import { callUnary } from "../../../src/wire/call.ts";
import { fetchService, produceService, transactionService } from "../../../src/wire/services.ts";
import { leaderOf } from "../../testing/support.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { followerBytes, RackStage, rackOf } from "./rack-stage.ts";
import { assertBetween, MINUTE_MS, numbers, SECOND_MS } from "./scenario.ts";

const AT = { topic: "jobs", partition: 0 };

async function join({ scenario }: RackStage, id: number): Promise<SimBroker> {
  const broker = scenario.join(id, { through: 1 });
  await scenario.until(() => broker.routing?.view.ready && scenario.controller?.routing?.view.isAlive(nodeId(id)));
  return broker;
}

async function move({ scenario, client, leader }: RackStage, brokers: readonly SimBroker[]): Promise<void> {
  const target = brokers.map((broker) => broker.nodeId);
  await client.quire.admin.startMoves([{ ...AT, target }]);
  await scenario.sleep(100);
  await scenario.until(() => leader.routing?.view.partition(AT)?.move === undefined);
}

async function readToEnd(topic: Topic<number>, options: ReadOptions = {}): Promise<number[]> {
  const values: number[] = [];
  for await (const { value } of topic.read({ from: "earliest", to: "latest", ...options })) values.push(value);
  return values;
}

test("a program that fetches seldom is not left with a follower that lags", () =>
  RackStage.run(async (stage) => {
    const { scenario, client, near } = stage;
    const channel = scenario.network.portsOf(client.process).dial(near.address, {});
    const fetch = () => callUnary(channel, fetchService.Fetch, { ...AT, rack: rackOf(near) });
    assert.equal((await fetch()).nextOffset, 0);
    stage.drop("append", near);
    await stage.send();
    await scenario.sleep(7 * SECOND_MS);
    assert.equal((await fetch()).nextOffset, 1);
  }));

test("a reader stays away from a follower that is in doubt after a power cut, until the doubt has ended", () =>
  RackStage.run(
    async (stage) => {
      const { scenario, near, leader } = stage;
      const values = await stage.read();
      assert.equal(await stage.sourceOfNext(() => values), "follower");
      const answerQueries = stage.drop("tail-query", leader);
      near.machine.losePower();
      near.start();
      await scenario.sleep(5 * SECOND_MS);
      assert.equal(await stage.sourceOfNext(() => values), "leader");
      await scenario.sleep(SECOND_MS);
      const { replicaId, current } = stage.replicaOn(near);
      assert.deepEqual([stage.replicaOn(leader).progressOf(replicaId)?.isInDoubt, current], [true, true]);
      const referral = () =>
        leader.routing?.dataPlane.referral({ ...AT, offset: offset(0), bytesMax: 1, rack: rackOf(near) });
      assert.equal(referral(), undefined);
      answerQueries();
      await stage.untilFollowerServes(() => values);
      assert.equal(referral()?.follower, near.nodeId);
    },
    { settings: { flush: "interval" } },
  ));

test("a reader leaves a follower that is cut off together with its sleeping leader, which is then replaced", () =>
  RackStage.run(async (stage) => {
    const { scenario, near, leader, controller } = stage;
    const others = [controller, await join(stage, leader.nodeId + 3), await join(stage, controller.nodeId + 3)];
    await stage.client.topic.update({ replicas: 5 });
    await scenario.until(() => stage.replicaOn(leader).configuration.voters.length === 5);
    await move(stage, [leader, near, ...others]);
    const values = await stage.read();
    await stage.untilFollowerServes(() => values);
    await scenario.until(() => !stage.replicaOn(near).ticking);
    const names = (brokers: readonly SimBroker[]): string[] => brokers.map(({ machine }) => machine.name);
    scenario.network.faults.partition(names([leader, near]), names(others));
    await scenario.until(() => others.some((broker) => stage.replicaOn(broker).serving));
    assert.equal(await stage.sourceOfNext(() => values), "leader");
    await scenario.until(() => !stage.replicaOn(near).isInStep, 3 * SECOND_MS);
  }));

test("a Follow stream leaves a follower that has lost only its link to the leader", () =>
  RackStage.run(async (stage) => {
    const values = await stage.readTwice();
    assert.equal(await stage.sourceOfNext(values), "follower");
    stage.cutNearOffFrom(stage.leader);
    assert.equal(await stage.sourceOfNext(values, 20 * SECOND_MS), "leader");
  }));

test("readers continue at the new replica in their rack after theirs has moved, and at the leader without one", () =>
  RackStage.run(async (stage) => {
    const { scenario, near, leader, controller } = stage;
    const beside = await join(stage, near.nodeId + 3);
    const values = await stage.readTwice();
    assert.equal(await stage.sourceOfNext(values), "follower");
    await Promise.all([move(stage, [leader, beside, controller]), stage.send(20)]);
    await scenario.sleep(2 * SECOND_MS);
    const [crossed, served] = [stage.crossedBytes, followerBytes(near)];
    await stage.sourceOfNext(values);
    assert.deepEqual([stage.crossedBytes, followerBytes(near)], [crossed, served]);
    await move(stage, [leader, controller, await join(stage, controller.nodeId + 3)]);
    await stage.sourceOfNext(values, SECOND_MS);
    assert.ok(stage.crossedBytes > crossed);
  }));

test("a follower filters, hides open and aborted transactions, and keeps to a quota", () =>
  RackStage.run(async (stage) => {
    const { scenario, client } = stage;
    await Promise.all(numbers(30).map((value) => client.topic.send(value, { key: value === 7 ? "seven" : "other" })));
    const values = await stage.read({ from: { offset: 30 } });
    const channel = scenario.network.portsOf(client.process).dial(stage.leader.address, {});
    const { producerId } = await callUnary(channel, transactionService.RegisterProducer, { timeoutMs: MINUTE_MS });
    const batch = { ...AT, records: [{ value: Buffer.from("-1") }], producerId };
    const { participant = 0 } = await callUnary(channel, produceService.Append, { ...batch, transactional: true });
    await client.topic.send(30);
    await scenario.sleep(500);
    assert.deepEqual([stage.replicaOn(stage.near).highWatermark, values], [32, []]);
    await callUnary(channel, transactionService.EndTransaction, { producerId, participants: [participant] });
    await scenario.until(() => values.length > 0);
    assert.deepEqual(values, [30]);
    assert.deepEqual(await readToEnd((await stage.connectNear()).topic, { filter: { key: "seven" } }), [7]);

    await client.quire.security.setQuota({ clientId: "limited", recordsOutPerSecond: 10 });
    const { topic } = await stage.connectNear({ clientId: "limited" });
    const startMs = scenario.nowMs;
    // The second read waits for the debt of the first.
    for (const _ of numbers(2)) assert.deepEqual(await readToEnd(topic), numbers(31));
    assertBetween(scenario.nowMs - startMs, 2 * SECOND_MS, 7 * SECOND_MS);
    assert.equal(stage.crossedBytes, 0);
  }));

test("a follower sends no further record to a reader that has lost its permission", async (t) => {
  const configs = brokerConfigs(3, { "auth.mode": "optional" }).map((each) => ({ ...each, rack: `r${each.nodeId}` }));
  const cluster = new MemoryCluster({ seed: 1, dateMs: 1, configs });
  t.after(() => cluster.stop());
  await cluster.start();
  const admin = await cluster.connect();
  const topic = admin.topic<number>("numbers");
  await topic.create({ partitions: 1 });
  const login = { user: "viewer", password: "a long enough password" };
  const rule = { principal: "user:viewer", operation: "read", resource: "topic", name: "*" } as const;
  await admin.security.createUser(login.user, { password: login.password });
  await admin.security.changeRules({ add: [rule] });
  await topic.send(0);
  await cluster.clock.advance(SECOND_MS);
  const sent = t.mock.method(ReadMetrics.prototype, "sent");
  const viewer = await cluster.connect({ ...login, rack: `r${((await leaderOf(topic)) % 3) + 1}` });
  const reading = viewer.topic<number>(topic.name).read({ from: { offset: 0 } });
  const records = reading[Symbol.asyncIterator]();
  assert.equal((await records.next()).value?.value, 0);

  await admin.security.changeRules({ remove: [rule] });
  await cluster.clock.advance(SECOND_MS);
  await topic.send(1);

  await assert.rejects(records.next(), { reason: "PERMISSION_DENIED" });
  assert.deepEqual(
    sent.mock.calls.map(({ arguments: [, replica] }) => replica.role),
    ["follower"],
  );
});
