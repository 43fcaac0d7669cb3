import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { systemClientPorts } from "../../../src/client/connect.ts";
import { startLocalMemberHost } from "../../../src/client/consume/local-member-host.ts";
import type { MemberHost, StartMemberHost } from "../../../src/client/consume/member-messages.ts";
import { startMemberThread } from "../../../src/client/consume/start-member-thread.ts";
import { text } from "../../../src/client/index.ts";
import type { FakeCluster } from "../../support/fake-cluster.ts";
import { connected, connectTo, until } from "../harness.ts";

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
const never = (): Promise<void> => new Promise(() => {});

async function withTopic(context: Parameters<typeof connected>[0], records = 1): ReturnType<typeof connected> {
  const { cluster, quire, clock } = await connected(context);
  cluster.createTopic("t");
  for (let at = 0; at < records; at++) await quire.topic<string>("t", { serializer: text }).send(String(at));
  return { cluster, quire, clock };
}

test("a member finds its coordinator, also after the coordinator has moved, and keeps its partitions", async (context) => {
  const { cluster, quire } = await withTopic(context);
  let handled = 0;
  const consumer = await quire.topic("t").consume("g", () => ++handled);
  await until(() => cluster.groups.committed("g", "t/0") === 1, "the first record is committed");
  const [{ generation: before = 0 } = {}] = cluster.groups.group("g").owners.values();
  for (const nodeId of [2, 3, 1]) {
    const { length } = cluster.groups.entered;
    cluster.groups.moveCoordinator(nodeId);
    await until(() => cluster.groups.entered.length > length, "the member has joined at the new coordinator");
  }
  const last = cluster.groups.entered.at(-1);
  assert.deepEqual(last?.holding, [{ topic: "t", partition: 0, generation: before }]);
  await quire.topic("t").send("more");
  await until(() => cluster.groups.committed("g", "t/0") === 2, "the next record is committed");
  assert.equal([...cluster.groups.group("g").owners.values()][0]?.generation, before);
  assert.equal(handled, 2);
  await consumer.close();
});

test("a member sends heartbeats, and reports its partitions when it joins again after a broken stream", async (context) => {
  const { cluster, quire } = await withTopic(context);
  const consumer = await quire.topic("t").consume("g", () => {});
  await until(
    () => (cluster.groups.group("g").members.get(consumer.memberId)?.heartbeats ?? 0) > 2,
    "heartbeats arrive",
  );
  await until(
    () => cluster.groups.group("g").members.get(consumer.memberId)?.owned.size === 1,
    "the member has reported its partition",
  );
  cluster.broker(1).proxy.drop();
  await until(() => cluster.groups.entered.length === 2, "the member has joined again");
  assert.equal(cluster.groups.entered[1]?.holding.length, 1);
  await consumer.close();
});

test("a member reports partitions of an assignment that its busy consumer has not applied yet", async (context) => {
  const cluster = await fakeCluster(context);
  const late: (() => void)[] = [];
  let isBusy = true;
  const startMemberHost: StartMemberHost = (onEvent) =>
    startLocalMemberHost(systemClientPorts)(
      (event) => {
        if (isBusy && event.type === "assignment") late.push(() => onEvent(event));
        else onEvent(event);
      },
      () => {},
    );
  const { quire } = await connectTo(context, { brokers: cluster.addresses }, { startMemberHost });
  const consumer = await quire.topic("t").consume("g", () => {});
  await until(() => late.length === 1, "the assignment has arrived");
  cluster.groups.moveCoordinator(2);
  await until(
    () => cluster.groups.entered.at(-1)?.holding.length === 1,
    "the member has joined again and reported the partition",
  );
  isBusy = false;
  for (const deliver of late) deliver();
  await until(() => consumer.assignment().length === 1, "the consumer has applied the assignment");
  await until(
    () => cluster.groups.group("g").members.get(consumer.memberId)?.owned.size === 1,
    "the member has reported its partition",
  );
  await consumer.close();
});

test("a member whose session has expired aborts its handlers and joins again", async (context) => {
  const { cluster, quire } = await withTopic(context, 3);
  const handled: number[] = [];
  let stopped = 0;
  const consumer = await quire.topic("t").consume("g", async ({ offset }, { signal }) => {
    handled.push(offset);
    if (offset !== 1 || handled.length > 2) return;
    await new Promise<void>((resolve) => signal.addEventListener("abort", () => resolve()));
    stopped += 1;
  });
  await until(
    () => cluster.groups.committed("g", "t/0") === 1 && handled.length === 2,
    "the second record is in progress",
  );
  cluster.groups.fence("g", consumer.memberId);
  await until(() => cluster.groups.committed("g", "t/0") === 3, "the consumer has processed all records");
  assert.deepEqual([handled, stopped], [[0, 1, 1, 2], 1]);
  assert.deepEqual(cluster.groups.entered[1]?.holding, []);
  await consumer.close();
});

test("a consumer with the same instance takes over all partitions, and the earlier one ends with MEMBER_FENCED", async (context) => {
  const { cluster, quire } = await withTopic(context);
  const former = await quire.topic("t").consume("g", () => {}, { instance: "i-1" });
  const ended = assert.rejects(former.done, { reason: "MEMBER_FENCED" });
  await until(() => former.assignment().length === 1, "the consumer has its partition");
  const next = await quire.topic("t").consume("g", () => {}, { instance: "i-1" });
  await ended;
  await until(() => next.assignment().length === 1, "the second consumer has the partition");
  assert.equal(cluster.groups.group("g").members.size, 1);
  await next.close();
});

test("an instance whose session has expired joins again if no other consumer has taken its place", async (context) => {
  const { cluster, quire } = await withTopic(context);
  const consumer = await quire.topic("t").consume("g", () => {}, { instance: "i-1" });
  await until(() => consumer.assignment().length === 1, "the consumer has its partition");
  cluster.groups.fence("g", consumer.memberId);
  await until(
    () => cluster.groups.entered.length === 2 && consumer.assignment().length === 1,
    "the consumer has its partition again",
  );
  await consumer.close();
  await consumer.done;
});

test("consume rejects with the reason of a permanent refusal, and tries again after a temporary one", async (context) => {
  const { cluster, quire, clock } = await withTopic(context);
  const topic = quire.topic("t");
  cluster.groups.onEnter = () => new QuireError("INCONSISTENT_GROUP", "the group's strategy is range");
  await assert.rejects(topic.consume("g", never), { reason: "INCONSISTENT_GROUP" });
  let refusals = 3;
  cluster.groups.onEnter = () => (refusals-- > 0 ? new QuireError("NOT_READY", "not yet") : undefined);
  await (await topic.consume("g", never)).close({ timeoutMs: 0 });
  await assert.rejects(topic.consume("G!", never), { reason: "INVALID_NAME" });
  await assert.rejects(topic.consume("g", never, { sessionTimeoutMs: 10 }), { reason: "INVALID_SETTING" });
  await assert.rejects(topic.consume("g", never, { form: "latest" } as object), /did you mean from/);
  await assert.rejects(topic.consume("g", undefined as never), { reason: "INVALID_SETTING" });
  await assert.rejects(clock.hurry(quire.topic("nowhere").consume("g", never)), { reason: "TOPIC_NOT_FOUND" });
  await assert.rejects(quire.consume("g", { topics: ["t"], pattern: "t" } as never, never), {
    reason: "INVALID_SETTING",
  });
  cluster.groups.onEnter = () => new QuireError("NOT_READY", "never");
  await assert.rejects(topic.consume("g", never, { signal: AbortSignal.timeout(50) }), { name: "TimeoutError" });
  const { quire: hasty } = await connectTo(context, { brokers: cluster.addresses, adminTimeoutMs: 200 });
  await assert.rejects(hasty.topic("t").consume("g", never), { reason: "DEADLINE" });
});

test("a handler that hangs ends the consumer with an error that names the record", async (context) => {
  const { cluster, quire } = await withTopic(context);
  const consumer = await quire.topic("t").consume("g", never, { progressTimeoutMs: 100 });
  const ended = assert.rejects(consumer.done, (error: QuireError) => {
    assert.deepEqual(
      [error.reason, error.details["topic"], error.details["partition"], error.details["offset"]],
      ["DEADLINE", "t", 0, 0],
    );
    return true;
  });
  await until(() => cluster.groups.group("g").members.size === 0, "the member has left");
  await ended;
});

test("a member in its own thread survives a handler that blocks the event loop, and leaves if a handler exceeds the limit", async (context) => {
  const cluster = await fakeCluster(context);
  const { quire, clock } = await connectTo(
    context,
    { brokers: cluster.addresses },
    { startMemberHost: startMemberThread },
  );
  await quire.topic("t").send("x");
  const block = (): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
  const working = await quire.topic("t").consume("g", block, { progressTimeoutMs: 60_000 });
  await until(() => cluster.groups.committed("g", "t/0") === 1, "the record is committed");
  assert.equal(cluster.groups.entered.length, 1, "the member has joined only once");
  await working.close();

  // No timer of the main thread runs while it is blocked, so only the member's thread can detect the handler.
  const stopTimers = (): Promise<void> => {
    clock.speed = 0;
    return never();
  };
  const hanging = await quire.topic("t").consume("h", stopTimers, { progressTimeoutMs: 200 });
  const ended = assert.rejects(hanging.done, { reason: "DEADLINE" });
  await until(() => cluster.groups.group("h").members.size === 0, "the member has left");
  clock.speed = 1;
  await ended;
  assert.equal(cluster.groups.committed("h", "t/0"), undefined);
});

async function fakeCluster(context: Parameters<typeof connected>[0]): Promise<FakeCluster> {
  const { cluster } = await connected(context);
  cluster.createTopic("t");
  return cluster;
}

test("if the thread of the members fails, they continue in the main thread, with a warning", async (context) => {
  const cluster = await fakeCluster(context);
  let fail: (error: unknown) => void = () => {};
  const warnings: string[] = [];
  const logger = {
    debug() {},
    info() {},
    error() {},
    warn: (_: object, message: string) => warnings.push(message),
    child: () => logger,
  };
  const startMemberHost: StartMemberHost = (onEvent, onFailure) => {
    const host: MemberHost = startMemberThread(onEvent, onFailure);
    fail = (error) => {
      host.close();
      onFailure(error);
    };
    return host;
  };
  const { quire } = await connectTo(context, { brokers: cluster.addresses, logger }, { startMemberHost });
  const consumer = await quire.topic("t").consume("g", () => {});
  await until(() => consumer.assignment().length === 1, "the consumer has its partition");
  await until(
    () => cluster.groups.group("g").members.get(consumer.memberId)?.owned.size === 1,
    "the member has reported its partition",
  );
  fail(new Error("out of memory"));
  await until(() => cluster.groups.entered.length === 2, "the member has joined again");
  assert.deepEqual(
    [cluster.groups.entered[1]?.memberId, cluster.groups.entered[1]?.holding.length, warnings.length],
    [consumer.memberId, 1, 1],
  );
  await consumer.close();
});

test("in a loop, a record is processed when the loop asks for the next one", async (context) => {
  const { cluster, quire } = await withTopic(context, 5);
  const topic = quire.topic<string>("t", { serializer: text });
  const handled: string[] = [];
  for await (const record of topic.consumeEach("g")) {
    handled.push(record.value);
    if (handled.length === 3) break;
  }
  assert.deepEqual(
    [handled, cluster.groups.committed("g", "t/0"), cluster.groups.group("g").members.size],
    [["0", "1", "2"], 2, 0],
  );
  await assert.rejects(async () => {
    for await (const _ of topic.consumeEach("g")) throw new Error("mine");
  }, /mine/);
  assert.equal(cluster.groups.committed("g", "t/0"), 2);
  const abort = new AbortController();
  await assert.rejects(
    async () => {
      for await (const { value } of topic.consumeEach("g", { signal: abort.signal })) {
        handled.push(value);
        if (value === "4") abort.abort(new Error("enough"));
      }
    },
    { message: "enough" },
  );
  assert.deepEqual(handled.slice(3), ["2", "3", "4"]);
  assert.equal(cluster.groups.committed("g", "t/0"), 5);
  assert.throws(() => topic.consumeEach("g", { commit: "manual" } as never), { reason: "INVALID_SETTING" });
});

test("a consumer can have several topics, and closing the client closes it first", async (context) => {
  const { cluster, quire } = await withTopic(context, 2);
  cluster.createTopic("u", 2);
  await quire.topic("u").send({ n: 1 }, { partition: 1 });
  const handled: string[] = [];
  const consumer = await quire.consume("g", { topics: ["t", "u"] }, async ({ partition }, { topic }) => {
    await sleep(20);
    handled.push(`${topic}/${partition}`);
  });
  await until(() => handled.length > 0, "the first record is committed");
  await quire.close();
  await consumer.done;
  assert.equal(cluster.groups.group("g").members.size, 0);
  assert.equal(cluster.groups.committed("g", "u/1"), 1);
});
