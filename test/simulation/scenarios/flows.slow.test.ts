import assert from "node:assert/strict";
import { test } from "node:test";
import type { FlowDescription } from "../../../src/client/index.ts";
import { findState } from "../../../src/core/broker/partition/partition-state.ts";
import { FlowState } from "../../../src/core/broker/queues/flows/flow-state.ts";
import { FlowStage } from "./flow-stage.ts";
import { GROUP, MINUTE_MS, numbers, SECOND_MS } from "./scenario.ts";

const statesOf = (job: FlowDescription | undefined): unknown[] => [job?.state, ...(job?.children ?? []).map(statesOf)];

test("a parent is blocked until its descendants are done, and every group gets the results in their order", () =>
  FlowStage.run(async (stage, { queue, topic }) => {
    await stage.workParents({ order: "key" });
    const sent = await stage.send(
      1,
      [2, { value: 3, children: [{ topic: stage.parts, value: 4, delayMs: 8 * SECOND_MS }] }],
      { key: "k" },
    );
    await topic.send(5, { key: "k" });
    await stage.workChildren();
    await stage.expect([5, []]);
    const { waiting, delayed, blocked } = await queue.describe();
    assert.deepEqual({ waiting, delayed, blocked }, { waiting: 0, delayed: 1, blocked: 1 });
    assert.deepEqual(
      (await queue.jobs("blocked")).map(({ offset, timeMs }) => [offset, timeMs]),
      [[sent.offset, undefined]],
    );
    const leaf = sent.children[1]?.children[0] ?? assert.fail();
    assert.deepEqual(statesOf(await stage.parts.queue(GROUP).flow(leaf)), [
      "blocked",
      ["done"],
      ["blocked", ["delayed"]],
    ]);
    await stage.expect([1, [20, 30]]);
    await stage.workParents({}, "second");
    await stage.scenario.until(() => stage.runs.length === 2);
    assert.deepEqual(new Map(stage.runs).get(1), [20, 30]);
    assert.deepEqual(statesOf(await queue.flow(sent)), ["done", ["done"], ["done", ["done"]]]);
  }));

test("a parent keeps its own delay, also among jobs that are due much later", () =>
  FlowStage.run(async (stage, { quire, topic }) => {
    await Promise.all([stage.workParents(), stage.workChildren()]);
    const dueMs = stage.scenario.nowMs + 3 * MINUTE_MS;
    await quire.transaction((tx) => {
      tx.send(topic, 0, { delayMs: 60 * MINUTE_MS });
      tx.sendFlow(stage.flow(1, [{ value: 2, delayMs: SECOND_MS }], { deliverAt: new Date(dueMs) }));
      tx.sendFlow(stage.flow(3, [{ value: 4, delayMs: SECOND_MS }]));
    });
    await stage.expect([3, [40]]);
    await stage.scenario.sleep(dueMs - stage.scenario.nowMs - 3 * SECOND_MS);
    await stage.expect();
    await stage.expect([1, [20]]);
  }));

test("the failure of a child fails, skips or holds its parent, or is ignored", () =>
  FlowStage.run(async (stage, { queue }) => {
    await Promise.all([stage.workParents(), stage.workChildren()]);
    stage.failing.add(7);
    const sent = [];
    for (const [at, onFailure] of (["fail", "skip", "ignore", "hold", "hold"] as const).entries())
      sent.push(await stage.send(at, [1, { value: 7, onFailure }]));
    const [, , , retried, discarded] = sent.map(({ children }) => children.slice(1));
    await stage.expect([2, [10, "dead"]]);
    assert.deepEqual(await stage.errorsOfDeadParents(1), ["its child 1:0 in topic parts is a dead letter: broken"]);
    const { blocked, totals } = await queue.describe();
    assert.deepEqual([blocked, totals.cancelled], [2, 1]);
    stage.failing.clear();
    await stage.parts.queue(GROUP).retryDead(retried ?? []);
    await stage.expect([3, [10, 70]]);
    await stage.parts.queue(GROUP).discardDead(discarded ?? []);
    await stage.expect([4, [10, "cancelled"]]);
  }));

test("a retried parent dies again while its child is dead, and waits for a retried child", () =>
  FlowStage.run(async (stage, { queue }) => {
    const children = stage.parts.queue(GROUP);
    await Promise.all([stage.workParents(), stage.workChildren()]);
    stage.failing.add(2);
    await stage.send(1, [2]);
    await stage.errorsOfDeadParents(1);
    await queue.retryDead("all");
    await stage.errorsOfDeadParents(2);
    stage.failing.clear();
    await children.pause();
    await children.retryDead("all");
    await queue.retryDead("all");
    await stage.scenario.sleep(12 * SECOND_MS);
    const { waiting, blocked } = await queue.describe();
    assert.deepEqual([waiting, blocked, stage.runs], [0, 1, []]);
    await children.resume();
    await stage.expect([1, [20]]);
  }));

test("a parent fails instead of waiting for ever for a child that is passed over, drained or deleted", () =>
  FlowStage.run(async (stage, { queue }) => {
    await queue.create();
    await stage.send(1, [1]);
    await stage.parts.queue(GROUP).create({ from: "latest" });
    await stage.send(2, [2]);
    await stage.parts.queue(GROUP).drain();
    await stage.errorsOfDeadParents(2);
    await stage.send(3, [3]);
    await stage.parts.delete();
    const errors = await stage.errorsOfDeadParents(3);
    assert.deepEqual(
      errors.map((error) => error?.match(/is missing|was discarded/)?.[0]),
      ["is missing", "was discarded", "is missing"],
    );
  }));

test("only the named group finishes a child", () =>
  FlowStage.run(async (stage) => {
    await Promise.all([stage.workParents(), stage.parts.work("audit", () => "other")]);
    await stage.send(1, [2]);
    await stage.expect();
    await stage.workChildren();
    await stage.expect([1, [20]]);
  }));

test("a flow with a fault writes nothing, even if its transaction goes on", () =>
  FlowStage.run(async (stage, { quire, topic }) => {
    await assert.rejects(stage.send(1, [2, { value: 3, topic: quire.topic("absent") }]), { reason: "TOPIC_NOT_FOUND" });
    await quire.transaction((tx) =>
      assert.throws(() => tx.sendFlow(stage.flow(1, [2, { value: 3, priority: 10 }])), /priority is 10/),
    );
    await assert.rejects(stage.send(1, numbers(10_001)), /children has 10001 jobs; the limit is 10000/);
    await assert.rejects(quire.sendFlow({ topic, value: 1 }), /name the queue group/);
    assert.deepEqual(
      [...(await topic.offsets("latest")).values(), ...(await stage.parts.offsets("latest")).values()],
      [0, 0, 0, 0],
    );
  }));

test("large results arrive in pages and are forgotten after their parent, and one that is too large fails its parent", () =>
  FlowStage.run(async (stage) => {
    await stage.workParents();
    await stage.parts.work(GROUP, (length) => "x".repeat(length));
    const lengths = numbers(30).map((at) => 60_000 + at);
    const sent = await stage.send(1, lengths);
    await stage.expect([1, lengths.map((length) => "x".repeat(length))]);
    await stage.scenario.until(async () => (await stage.client.queue.flow(sent)) === undefined);
    const sizes = stage.scenario.brokers.flatMap(({ replicas }) =>
      [...(replicas?.all() ?? [])].map((replica) => findState(replica, FlowState)?.bytes),
    );
    assert.ok(sizes.includes(0));
    await stage.send(2, [70_000]);
    assert.match(String(await stage.errorsOfDeadParents(1)), /has no result: .*70002 bytes/);
  }));
