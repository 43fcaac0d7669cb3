import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { startEdge } from "../../api/edge-fixture.ts";
import type { Stream } from "../../support/stubs.ts";

const LATEST = { named: 2 };

/** A group coordinator that leads every partition. Each partition has three records. */
async function started(context: TestContext, topics: Readonly<Record<string, number>> = { orders: 2 }) {
  const edge = await startEdge(context);
  for (const other of [2, 3]) edge.view.setAlive(other, false);
  /** Creates the topic, or deletes it and creates it again. */
  const create = (topic: string, partitions: number): void => {
    edge.view.addTopic(topic, partitions);
    for (let partition = 0; partition < partitions; partition++) edge.lead(topic, partition).add(["a", "b", "c"]);
  };
  for (const [topic, partitions] of Object.entries(topics)) create(topic, partitions);
  const enter = (rest: object = {}): Stream => {
    const stream = edge.stubs.open("GroupService.Join");
    stream.send({ enter: { group: "billing", memberId: "a", topics: ["orders"], begin: LATEST, ...rest } });
    return stream;
  };
  /** Whether the start offsets are committed, according to the answer to the member. */
  const entered = async (stream: Stream): Promise<boolean | undefined> => {
    await stream.until(() => stream.received.some(({ step }) => step === "entered"));
    return stream.received.find(({ step }) => step === "entered")?.entered.begun;
  };
  const leave = async (stream: Stream): Promise<void> => {
    stream.send({ leave: {} });
    await stream.endsWith("ok");
  };
  /** The committed offset of each partition; undefined without one. */
  const committed = async (topic = "orders"): Promise<(number | undefined)[]> => {
    const fetches = (edge.view.topic(topic)?.assignments ?? []).map(({ partition }) => ({ topic, partition }));
    const { answers } = await edge.stubs.ask("GroupService.FetchOffsets", { group: "billing", fetches });
    return answers.map(({ offset }: { offset?: number }) => offset);
  };
  return { ...edge, create, enter, entered, leave, committed };
}

test("the end of every partition is committed before the first member enters", async (context) => {
  const { enter, entered, committed, groups } = await started(context);
  assert.equal(await entered(enter()), true);
  assert.deepEqual(await committed(), [3, 3]);
  assert.ok(groups.group("billing")?.topics.includes("orders"));
});

test("members that enter at the same time begin at the same offsets, and a later one does not change them", async (context) => {
  const { enter, entered, committed, replicas } = await started(context);
  const both = [enter(), enter({ memberId: "b" })];
  assert.deepEqual(await Promise.all(both.map(entered)), [true, true]);
  for (const replica of replicas.values()) replica.add(["d"]);
  await entered(enter({ memberId: "c" }));
  assert.deepEqual(await committed(), [3, 3]);
});

test("a topic that is created again while the group has no members is read from its first record", async (context) => {
  const { enter, entered, leave, create, committed, stubs } = await started(context);
  const first = enter();
  await entered(first);
  await leave(first);
  create("orders", 3);
  assert.deepEqual(await committed(), [undefined, undefined, undefined]);
  const { partitions } = await stubs.ask("GroupService.DescribeGroup", { group: "billing" });
  assert.deepEqual(
    partitions.map(({ progress }: { progress: { highWatermark: number } }) => progress.highWatermark),
    [3, 3, 3],
    "what the group will read is shown",
  );
  assert.equal(await entered(enter({ memberId: "b" })), true);
  assert.deepEqual(await committed(), [undefined, undefined, undefined]);
});

test("a group with a pattern begins at the end of existing topics, and reads a topic that is created later from its first record", async (context) => {
  const { enter, entered, leave, create, committed, stubs } = await started(context, { "logs.a": 1 });
  const byPattern = { topics: [], pattern: "logs.*" };
  const first = enter(byPattern);
  assert.equal(await entered(first), true);
  await leave(first);
  create("logs.b", 1);
  assert.equal(await entered(enter({ ...byPattern, memberId: "b" })), true);
  assert.deepEqual([await committed("logs.a"), await committed("logs.b")], [[3], [undefined]]);
  const { groups } = await stubs.ask("GroupService.ListGroups", {});
  assert.ok(!groups[0].topics.includes("logs.*"), "a pattern is not listed as a topic");
});

test("a group gets start offsets although a member that never owned a partition was there before", async (context) => {
  const { enter, entered, leave, create, committed } = await started(context, {});
  const byPattern = { topics: [], pattern: "logs.*" };
  const first = enter({ ...byPattern, begin: null });
  await entered(first);
  await leave(first);
  create("logs.a", 1);
  assert.equal(await entered(enter({ ...byPattern, memberId: "b" })), true);
  assert.deepEqual(await committed("logs.a"), [3]);
});

test("a group with members gets start offsets for another topic", async (context) => {
  const { enter, entered, committed } = await started(context, { orders: 1, audit: 2 });
  const first = enter({ begin: null });
  await first.until(() => first.received.some(({ assignment }) => assignment?.partitions.length === 1));
  assert.equal(await entered(first), undefined, "the member did not say where the group begins");
  assert.equal(await entered(enter({ memberId: "b", topics: ["audit"] })), true);
  assert.deepEqual([await committed("orders"), await committed("audit")], [[undefined], [3, 3]]);
});

test("a member enters although the leader of a partition is too old to commit start offsets", async (context) => {
  const { enter, entered, dataPlane } = await started(context);
  dataPlane.commitOffset = () => Promise.reject(new QuireError("GROUP_NOT_EMPTY", "as the first version says"));
  assert.equal(await entered(enter()), undefined);
});

test("a group cannot begin at one offset in all partitions", async (context) => {
  const { enter } = await started(context);
  await enter({ begin: { offset: 1 } }).endsWith("INVALID_FIELD");
});

test("a member enters again if its group is deleted together with the new start offsets", async (context) => {
  const { enter, entered, committed, dataPlane, groups } = await started(context, { orders: 1 });
  const commitOffset = dataPlane.commitOffset.bind(dataPlane);
  dataPlane.commitOffset = (...args) => {
    dataPlane.commitOffset = commitOffset;
    return commitOffset(...args).finally(() => groups.delete("billing"));
  };
  await enter().endsWith("CONFLICT");
  assert.equal(await entered(enter()), true);
  assert.deepEqual(await committed(), [3]);
});

test("a member learns that it has no start offsets if its group is deleted just before it enters", async (context) => {
  const { enter, entered, coordinator, groups } = await started(context);
  const enterGroup = coordinator.enter.bind(coordinator);
  coordinator.enter = (...args) => {
    groups.delete("billing");
    return enterGroup(...args);
  };
  assert.equal(await entered(enter()), undefined);
});
