import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../../../src/base/limits.ts";
import { ResponseCode } from "../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { clientChannelOptions } from "../../../../src/wire/channel-options.ts";
import { numbers, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { consumerData } from "../support/group-consumer.ts";
import { RawClient } from "../support/raw-client.ts";
import { pullFrom } from "../support/remoting-pulls.ts";
import { runGroupScenario } from "./group-scenario.ts";

test("every broker lists the same members and announces their changes, and an unchanged heartbeat writes nothing", () =>
  runGroupScenario(async ({ scenario, consumer, edges, group, quire }) => {
    const ids = ["10.0.0.1@4711#123", "10.0.0.2@DEFAULT"] as const;
    const retry = { subscriptionDataSet: [{ topic: "jobs" }, { topic: "%RETRY%shop%Billing" }] };
    const options = { group: "shop%Billing", data: retry };
    const a = await consumer(ids[0], options).join();
    await scenario.until(() => a.notices === 1);
    const b = await consumer(ids[1], { ...options, nodeId: edges[1].nodeId }).join();
    await consumer("all", { ...options, data: { messageModel: "BROADCASTING" } }).join();
    await scenario.sleep(SECOND_MS);
    const version = group("shop.Billing")?.version;
    await Promise.all([a.join(), b.join()]);
    assert.deepEqual([await a.members(), await b.members(), group("shop.Billing")?.version], [ids, ids, version]);
    assert.deepEqual([a.notices, (await quire.topic("shop.RETRY.Billing").describe()).name], [2, "shop.RETRY.Billing"]);
    await b.leave();
    await scenario.until(() => a.notices === 3, SECOND_MS);
    assert.deepEqual(await a.members(), [ids[0]]);
    await a.leave();
    assert.match(String(await a.members()), /has no consumers/);
  }));

test("a consumer is notified when another consumer leaves its group right after joining", () =>
  runGroupScenario(async ({ scenario, consumer, controller }) => {
    const [a, b] = [await consumer("a", controller).join(), consumer("b", controller)];
    await scenario.sleep(SECOND_MS);
    await b.join();
    assert.deepEqual(await a.members(), ["a", "b"]);
    await b.leave();
    assert.equal(a.notices, 1, "both changes fall into one wait");
    await scenario.until(() => a.notices === 2, SECOND_MS);
  }));

test("a member outlasts its broker and its former connections, but not 120 s of silence", () =>
  runGroupScenario(async ({ scenario, consumer, controller, edges }) => {
    const [a, b, c] = [consumer("a"), consumer("b", edges[1]), consumer("c", controller)];
    for (const each of [a, b, c]) await each.join();
    const former = c.client;
    c.moveTo(controller.nodeId);
    await c.join();
    former.close();
    edges[0].stop();
    await scenario.until(() => !edges[0].isRunning);
    edges[0].start();
    await scenario.sleep(5 * SECOND_MS);
    edges[1].process?.die();
    await scenario.sleep(95 * SECOND_MS);
    a.moveTo(controller.nodeId);
    assert.deepEqual(await a.members(), ["a", "b", "c"]);
    await c.join();
    await scenario.until(() => a.notices === 1, 25 * SECOND_MS);
    await scenario.sleep(2 * SECOND_MS);
    assert.deepEqual(await a.members(), ["c"]);
  }));

test("a thousand consumers that join at once need few changes and few notices", (context) =>
  runGroupScenario(async ({ scenario, consumer, group }) => {
    const all = numbers(1_000).map((at) => consumer(`c${at}`, { nodeId: 1 + (at % 3) }));
    await Promise.all(all.map((each) => each.join()));
    await scenario.sleep(SECOND_MS);
    const [changes, notices] = [group()?.version ?? 0, Math.max(...all.map((each) => each.notices))];
    context.diagnostic(`${changes} changes, ${notices} notices`);
    assert.equal(group()?.members.size, 1_000);
    assert.ok(changes <= 20 && notices <= 3, `${changes} changes, ${notices} notices`);
  }));

test("a group has one kind of consumers, and a refused group leaves the others of its heartbeat", () =>
  runGroupScenario(async ({ scenario, consumer, process, topic, group, fill }) => {
    const grpc = new RawClient(scenario.network.portsOf(process).dial("b1:8081", clientChannelOptions), process.clock);
    const receive = (name: string) =>
      grpc.receive({
        group: { name },
        messageQueue: { topic: { name: "jobs" } },
        batchSize: 1,
        invisibleDuration: { seconds: 60 },
        longPollingTimeout: { seconds: 1 },
      });
    await fill(0, 3);
    await receive("Grpc");
    const seen: number[] = [];
    const native = await topic.consume("native", ({ value }) => void seen.push(value), { from: "earliest" });
    await scenario.until(() => seen.length === 3);
    const a = consumer("a");
    const { remark } = await a.heartbeat(
      ["Grpc", "a b", "native", "Billing"].map((name) => consumerData(name, "jobs")),
    );
    assert.match(remark, /group Grpc .* gRPC consumers.*use another consumer group/);
    assert.deepEqual(await a.members(), ["a"]);
    assert.match(String(await consumer("a", { group: "Grpc" }).members()), /gRPC consumers/);
    await scenario.sleep(SECOND_MS);
    assert.match(JSON.stringify(await receive("Billing")), /one of Remoting consumers.*quire group delete Billing/);
    await assert.rejects(
      topic.consume("Billing", () => {}),
      { reason: "INCONSISTENT_GROUP" },
    );

    const heir = consumer("b", { group: "native" });
    assert.match((await heir.heartbeat()).remark, /has quire consumers/);
    assert.match(String(await consumer("c", { group: "native" }).lock(0)), /has quire consumers/);
    assert.notEqual(await heir.commit(0, 1), ResponseCode.SUCCESS);
    await native.close();
    await heir.join();
    assert.deepEqual([await heir.offset(0), await heir.commit(0, 2), group("native")?.protocol], [3, 0, "rocketmq"]);
    await heir.leave();
    await topic.consume("native", ({ value }) => void seen.push(value));
    await scenario.until(() => seen.length === 4);
    assert.deepEqual([seen, group("native")?.protocol], [[0, 1, 2, 2], undefined]);
  }));

test("in a full group, new members are refused while renewals in the same batch go on", (context) =>
  runGroupScenario(async ({ consumer }) => {
    const a = await consumer("a").join();
    await a.lock(0);
    const limit = limits.membersPerGroup;
    context.after(() => Object.assign(limits, { membersPerGroup: limit }));
    Object.assign(limits, { membersPerGroup: 1 });
    const others = numbers(5).map((at) => consumer(`b${at}`));
    await Promise.all(others.map((other) => other.members()));
    const refused = others.map((other) => other.heartbeat());
    assert.deepEqual(await Promise.all(others.map(() => a.lock(0))), Array(5).fill([0]));
    for (const { remark } of await Promise.all(refused)) assert.match(remark, /the limit is 1/);
  }));

test("a pull without a heartbeat on its connection gets the filter of its version, and never that of another member", () =>
  runGroupScenario(async ({ scenario, consumer, edges }) => {
    const tagged = (subString: string, subVersion: number) => ({
      data: { subscriptionDataSet: [{ topic: "jobs", subString, subVersion }] },
    });
    const a = await consumer("a", tagged("Old", 1)).join();
    await consumer("b", tagged("New", 2)).join();
    for (const TAGS of ["Old", "New"]) await a.client.send("jobs", TAGS, { properties: { TAGS } });
    await scenario.sleep(SECOND_MS);
    const pull = async (subVersion: number) =>
      (await pullFrom(a.client, "jobs", 0, { group: "Billing", filter: null, fields: { subVersion } })).bodies;
    assert.deepEqual(await pull(0), ["Old"]);
    a.moveTo(edges[1].nodeId);
    assert.deepEqual([await pull(1), await pull(0)], [["Old"], ["Old", "New"]]);
  }));

test("a pull of the Go client, which has no version, gets its client's newest filter, or none that may be another's", () =>
  runGroupScenario(async ({ scenario, consumer, edges }) => {
    const sql = (tag: string, seconds: number) => {
      const subscription = { subString: `TAGS = '${tag}'`, expressionType: "SQL92", subVersion: 18e17 + seconds * 1e9 };
      return { subscriptionDataSet: [{ topic: "jobs", ...subscription }] };
    };
    const a = await consumer("a", { data: sql("Old", 1) }).join();
    const [first, unknown] = [a.client, consumer("unknown").client];
    for (const TAGS of ["Old", "New"]) await first.send("jobs", TAGS, { properties: { TAGS } });
    const pull = async (client: typeof first) => {
      await scenario.sleep(SECOND_MS);
      const { code, bodies } = await pullFrom(client, "jobs", 0, { group: "Billing", filter: null });
      return code === ResponseCode.SUCCESS ? bodies : code;
    };
    await consumer("b", { data: sql("Old", 2) }).join();
    assert.deepEqual(await pull(unknown), ["Old"], "all members agree");
    a.moveTo(edges[1].nodeId);
    await a.heartbeat([consumerData("Billing", "jobs", sql("New", 3))]);
    assert.deepEqual(await pull(first), ["New"], "the heartbeat of this connection is outdated");
    assert.equal(await pull(unknown), ResponseCode.SUBSCRIPTION_NOT_LATEST);
  }));

test("a heartbeat creates the retry topic although its broker does not show the new group yet", (t) =>
  runGroupScenario(async ({ consumer, edges, quire }) => {
    const { groups } = edges[0].routing ?? assert.fail();
    t.mock.method(groups, "group", () => undefined);
    await consumer("a", { data: { subscriptionDataSet: [{ topic: "jobs" }, { topic: "%RETRY%Billing" }] } }).join();
    assert.equal((await quire.topic("RETRY.Billing").describe()).partitions, 1);
  }));
