import assert from "node:assert/strict";
import { test } from "node:test";
import { resolve } from "../../../../../src/node/settings.ts";
import { RequestCode, ResponseCode } from "../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { hostOf } from "../../../../../src/testing/broker-configs.ts";
import { RemotingClient } from "../../support/remoting-client.ts";
import { pullFrom, sendBack, subscribe } from "../../support/remoting-pulls.ts";
import { startRocketmqCluster } from "../../support/rocketmq-cluster.ts";

const { SUCCESS } = ResponseCode;

test("with rocketmq.vipChannel, a send to the port minus 2 is served", async () => {
  await using mq = await startRocketmqCluster({ settings: { "rocketmq.vipChannel": true } });
  await mq.quire.topic("Orders").create({ partitions: 1 });
  const old = new RemotingClient(mq.cluster.startClient().connectSocket(`${hostOf(2)}:9874`));
  assert.equal((await old.send("Orders", "order")).code, SUCCESS);
  assert.deepEqual((await pullFrom(mq.remoting(), "Orders", 0)).bodies, ["order"]);
  const content = { processes: 3, rocketmq: { remotingListen: "127.0.0.1:9876", vipChannel: true } };
  assert.throws(() => resolve({ file: { name: "quire.yaml", content } }), /another of the 3 processes/);
});

test("the C++ client, which returns a message without its topic and id, gets that message again", async () => {
  await using mq = await startRocketmqCluster();
  const client = mq.remoting(1, { language: "CPP" });
  const topics = ["Orders", "shop%Refunds"];
  for (const topic of topics) {
    await mq.quire.topic(topic.replace("%", ".")).create({ partitions: 1 });
    await client.send(topic, `of ${topic}`);
  }
  await subscribe(client, "G", ...topics.map((topic) => ({ topic })));
  const [message] = (await pullFrom(client, "shop%Refunds", 0)).messages;
  await mq.cluster.clock.advance(500);
  const unnamed = { originTopic: undefined, originMsgId: undefined };
  assert.equal((await sendBack(mq.remoting(2, { language: "CPP" }), "G", message, unnamed)).code, SUCCESS);
  await mq.cluster.clock.advance(11_000);
  const { messages } = await pullFrom(client, "%RETRY%G", 0);
  assert.deepEqual(
    messages.map(({ body, properties }) => [String(body), properties["RETRY_TOPIC"], properties["DELAY"]]),
    [["of shop%Refunds", "shop%Refunds", "3"]],
  );
  assert.equal((await sendBack(client, "G", messages[0], unnamed)).code, SUCCESS);
});

test("consumers get the properties that a broker of RocketMQ adds", async () => {
  await using mq = await startRocketmqCluster();
  await mq.quire.topic("Orders").create({ partitions: 1 });
  const client = mq.remoting();
  const { fields } = await client.send("Orders", "paid", { properties: { UNIQ_KEY: "1", TRAN_MSG: "true" } });
  await client.request(RequestCode.END_TRANSACTION, { transactionId: fields["transactionId"], commitOrRollback: 8 });
  await client.send("Orders", "remind", { properties: { DELAY: "1" } });
  await mq.cluster.clock.advance(3_000);
  const { messages } = await pullFrom(client, "Orders", 0);
  assert.deepEqual(
    messages.map(({ properties }) => `${properties["TRAN_MSG"] ?? properties["DELAY"]} ${properties["MSG_REGION"]}`),
    ["true DefaultRegion", "1 DefaultRegion"],
  );
});
