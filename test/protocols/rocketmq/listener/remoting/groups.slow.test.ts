import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { KIB } from "../../../../../src/base/limits.ts";
import { RequestCode, ResponseCode } from "../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { mirrorOf } from "../../../../tools/mirror/queue-mirror-scene.ts";
import { type ConsumerOptions, consumerData, GroupConsumer } from "../../support/group-consumer.ts";
import type { RemotingOptions } from "../../support/remoting-client.ts";
import { startRocketmqCluster } from "../../support/rocketmq-cluster.ts";

const { NO_PERMISSION, INVALID_PARAMETER, SUCCESS } = ResponseCode;

let mq: Awaited<ReturnType<typeof startRocketmqCluster>>;
before(async () => {
  mq = await startRocketmqCluster({ settings: { "auth.mode": "optional" } });
  const topic = mq.quire.topic("jobs");
  await topic.create({ partitions: 1 });
  await Promise.all([1, 2, 3].map((value) => topic.send(value)));
});
after(() => mq[Symbol.asyncDispose]());

const consumer = (options: ConsumerOptions, key?: RemotingOptions["key"]) =>
  new GroupConsumer((nodeId, given) => mq.remoting(nodeId, { ...given, key }), "a", options);

async function readerOf(user: string, names: { group?: string; topic?: string }) {
  const { security } = mq.quire;
  await security.createUser(user);
  const add = (["group", "topic"] as const).flatMap((resource) => {
    const name = names[resource];
    return name === undefined ? [] : { principal: `user:${user}`, operation: "read" as const, resource, name };
  });
  await security.changeRules({ add });
  const key = await security.createToken({ user, accessKey: true });
  await mq.cluster.clock.advance(500);
  return consumer({ group: "Billing" }, key);
}

test("every request needs to read the group and its topics, and nobody acts for the client of another user", async () => {
  const ada = await (await readerOf("ada", { group: "Billing", topic: "jobs" })).join();
  assert.deepEqual([await ada.lock(0), await ada.commit(0, 1)], [[0], SUCCESS]);
  const [noGroup, noTopic] = [await readerOf("bob", { topic: "jobs" }), await readerOf("cy", { group: "Billing" })];
  let answers = 0;
  for (const denied of [noGroup, noTopic]) {
    assert.deepEqual([(await denied.heartbeat()).code, await denied.commit(0, 2)], [NO_PERMISSION, NO_PERMISSION]);
    assert.match(String(await denied.lock(0)), /may not read/);
    await assert.rejects(denied.unlock(0), { actual: NO_PERMISSION });
    void denied.offset(0).then(
      () => answers++,
      () => {},
    );
  }
  assert.match(String(await noGroup.members()), /may not read/);
  await assert.rejects(noGroup.leave(), { actual: NO_PERMISSION });

  const twin = await readerOf("di", { group: "Billing", topic: "jobs" });
  for (let count = 0; count < 9; count++) await twin.unlock(0);
  await twin.leave();
  assert.deepEqual([await twin.lock(0), await twin.members()], [[], ["a"]]);
  assert.notEqual(await twin.commit(0, 3), SUCCESS);
  assert.deepEqual([await ada.offset(0), answers], [1, 0]);
});

test("a malformed heartbeat, lock request or offset is refused", async () => {
  const { client } = consumer({});
  const subscribing = (subscription: object) => ({
    clientID: "a",
    consumerDataSet: [consumerData("Bad", "", { subscriptionDataSet: [{ topic: "jobs", ...subscription }] })],
  });
  const locking = (mqSet: unknown) => ({ clientId: "a", consumerGroup: "Bad", mqSet });
  for (const [code, body] of [
    [RequestCode.HEART_BEAT, {}],
    [RequestCode.HEART_BEAT, { clientID: "a".repeat(256) }],
    [RequestCode.HEART_BEAT, { clientID: "a\nb" }],
    [RequestCode.HEART_BEAT, { clientID: "a", consumerDataSet: [null] }],
    [RequestCode.HEART_BEAT, subscribing({ topic: 1 })],
    [RequestCode.HEART_BEAT, subscribing({ classFilterMode: true })],
    [RequestCode.HEART_BEAT, subscribing({ subString: "a".repeat(128 * KIB) })],
    [RequestCode.LOCK_BATCH_MQ, locking("jobs")],
    [RequestCode.UNLOCK_BATCH_MQ, locking([{ topic: "jobs", brokerName: "quire", queueId: 0.5 }])],
  ] as const)
    assert.equal((await client.request(code, {}, body)).code, INVALID_PARAMETER, JSON.stringify(body).slice(0, 200));
  const bad = consumer({ group: "Bad" });
  assert.deepEqual([await bad.commit(0, -1), await bad.commit(-1, 0)], [INVALID_PARAMETER, INVALID_PARAMETER]);
  await assert.rejects(mq.quire.groups().describe("Bad"), { reason: "GROUP_NOT_FOUND" });
  assert.deepEqual([await bad.lock(-1, 2 ** 40), await bad.commit(2 ** 40, 0)], [[], INVALID_PARAMETER]);
});

test("a consumer continues in a mirror's copy at the offset of its group", async (context) => {
  const member = await consumer({ group: "Mirrored" }).join();
  await member.commit(0, 2);
  await member.leave();
  const { mirror } = mirrorOf(context, mq.quire, "jobs");
  await mirror.followTopics(true);
  await mq.cluster.clock.advance(0);
  await mirror.followGroups();
  assert.equal(await (await consumer({ group: "Mirrored", topic: "copy.jobs" }).join()).offset(0), 2);
});
