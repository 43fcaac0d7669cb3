import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { MIB } from "../../../../../src/base/limits.ts";
import { RequestCode, ResponseCode } from "../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { parseProperties } from "../../../../../src/protocols/rocketmq/listener/remoting/properties.ts";
import { type RemotingClient, sendFields } from "../../support/remoting-client.ts";
import { pullFrom } from "../../support/remoting-pulls.ts";
import { startRocketmqCluster } from "../../support/rocketmq-cluster.ts";

const { SUCCESS, NO_PERMISSION, MESSAGE_ILLEGAL } = ResponseCode;

let mq: Awaited<ReturnType<typeof startRocketmqCluster>>;
before(async () => {
  mq = await startRocketmqCluster({ settings: { "auth.mode": "optional" } });
  await mq.quire.topic("Charges").create({ partitions: 1 });
});
after(() => mq[Symbol.asyncDispose]());

const idsOf = (id: string) => ({
  CORRELATION_ID: id,
  REPLY_TO_CLIENT: "shop@1",
  TTL: id === "late" ? "3000" : "60000",
});

async function request(id: string, { nodeId = 1, topic = "Charges" } = {}) {
  const client = mq.remoting(nodeId);
  assert.equal((await client.send(topic, "charge", { properties: idsOf(id) })).code, SUCCESS);
  return client;
}

async function reply(client: RemotingClient, id: string, body: string | Buffer = "done") {
  const fields = sendFields("quire_REPLY_TOPIC", { properties: { ...idsOf(id), MSG_TYPE: "reply" } });
  const { code } = await client.request(RequestCode.SEND_REPLY_MESSAGE_V2, fields, body);
  await mq.cluster.clock.advance(50);
  return code;
}

const repliesTo = ({ commands }: RemotingClient) =>
  commands.map(({ code, fields, body }) => [
    code,
    parseProperties(fields["properties"] ?? "").get("CORRELATION_ID"),
    body.length,
  ]);

test("a request names a reply topic that has a route, and its reply arrives once through any broker", async () => {
  for (const nodeId of [1, 2]) {
    const id = `through ${nodeId}`;
    const [requester, responder] = [await request(id), mq.remoting(nodeId)];
    const { properties } = (await pullFrom(responder, "Charges", 0)).messages.at(-1) ?? assert.fail();
    assert.equal((await responder.route(`${properties["CLUSTER"]}_REPLY_TOPIC`)).code, SUCCESS);
    for (const _ of ["first", "repeated"]) assert.equal(await reply(responder, id, Buffer.alloc(2 * MIB)), SUCCESS);
    assert.deepEqual(repliesTo(requester), [[326, id, 2 * MIB]]);
  }
  assert.deepEqual(
    (await mq.quire.topics()).map(({ name }) => name),
    ["Charges"],
  );
});

test("a reply that comes too late is dropped, and one that is too large is refused", async () => {
  const requester = await request("late");
  assert.equal(await reply(mq.remoting(2), "late", Buffer.alloc(2 * MIB + 1)), MESSAGE_ILLEGAL);
  // Only a part of each step passes on the monotonic clock.
  for (let step = 0; step < 20; step++) await mq.cluster.clock.advance(5_000);
  assert.equal(await reply(mq.remoting(2), "late"), SUCCESS);
  assert.deepEqual(repliesTo(requester), []);
});

test("only a reader of the request's topic can reply", async () => {
  const { security } = mq.quire;
  await security.createUser("eve");
  const eve = mq.remoting(2, { key: await security.createToken({ user: "eve", accessKey: true }) });
  await mq.cluster.clock.advance(500);
  const requester = await request("secret");
  assert.equal(await reply(eve, "secret"), NO_PERMISSION);
  assert.deepEqual(repliesTo(requester), []);
  await security.changeRules({
    add: [{ principal: "user:eve", deny: false, operation: "read", resource: "topic", name: "Charges" }],
  });
  await mq.cluster.clock.advance(500);
  assert.equal(await reply(eve, "secret"), SUCCESS);
  assert.deepEqual(repliesTo(requester), [[326, "secret", 4]]);
});

test("a reader cannot divert a reply, and a request that was repeated through another broker gets it", async () => {
  await mq.quire.topic("Own").create({ partitions: 1 });
  (await request("twice")).close();
  const requester = await request("twice", { nodeId: 3 });
  await mq.cluster.clock.advance(50);
  const reader = await request("twice", { nodeId: 2, topic: "Own" });
  assert.equal(await reply(mq.remoting(2), "twice"), SUCCESS);
  assert.deepEqual([repliesTo(requester), repliesTo(reader)], [[[326, "twice", 4]], []]);
});
