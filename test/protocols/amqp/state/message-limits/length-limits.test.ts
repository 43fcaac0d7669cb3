import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../../src/base/errors.ts";
import { QueueState } from "../../../../../src/core/broker/queues/state/queue-state.ts";
import { amqpLimits } from "../../../../../src/protocols/amqp/model/amqp-limits.ts";
import { deadLetterOf } from "../../../../../src/protocols/amqp/service/dead-letters/dead-letter-of.ts";
import { messageTo } from "../../support/specs.ts";
import { amqpGroup } from "./amqp-group.ts";

const DLX = { deadLetterExchange: "dlx" };
const overflowIn = (error: Error | undefined): unknown =>
  error instanceof QuireError && error.reason === "QUEUE_FULL" ? error.details["positions"] : error;

test("the head is dropped after a publish, a requeue and a lowered policy, and held messages do not count", async () => {
  const queue = await amqpGroup({ ...DLX, lengthMax: 2 });
  await queue.publish(["a", "b", "c"]);
  assert.deepEqual(await queue.take(1), ["b"]);
  await queue.publish(["d"]);
  assert.deepEqual(queue.letters, ["a maxlen"]);
  await queue.settle("retry", 1);
  await queue.configure({ ...DLX, lengthMax: 1 });
  assert.deepEqual(queue.letters, ["a maxlen", "b maxlen", "c maxlen"]);
  assert.deepEqual(await queue.take(5), ["d"]);
});

test("a waiting consumer gets messages before the length counts, and a delayed message counts once it is due", async () => {
  const queue = await amqpGroup({ ...DLX, lengthMax: 0 });
  await queue.giveRoom(2);
  await queue.publish(["later"], { delayMs: 500 });
  await queue.publish(["a", "b", "c"]);
  assert.deepEqual([queue.delivered(), queue.letters], [["a", "b"], ["c maxlen"]]);
  await queue.pass(500);
  assert.deepEqual(queue.letters, ["c maxlen", "later maxlen"]);
});

test("a limit of bytes counts bodies, also those that an earlier leader has accepted", async () => {
  const queue = await amqpGroup({ lengthBytesMax: 10 });
  await queue.publish(["aaaa", "bbbb", "cc"]);
  await queue.failOver();
  assert.equal(await queue.ready(), 3);
  await queue.publish(["ddddd"]);
  assert.deepEqual(await queue.take(5), ["cc", "ddddd"]);
});

test("a refusal names exactly the messages that do not fit, and writes nothing", async () => {
  const queue = await amqpGroup({ overflow: "reject-publish", lengthMax: 4, lengthBytesMax: 10 });
  await queue.publish(["aaaa"]);
  await queue.failOver();
  assert.equal(overflowIn(await queue.publish(["bb", "too long", "cc", "ddd", "e", "f", ""])), "1-1,3-3,5-6");
  assert.equal(await queue.ready(), 1);
  assert.equal(await queue.publish(["bb", "cc", "e"]), undefined);
  await queue.take(1);
  assert.equal(overflowIn(await queue.publish(["ggggg", "h"])), "1-1");
});

test("uncommitted batches take room, and failed ones give it back", async () => {
  const queue = await amqpGroup({ overflow: "reject-publish", lengthMax: 2 });
  queue.replica.commitsAtOnce = false;
  const first = queue.offer(["a", "b"]);
  assert.equal(overflowIn(await queue.offer(["c"])), "0-0");
  await queue.pass();
  queue.replica.failAll(new QuireError("QUORUM_UNAVAILABLE", "no quorum"));
  await first;
  void queue.offer(["c"]);
  assert.equal(overflowIn(await queue.offer(["d", "e"])), "1-1");
});

test("expired messages and the room of consumers make way for a publish", async () => {
  const queue = await amqpGroup({ overflow: "reject-publish", lengthMax: 1, messageTtlMs: 5_000 });
  await queue.publish(["a"]);
  queue.clock.adjustWallClock(5_000);
  assert.equal(await queue.publish(["b"]), undefined);
  await queue.giveRoom(3);
  assert.equal(overflowIn(await queue.publish(["c", "d", "e", "f"])), "3-3");
});

test("rejected messages reach the exchange in the order of their rejections, also through a new leader", async () => {
  const queue = await amqpGroup(DLX);
  await queue.publish(["a", "b", "c"]);
  await queue.take(3);
  queue.target.refusal = new QuireError("QUORUM_UNAVAILABLE", "no quorum");
  await queue.settle("deadLetter", 2, 0, 1);
  queue.target.refusal = undefined;
  await queue.failOver();
  assert.deepEqual(queue.letters, ["c rejected", "a rejected", "b rejected"]);
});

test("without an exchange, only a message over the delivery limit is kept", async () => {
  const queue = await amqpGroup({ deliveryLimit: 0 });
  await queue.publish(["rejected", "returned"]);
  await queue.take(2);
  await queue.settle("deadLetter", 0);
  await queue.settle("retry", 1);
  const { state } = queue.dispatcher();
  assert.deepEqual(
    [state.countUnfinished(0, 2), state.dead.offsets.list(0, 2), state.dead.get(1)?.reason],
    [0, [1], "delivery_limit"],
  );
});

test("a snapshot keeps the reasons of the letters that wait for their target", async () => {
  const queue = await amqpGroup({ ...DLX, lengthMax: 1, deliveryLimit: 0 });
  queue.target.refusal = new QuireError("QUORUM_UNAVAILABLE", "no quorum");
  await queue.publish(["dropped", "returned"]);
  await queue.take(1);
  await queue.settle("retry", 1);
  const copy = new QueueState();
  copy.decode(queue.dispatcher().partition.state.encode());
  const reasons = [...copy.groups.values()].flatMap(({ tried }) =>
    [...tried.all.values()].map(({ deadReason }) => deadReason),
  );
  assert.deepEqual(reasons, ["maxlen", "delivery_limit"]);
});

test("a letter that no target can ever take is kept, and holds up no other", async () => {
  const queue = await amqpGroup({ ...DLX, lengthMax: 0 });
  queue.target.refusal = new QuireError("RECORD_TOO_LARGE", "too large");
  await queue.publish(["a"]);
  queue.target.refusal = undefined;
  await queue.publish(["b"]);
  assert.deepEqual([queue.letters, queue.dispatcher().state.dead.offsets.list(0, 2)], [["b maxlen"], [0]]);
});

test("a queue whose dead letters pile up accepts only rejected messages, so that a cycle of queues cannot block itself", async () => {
  const queue = await amqpGroup({ ...DLX, lengthMax: 0 });
  queue.target.refusal = new QuireError("QUEUE_FULL", "full");
  await queue.publish(new Array(amqpLimits.dyingMessages).fill(""));
  await queue.pass(0, 50);
  const letter = (reason: "rejected" | "expired") =>
    deadLetterOf(messageTo(""), { queue: "work", reason, timeMs: 0, exchange: "", routingKey: "q" });
  assert.equal(overflowIn(await queue.offer(["new", letter("rejected"), letter("expired")])), "0-0,2-2");
  assert.equal(await queue.offer([letter("rejected")]), undefined);
});

test("a leader applies the rules of an attached group, although its log has shown the attachment before its metadata", async () => {
  const queue = await amqpGroup({});
  await queue.publish(["a", "b"]);
  await queue.configure(undefined);
  await queue.failOver();
  await queue.configure({ ...DLX, lengthMax: 1 });
  assert.deepEqual(queue.letters, ["a maxlen"]);
});
