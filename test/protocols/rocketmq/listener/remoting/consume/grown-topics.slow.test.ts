import assert from "node:assert/strict";
import { after, test } from "node:test";
import { growthOutlook } from "../../../../../../src/console/api/growth-outlook.ts";
import { RequestCode, ResponseCode } from "../../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { growOnce } from "../../../../../support/grown-topic.ts";
import { GroupConsumer } from "../../../support/group-consumer.ts";
import { pullFrom } from "../../../support/remoting-pulls.ts";
import { startRocketmqCluster } from "../../../support/rocketmq-cluster.ts";

const mq = await startRocketmqCluster();
after(() => mq[Symbol.asyncDispose]());
await growOnce(mq.quire.topic("jobs"), ["a", "b"]);

const BROADCASTING = { messageModel: "BROADCASTING" };
const PULLING = { consumeType: "CONSUME_ACTIVELY" };

async function join(group: string, data: object = {}) {
  const consumer = await new GroupConsumer(mq.remoting, "a", { group, data }).join();
  const pullChild = (waitMs?: number) =>
    pullFrom(consumer.client, "jobs", 0, { group, fields: { queueId: 1 }, ...(waitMs !== undefined && { waitMs }) });
  /** Pulls once a second for this time, and returns the code of the first answer with messages, or of the last one. */
  const codeAfter = async (ms: number): Promise<number> => {
    const [{ code }] = await Promise.all([pullChild(1_000), mq.cluster.clock.advance(1_000)]);
    return code === ResponseCode.SUCCESS || ms <= 1_000 ? code : await codeAfter(ms - 1_000);
  };
  const pullParent = (offset: number) => pullFrom(consumer.client, "jobs", offset, { group });
  return { consumer, pullParent, pullChild, codeAfter };
}

test("the pull of a child is held until the group's offset has reached the fence, and the group shows why", async () => {
  const { consumer, pullChild, codeAfter } = await join("Push");
  assert.deepEqual(
    [await codeAfter(16_000), (await pullChild()).code],
    [ResponseCode.PULL_NOT_FOUND, ResponseCode.PULL_NOT_FOUND],
  );
  await consumer.commit(0, 1);
  const { partitions } = await mq.quire.groups().describe("Push");
  assert.deepEqual(partitions[1]?.waitsFor, { partition: 0, offset: 2, remaining: 1 });

  let bodies: string[] | undefined;
  void pullChild(15_000).then((answer) => ({ bodies } = answer));
  await mq.cluster.clock.advance(1_000);
  assert.equal(bodies, undefined);
  await consumer.commit(0, 2);
  await mq.cluster.clock.advance(500);
  assert.match(String(bodies), /child/);
});

test("a broadcasting consumer gets the child when it has pulled the parent up to the fence", async () => {
  const { pullParent, codeAfter } = await join("Broadcast", BROADCASTING);
  assert.equal(await codeAfter(20_000), ResponseCode.PULL_NOT_FOUND);
  await pullParent(1);
  assert.equal(await codeAfter(1_000), ResponseCode.PULL_NOT_FOUND);
  await pullParent(2);
  assert.equal(await codeAfter(1_000), ResponseCode.SUCCESS);
});

test("a broadcasting consumer begins a child at its first message, unless it begins the whole topic at the end", async () => {
  const nextAfterAsking = async (group: string, queueIds: readonly number[]): Promise<number> => {
    const { consumer, pullParent } = await join(group, BROADCASTING);
    for (const queueId of queueIds)
      await consumer.client.request(RequestCode.GET_MAX_OFFSET, { topic: "jobs", queueId });
    await pullParent(2);
    const pulling = pullFrom(consumer.client, "jobs", 1, { group, fields: { queueId: 1 }, waitMs: 1_000 });
    return (await Promise.all([pulling, mq.cluster.clock.advance(1_500)]))[0].next;
  };
  assert.deepEqual([await nextAfterAsking("Resumed", [1]), await nextAfterAsking("Fresh", [1, 0])], [0, 1]);
});

test("a broadcasting consumer begins a child at its first message also if its first heartbeat is late", async () => {
  const group = "Late";
  const consumer = new GroupConsumer(mq.remoting, "a", { group, data: BROADCASTING });
  const pullChild = async () => {
    const options = { group, filter: null, fields: { queueId: 1, subVersion: 1 }, waitMs: 1_000 };
    return (await Promise.all([pullFrom(consumer.client, "jobs", 1, options), mq.cluster.clock.advance(1_500)]))[0]
      .next;
  };
  await consumer.client.request(RequestCode.GET_MAX_OFFSET, { topic: "jobs", queueId: 1 });
  await pullFrom(consumer.client, "jobs", 2, { group });
  await pullChild();
  await consumer.join();
  assert.equal(await pullChild(), 0);
});

test("a consumer that has changed its broker gets no child before its parent, even before its heartbeat", async () => {
  const group = "Moved";
  const client = mq.remoting();
  const options = { group, filter: null, fields: { queueId: 1, subVersion: 1 }, waitMs: 1_000 };
  const bodiesOfChild = async () => {
    const [answer] = await Promise.all([pullFrom(client, "jobs", 0, options), mq.cluster.clock.advance(1_000)]);
    return answer.bodies.length;
  };
  for (let seconds = 0; seconds < 20; seconds++) assert.equal(await bodiesOfChild(), 0);
  await pullFrom(client, "jobs", 2, { group });
  assert.equal(await bodiesOfChild(), 1);
});

test("a pull consumer that stores only its start gets the child after the time for a first commit", async () => {
  const { consumer, codeAfter } = await join("Pull", PULLING);
  await consumer.commit(0, 0);
  assert.deepEqual(
    [await codeAfter(3_000), await codeAfter(13_000)],
    [ResponseCode.PULL_NOT_FOUND, ResponseCode.SUCCESS],
  );
});

test("a pull consumer whose offsets do not move gets the child when it has pulled the parent up to the fence", async () => {
  for (const stored of [0, 1]) {
    const { consumer, pullParent, codeAfter } = await join(`Slow${stored}`, PULLING);
    await consumer.commit(0, stored);
    await pullParent(1);
    assert.equal(await codeAfter(20_000), ResponseCode.PULL_NOT_FOUND);
    await pullParent(2);
    assert.equal(await codeAfter(1_000), ResponseCode.SUCCESS);
  }
});

test("a group that starts at a time begins a child at its first message if it has an offset up to the fence", async () => {
  const { consumer } = await join("Timed", { consumeFromWhere: "CONSUME_FROM_TIMESTAMP" });
  assert.equal(await consumer.offset(1), "none");
  await consumer.commit(0, 2);
  assert.equal(await consumer.offset(1), 0);
});

test("a group that falls behind is not sent to a queue group, which Remoting's clients cannot use", async () => {
  const topic = mq.quire.topic("slow");
  await topic.create({ partitions: 1 });
  const consumer = await new GroupConsumer(mq.remoting, "b", { group: "Slow", topic: "slow" }).join();
  let remedy: string | undefined;
  for (let step = 0; step < 20 && remedy === undefined; step++) {
    await Promise.all([1, 2, 3, 4].map(() => consumer.client.send("slow", "message")));
    await Promise.all([consumer.heartbeat(), consumer.commit(0, step)]);
    await mq.cluster.clock.advance("5 seconds");
    const { problems } = await mq.quire.statistics().cluster();
    remedy = problems.find(({ kind, group }) => kind === "GROUP_BEHIND" && group === "Slow")?.remedy;
  }
  assert.match(
    remedy ?? "",
    /^Add partitions with `quire topic update slow --partitions \d+ --keep-order`, and as many/,
  );
});

test("producers that choose a queue are named before a growth, also behind a tunnel", async () => {
  await mq.quire.topic("named").create({ partitions: 3 });
  await mq.remoting().send("named", "chosen", { queueId: 1 });
  const tunnelled = await mq.cluster.connect({ direct: false, clientId: "tunnelled" });
  const unordered = async () => (await growthOutlook(mq.quire, "named")).unordered.toSorted();
  await Promise.all([..."abcdef"].map((key) => tunnelled.topic("named").send("by its key", { key })));
  assert.match((await unordered()).join("\n"), /^Producers that choose partitions themselves \(remoting\): [^\n,]+$/);
  for (const partition of [0, 1, 2]) {
    const clientId = `chooser-${partition}`;
    await (await mq.cluster.connect({ direct: false, clientId }))
      .topic("named")
      .send("chosen", { key: "a", partition });
  }
  assert.match(
    (await unordered())[1] ?? "",
    /^Producers that name .*: chooser-0 at \S+ chooser-1 at \S+ chooser-2 at \S+$/,
  );
});
