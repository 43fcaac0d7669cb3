import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS, numbers, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { pullFrom } from "../support/remoting-pulls.ts";
import { runGroupScenario } from "./group-scenario.ts";

const LITE_PULL = { consumeType: "CONSUME_ACTIVELY", subscriptionDataSet: [] };

test("a new group begins at the start of a young queue, and otherwise where its consumer asks", () =>
  runGroupScenario(async ({ scenario, consumer, fill }) => {
    await Promise.all([fill(0, 3), fill(1, 3, scenario.nowMs - 4 * DAY_MS)]);
    for (const [group, data, expected] of [
      ["last", {}, [0, 3]],
      ["first", { consumeFromWhere: "CONSUME_FROM_FIRST_OFFSET" }, [0, 0]],
      ["time", { consumeFromWhere: "CONSUME_FROM_TIMESTAMP" }, ["none", "none"]],
      ["pull", LITE_PULL, [0, "none"]],
    ] as const) {
      const member = await consumer("a", { group, data }).join();
      // A connection without a heartbeat gets the same answers.
      member.moveTo(3);
      assert.equal(await member.offset(0, { setZeroIfNotFound: false }), "none");
      assert.deepEqual([await member.offset(0), await member.offset(1)], expected, group);
      assert.equal(await member.offset(0, { topic: `%RETRY%${group}` }), 0);
    }
  }));

test("the start of a push consumer is decided once for all queues, and a later queue begins at its start", () =>
  runGroupScenario(async ({ scenario, consumer, topic, fill }) => {
    const oldMs = scenario.nowMs - 4 * DAY_MS;
    await Promise.all([fill(0, 3, oldMs), fill(1, 3, oldMs)]);
    const a = await consumer("a").join();
    assert.equal(await a.offset(0), 3);
    await topic.update({ partitions: 3 });
    await Promise.all([fill(0, 1), fill(1, 1), fill(2, 2, oldMs)]);
    const b = await consumer("b").join();
    assert.deepEqual([await b.offset(0), await b.offset(1), await b.offset(2)], [3, 3, 0]);
  }));

test("offsets move in both directions without a subscription, and are written although the client closes at once", () =>
  runGroupScenario(async ({ scenario, consumer, quire, fill, edges }) => {
    await fill(0, 200);
    const entries = () =>
      Math.max(
        ...scenario.brokers.map(({ replicas, routing }) => {
          const id = routing?.view.partition({ topic: "jobs", partition: 0 })?.replicaSetId ?? assert.fail();
          return replicas?.get(id)?.commitIndex ?? assert.fail();
        }),
      );
    const a = consumer("a", { data: LITE_PULL });
    assert.deepEqual([await a.commit(0, 7), await a.commit(0, 2), await a.offset(0)], [0, 0, 2]);
    const before = entries();
    assert.deepEqual([await a.commit(0, 2), entries()], [0, before]);
    assert.notEqual(await a.commit(0, 201), 0);
    for (const offset of numbers(200)) a.update(0, offset);
    a.client.end();
    const b = consumer("b", edges[1]);
    await scenario.until(async () => (await b.offset(0)) === 199, SECOND_MS);
    assert.ok(entries() - before <= 10, `${entries() - before} entries`);
    assert.deepEqual((await quire.groups().describe("Billing")).topics, ["jobs"]);
  }));

test("a query that fails gets no answer, and an offset waits for the next leader", () =>
  runGroupScenario(async ({ scenario, consumer, fill, controller, edges }) => {
    await fill(0, 5);
    const a = await consumer("a", controller).join();
    await a.commit(0, 1);
    for (const edge of edges) edge.process?.die();
    let answers = 0;
    void a.offset(0).then(
      () => answers++,
      () => {},
    );
    await scenario.sleep(40 * SECOND_MS);
    a.update(0, 4);
    for (const edge of edges) edge.start();
    assert.deepEqual([await a.offset(0), answers], [4, 0]);
  }));

test("a reset needs the consumers to stop, and they continue from it", () =>
  runGroupScenario(async ({ consumer, quire, fill, group }) => {
    await fill(0, 5);
    const a = await consumer("a").join();
    const reset = () => quire.groups().reset("Billing", { topics: ["jobs"], to: "earliest" });
    await assert.rejects(reset(), { reason: "GROUP_NOT_EMPTY" });
    a.update(0, 5);
    await a.leave();
    assert.equal((await reset())[0]?.before, 5);
    assert.deepEqual([group()?.protocol, await (await a.join()).offset(0)], ["rocketmq", 0]);
    await a.commit(0, 4);
    await a.leave();
    await quire.groups().delete("Billing");
    await a.join();
    assert.deepEqual(
      [await a.offset(0, { setZeroIfNotFound: false }), await a.commit(0, 4), await a.offset(0)],
      ["none", 0, 4],
    );
  }));

test("the offsets inside pulls are written about once a second, only forward, and before their consumer leaves", () =>
  runGroupScenario(async ({ scenario, consumer, fill, edges }) => {
    await fill(0, 50);
    const [a, b] = [await consumer("a").join(), consumer("b", edges[1])];
    const pull = (commitOffset: number) => pullFrom(a.client, "jobs", 50, { group: "Billing", commitOffset });
    for (const offset of [1, 2, 3]) await pull(offset);
    await scenario.sleep(SECOND_MS);
    assert.equal(await b.offset(0), 1);
    await pull(4);
    await scenario.until(async () => (await b.offset(0)) === 4, SECOND_MS / 2);
    await pull(2);
    assert.equal(await a.offset(0), 4);
    await pull(9);
    await a.leave();
    assert.equal(await b.offset(0), 9);
  }));
