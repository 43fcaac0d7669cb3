import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB } from "../../../../../src/base/limits.ts";
import type { StoredMessage } from "../../../../../src/protocols/mqtt/model/message.ts";
import { retainedLimits } from "../../../../../src/protocols/mqtt/state/retained/retained-limits.ts";
import { MINUTE_MS, numbers } from "../../../../simulation/scenarios/scenario.ts";
import { RETAIN, RetainedCluster, textsOf } from "./retained-cluster.ts";

test("a subscription gets the last retained message of each name before its start, in pages", () =>
  RetainedCluster.run(async (cluster) => {
    const source = cluster.source();
    const page = (filter: string, before: number, after = "", countMax = 10) =>
      cluster.retained.page({ source, filter, before, after, countMax });
    await cluster.send(["a/1=old", "a/1=new", "a/2=gone", "a/é=3", "a/2=", "$s/1=4", "a/+=no name"]);
    await cluster.send(["a/1=mqtt-retain"], { headers: {} });
    await cluster.send(["b=5"], { headers: { ...RETAIN, "mqtt-qos": "0", unit: "°C" } });
    assert.deepEqual(await cluster.subscribe(), ["a/1=new", "a/é=3", "b=5"]);
    assert.deepEqual(await cluster.subscribe("$s/+"), ["$s/1=4"]);
    const [b] = (await page("b", 9)).messages;
    assert.deepEqual([b?.offset, b?.qos, b?.retain, b?.properties], [8, 0, true, { user: [["unit", "°C"]] }]);
    assert.deepEqual(textsOf((await page("#", 3)).messages), ["a/1=new"]);

    const first = await page("#", 9, "", 2);
    assert.deepEqual(
      [textsOf(first.messages), textsOf((await page("#", 9, first.next)).messages)],
      [["a/1=new", "a/é=3"], ["b=5"]],
    );
    await cluster.send([300, 100, 100, 100].map((size, n) => `c/${n}=${"x".repeat(size * KIB)}`));
    assert.deepEqual([(await page("c/#", 13)).next, (await page("c/#", 13, "c/0")).next], ["c/0", "c/2"]);

    await cluster.quire.topic("mqtt").delete();
    assert.deepEqual(await page("#", 9), { messages: [], next: undefined });
  }));

test("a lookup after records without the header writes nothing", () =>
  RetainedCluster.run(async (cluster) => {
    await cluster.send(["a=1"], { headers: {} });
    const lastIndex = (): number => Math.max(...cluster.replicas().map(({ log }) => log.lastIndex));
    const before = lastIndex();
    assert.deepEqual([await cluster.subscribe(), lastIndex()], [[], before]);
  }));

test("an expired message is not returned, and its row goes like that of a deleted one", () =>
  RetainedCluster.run(async (cluster) => {
    await cluster.send(["brief=1"], { headers: { ...RETAIN, "mqtt-expiry-seconds": "2" } });
    await cluster.send(["long=2"], { headers: { ...RETAIN, "mqtt-expiry-seconds": "1000" } });
    await cluster.send(["deleted=", "lasting=3"]);
    assert.deepEqual(await cluster.subscribe(), ["brief=1", "lasting=3", "long=2"]);
    await cluster.scenario.sleep(2_500);
    assert.deepEqual([await cluster.subscribe(), cluster.rows()], [["lasting=3", "long=2"], 4]);
    await cluster.scenario.until(() => cluster.rows() === 2, 2 * MINUTE_MS);
    assert.deepEqual([await cluster.subscribe(), (await cluster.retained.usage()).count], [["lasting=3", "long=2"], 2]);
  }));

test("a full partition counts further names as dropped, and still replaces and deletes messages", (context) =>
  RetainedCluster.run(async (cluster) => {
    const usual = { ...retainedLimits };
    context.after(() => Object.assign(retainedLimits, usual));
    Object.assign(retainedLimits, { messages: 2 });
    await cluster.send(["a=1", "b=1", "c=1"]);
    assert.deepEqual(await cluster.subscribe(), ["a=1", "b=1"]);
    await cluster.send(["a=2", "b=", "d=2"]);
    assert.deepEqual(await cluster.subscribe(), ["a=2", "d=2"]);
    Object.assign(retainedLimits, usual, { tableBytes: 1 });
    await cluster.send(["a=3", "e=3", "f="]);
    assert.deepEqual([await cluster.subscribe(), cluster.rows()], [["a=3", "d=2"], 3]);
    assert.equal(cluster.leader().routing?.mqtt.dropped.totals.get("retained_limit"), 2);
  }));

test("an administrator lists, counts, deletes and restores the messages of all sources", () =>
  RetainedCluster.run(
    async (cluster) => {
      const { retained, scenario } = cluster;
      const texts = ["$s=0", ...numbers(9).map((n) => `a/${n}=${n}`), "b=1"];
      await cluster.send(texts, { headers: { ...RETAIN, "mqtt-content-type": "text/plain" } });
      const listed: StoredMessage[] = [];
      for (let after: string | undefined = ""; after !== undefined;) {
        const { messages, next } = await retained.list({ after, countMax: 2 });
        listed.push(...messages);
        after = next;
      }
      assert.deepEqual(textsOf(listed).sort(), texts);
      const local = scenario.brokers.flatMap(({ routing }) => routing?.mqtt.retained.localUsage() ?? []);
      assert.deepEqual(
        [local.length, await retained.usage()],
        [3, { count: 11, bytes: local.reduce((sum, { bytes }) => sum + bytes, 0) }],
      );

      assert.deepEqual([await retained.delete("a/+"), await cluster.subscribe()], [9, ["b=1"]]);
      await cluster.send(["a/0=newer"]);
      assert.equal(await retained.put(listed.filter(({ name }) => name.startsWith("a/"))), 8);
      assert.deepEqual(await cluster.subscribe(), ["a/0=newer", ...texts.slice(2)]);
      const [restored] = (await retained.list({ filter: "a/1", after: "", countMax: 1 })).messages;
      assert.ok(restored !== undefined && restored.offset < 0);
      assert.deepEqual(restored, { ...listed.find(({ name }) => name === "a/1"), offset: restored.offset });

      await assert.rejects(retained.delete("a#"), { reason: "INVALID_NAME" });
      await assert.rejects(retained.put([{ ...restored, name: "+" }]), { reason: "INVALID_NAME" });
      await assert.rejects(retained.list({ after: "x", countMax: 1 }), { reason: "INVALID_FIELD" });
      const { next = "" } = await retained.list({ after: "", countMax: 1 });
      await cluster.map({ "a/#": "jobs" });
      await assert.rejects(retained.list({ after: next, countMax: 1 }), { reason: "CONFLICT" });
    },
    { partitions: 3 },
  ));

test("only the mapped topic sets a name, from any of its partitions", () =>
  RetainedCluster.run(async (cluster) => {
    await cluster.quire.topic("jobs").update({ partitions: 2 });
    await cluster.send(["a/early=1"], { topic: "jobs" });
    await cluster.map({ "a/#": "jobs" });
    for (const [n, text] of ["a/1=1", "a/1=2", "a/1=", "a/1=3", "a/1=4", "a/1="].entries()) {
      await cluster.send([text, "forged=1"], { topic: "jobs", partition: n % 2 });
      await cluster.scenario.sleep(500);
      assert.deepEqual(await cluster.subscribe(), text.endsWith("=") ? [] : [text]);
    }
  }));

test("a message from another partition replaces one that was written before the clocks were set back", () =>
  RetainedCluster.run(async (cluster) => {
    await cluster.quire.topic("jobs").update({ partitions: 3 });
    await cluster.map({ "a/#": "jobs" });
    for (const partition of [0, 1, 2]) {
      await cluster.send([`a/1=${partition}`], { topic: "jobs", partition });
      await cluster.scenario.sleep(500);
      assert.deepEqual(await cluster.subscribe(), [`a/1=${partition}`]);
      for (const { machine } of cluster.scenario.brokers) machine.adjustWallClock(-3_600_000);
      await cluster.crash(...cluster.scenario.brokers);
      await cluster.scenario.sleep(5_000);
    }
  }));
