import assert from "node:assert/strict";
import { test } from "node:test";
import type { AccessRule } from "../../../../../src/base/access/access.ts";
import { ResponseCode } from "../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { numbers } from "../../../../simulation/scenarios/scenario.ts";
import { delayProducer, recordsOf, startDelayStage } from "./delay-stage.ts";

const DENIED = { reason: "PERMISSION_DENIED" };
const COMPANION = "orders.quire-delayed";

async function startWithLogins() {
  const mq = await startDelayStage({}, { "auth.mode": "optional" });
  const { security } = mq.quire;
  /** A rule is written as `write orders`, `deny write orders` or `read billing group`. */
  async function addUser(user: string, lines: readonly string[]) {
    await security.createUser(user);
    const add = lines.map((line) => {
      const [operation, name, resource = "topic"] = line.replace("deny ", "").split(" ");
      return { principal: `user:${user}`, deny: line.startsWith("deny "), operation, resource, name };
    });
    await security.changeRules({ add: add as AccessRule[] });
    const key = await security.createToken({ user, accessKey: true });
    const quire = await mq.cluster.connect({ token: (await security.createToken({ user })).secret });
    return { quire, ...delayProducer(mq.remoting(1, { key }), "orders") };
  }
  return { ...mq, addUser };
}

test("a writer of a topic needs no further rule to delay and recall", async () => {
  await using mq = await startWithLogins();
  const writer = await mq.addUser("writer", ["write orders"]);
  await writer.send(1, { DELAY: "1" });
  assert.equal((await writer.recall(await writer.send(2, { TIMER_DELAY_SEC: "9" }))).code, 0);
  await mq.clock.advance("10 seconds");
  assert.deepEqual(await mq.values(), [1]);
});

test("the companion is no way around the rules of its topic", async () => {
  await using mq = await startWithLogins();
  // More than eight rules are looked up in an index.
  const others = numbers(9).map((at) => `read other-${at}`);
  const users = [
    await mq.addUser("denied", ["all *", "deny all orders"]),
    await mq.addUser("indexed", ["all *", "deny all orders", ...others]),
    await mq.addUser("neighbour", ["all orders.*", `all ${COMPANION}`]),
  ];
  for (const { quire } of users)
    for (const name of [COMPANION, `${COMPANION}.quire-delayed`])
      await assert.rejects(quire.topic(name).create(), DENIED);
  const handle = await mq.send(1, { TIMER_DELAY_SEC: "60" });
  for (const { quire, attempt, recall } of users) {
    await assert.rejects(quire.topic(COMPANION).send(2, { jobId: "a" }), DENIED);
    await assert.rejects(recordsOf(quire, COMPANION), DENIED);
    await assert.rejects(quire.topic(COMPANION).delete(), DENIED);
    for (const answer of [attempt(3, { DELAY: "1" }), recall(handle)])
      assert.equal((await answer).code, ResponseCode.NO_PERMISSION);
  }
  await mq.clock.advance("2 minutes");
  assert.deepEqual(await mq.values(), [1]);
});

test("a reader of a topic can list its delayed messages, but cannot take them away", async () => {
  await using mq = await startWithLogins();
  const { quire } = await mq.addUser("reader", ["read orders", "all * group"]);
  await mq.send(1, { DELAY: "5" });
  const queue = quire.topic(COMPANION).queue("quire-delayed");
  assert.equal((await queue.describe()).delayed, 1);
  const work = async () => await (await quire.topic(COMPANION).work("quire-delayed", () => {})).done;
  for (const call of [() => queue.drain(), () => queue.pause(), () => queue.delete(), work])
    await assert.rejects(call, DENIED);
  await mq.clock.advance("2 minutes");
  assert.deepEqual(await mq.values(), [1]);
});
