import assert from "node:assert/strict";
import { test } from "node:test";
import type { MqttClientsOptions } from "../../../../../src/client/index.ts";
import { MqttScenario, persistent } from "../../support/mqtt-scenario.ts";

const NOTHING = {
  online: 0,
  offline: 0,
  subscriptions: 0,
  sharedGroups: 0,
  backlog: 0,
  inflight: 0,
  outbox: 0,
  retained: 0,
  retainedBytes: 0,
  dropped: [],
};
const COMPLETE = { unavailableCoordinators: [], unreportedBrokers: [] };

test("a cluster that never used MQTT answers with nothing, and creates nothing", () =>
  MqttScenario.run(async (mqtt) => {
    const admin = mqtt.client.quire.mqtt();
    assert.deepEqual(await admin.summary(), { ...NOTHING, ...COMPLETE });
    for (const page of [await admin.clients(), await admin.sharedGroups(), await admin.retained()])
      assert.deepEqual([page.items, page.next], [[], undefined]);
    assert.equal(await admin.deleteRetained("#"), 0);
    await assert.rejects(admin.deleteSession("a"), { reason: "SESSION_NOT_FOUND" });
    await assert.rejects(admin.sharedGroup("$share/a/b"), { reason: "GROUP_NOT_FOUND" });
    for (const { routing } of mqtt.scenario.brokers)
      for (const name of ["mqtt", "$mqtt"]) assert.equal(routing?.view.topic(name), undefined);
  }));

test("brokers without the listener answer as hosts without sessions", () =>
  MqttScenario.run(
    async (mqtt) => {
      const admin = mqtt.client.quire.mqtt();
      await mqtt.broker(1).routing?.mqtt.coordinators.prepare();
      await mqtt.scenario.sleep(1_000);
      assert.deepEqual(await admin.summary(), { ...NOTHING, ...COMPLETE });
      assert.deepEqual(await admin.clients(), { ...COMPLETE, items: [], total: 0, next: undefined });
      for (const { routing } of mqtt.scenario.brokers) assert.equal(routing?.mqtt.sessions, undefined);
    },
    { listeners: [] },
  ));

test("sessions at coordinators and at hosts are listed, described and deleted, and missing parts are named", () =>
  MqttScenario.run(async (mqtt) => {
    const admin = mqtt.client.quire.mqtt();
    const ids = async (options: MqttClientsOptions): Promise<string[]> => {
      const { items, next } = await admin.clients({ ...options, pageSize: 1 });
      return [
        ...items.map(({ clientId }) => clientId),
        ...(next === undefined ? [] : await ids({ ...options, after: next })),
      ];
    };
    const away = await mqtt.raw(2, persistent("c-away"));
    for (const filter of ["a/#", "$share/g/a/1"]) await away.subscribe(filter);
    await away.disconnect();
    const slow = await mqtt.raw(3, { clientId: "b-slow", properties: { receiveMaximum: 1, maximumPacketSize: 200 } });
    await slow.subscribe("a/+", { nl: true }, { subscriptionIdentifier: 7 });
    const writer = await mqtt.raw(1, {
      ...persistent("a-writer"),
      will: { topic: "gone", payload: Buffer.from("bye"), qos: 1, retain: true },
    });
    for (const [at, payload] of ["x".repeat(300), "1", "2", "3"].entries()) await writer.publish(`a/${at}`, payload);
    await mqtt.scenario.sleep(1_000);

    const totals = { online: 2, offline: 1, subscriptions: 3, sharedGroups: 1, backlog: 4 + 1 + 2, inflight: 1 };
    assert.deepEqual(await admin.summary(), {
      ...NOTHING,
      ...COMPLETE,
      ...totals,
      dropped: [{ reason: "too_large", count: 1 }],
    });
    assert.deepEqual(await ids({}), ["a-writer", "b-slow", "c-away"]);
    assert.deepEqual(await ids({ order: "backlog" }), ["c-away", "b-slow", "a-writer"]);
    assert.deepEqual(await ids({ order: "lost", state: "online" }), ["b-slow", "a-writer"]);
    assert.deepEqual(
      [await ids({ nodeId: 3 }), await ids({ contains: "way" }), await ids({ user: "ada" })],
      [["b-slow"], ["c-away"], []],
    );
    assert.deepEqual((await admin.client("b-slow")).filters, [
      { filter: "a/+", qos: 1, noLocal: true, retainAsPublished: false, identifier: 7 },
    ]);
    assert.deepEqual(
      (await admin.client("c-away")).filters.map(({ backlog }) => backlog),
      [4, undefined],
    );
    const group = { filter: "$share/g/a/1", members: 1, online: 0, backlog: 1, inflight: 0, lost: 0 };
    assert.deepEqual((await admin.sharedGroups()).items, [group]);
    assert.deepEqual(await admin.sharedGroup(group.filter), {
      ...group,
      clients: [{ clientId: "c-away", inflight: 0 }],
    });

    assert.equal(String((await admin.client("a-writer")).will?.payload), "bye");
    for (const clientId of ["a-writer", "c-away"]) await admin.deleteSession(clientId);
    assert.equal(await writer.ended(), 0x98);
    await mqtt.scenario.until(() => mqtt.dropped("session_ended") === 5);
    await mqtt.scenario.sleep(1_000);
    assert.equal(String((await admin.retainedMessage("gone"))?.payload), "bye");
    assert.deepEqual(await ids({}), ["b-slow"]);

    mqtt.broker(3).process?.die();
    await mqtt.scenario.sleep(2_000);
    assert.deepEqual(await admin.clients(), {
      ...COMPLETE,
      items: [],
      total: 0,
      next: undefined,
      unreportedBrokers: [3],
    });
    assert.equal((await admin.client("b-slow")).queued, undefined);
    mqtt.broker(2).process?.die();
    const { unavailableCoordinators, unreportedBrokers, retained } = await admin.summary();
    assert.deepEqual([unavailableCoordinators.length, unreportedBrokers, retained], [24, [2, 3], undefined]);
    await assert.rejects(admin.client("b-slow"), ({ reason }: { reason: string }) => reason !== "SESSION_NOT_FOUND");
  }));

test("a broker reports a will that its topic cannot store, and how full its coordinators are", () =>
  MqttScenario.run(async (mqtt) => {
    const { quire } = mqtt.client;
    await quire.topic("single").create({ partitions: 1, replicas: 1 });
    await quire.mqtt().map("gone", "single");
    const { view } = mqtt.broker(1).routing ?? assert.fail();
    const leader = view.leader(view.topic("single")?.assignments[0]?.replicaSetId ?? assert.fail())?.nodeId ?? 0;
    const device = await mqtt.raw((leader % 3) + 1, { will: { topic: "gone", payload: Buffer.from("bye") } });
    const others = mqtt.scenario.brokers.toSpliced(leader - 1, 1);
    const most = (key: "outboxWaitMs" | "fullness"): number =>
      Math.max(...others.map(({ routing }) => routing?.mqtt.operator.local.report()[key] ?? 0));
    mqtt.broker(leader).process?.die();
    device.close();
    await mqtt.scenario.until(() => most("outboxWaitMs") > 2_000);
    assert.ok(most("fullness") > 0 && most("fullness") < 0.001);
    mqtt.broker(leader).start();
    await mqtt.scenario.until(() => most("outboxWaitMs") === 0);
  }));
