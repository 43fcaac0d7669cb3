/** Each test holds one moment of an exchange open, which a stride of steps could miss. */
import assert from "node:assert/strict";
import { findState } from "../../../../src/core/broker/partition/partition-state.ts";
import { mqttLimits } from "../../../../src/protocols/mqtt/model/mqtt-limits.ts";
import { CoordinatorState } from "../../../../src/protocols/mqtt/state/sessions/coordinator-state.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import { MINUTE_MS, numbers, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { ALL_NAMES } from "../simulation/device.ts";
import { persistent } from "../support/mqtt-scenario.ts";
import { connectPacket } from "../support/raw-client.ts";
import { type MqttStage, testOnStage } from "./mqtt-stage.ts";

const subscribes = { filter: ALL_NAMES, qos: 2 } as const;

/** Far longer than a commit, and too short for an election. */
const SLOW_MS = 300;

const delay = ({ run }: MqttStage, from: SimBroker, to: SimBroker): void =>
  run.scenario.network.faults.delay(from.machine.name, to.machine.name, SLOW_MS);

const tablesOf = ({ routing }: SimBroker) =>
  [...(routing?.mqtt.coordinators.led.values() ?? [])][0]?.tables ?? assert.fail("the broker coordinates");

const coordinatorReplicaOf = ({ replicas }: SimBroker) =>
  [...(replicas?.all() ?? [])].find((replica) => replica.serving && findState(replica, CoordinatorState)) ??
  assert.fail("it leads");

const cutOffHost = ({ run: { scenario, accepting, leader, coordinator } }: MqttStage): void =>
  scenario.network.faults.isolate(accepting.machine.name, [leader.machine.name, coordinator.machine.name]);

testOnStage("a CONNECT does not wait for a connection whose end is being committed", async (stage) => {
  const { scenario } = stage.run;
  const device = await stage.connected("device");
  const startMs = scenario.nowMs;
  for (const afterMs of [0, 0, 1, 2]) {
    device.reconnect({ afterMs });
    await stage.until(() => device.isConnected);
  }
  assert.ok(scenario.nowMs - startMs < mqttLimits.takeoverMs, `${scenario.nowMs - startMs} ms`);
});

testOnStage(
  "a CONNECT that a cut-off broker passes on late leaves the newer connection and its session alone",
  async (stage) => {
    const { scenario, leader } = stage.run;
    const device = stage.device("device", { subscribes });
    cutOffHost(stage);
    const late = stage.raw();
    late.send(connectPacket({ ...persistent(device.plan.clientId), clean: true }));
    await scenario.sleep(3 * SECOND_MS);
    stage.connect(device, leader);
    await stage.until(() => device.isIdle);
    scenario.network.faults.heal();
    await late.ended();
    assert.equal(late.connack, undefined);
    device.publish(2);
    await stage.delivered(device);
    assert.equal(device.connections, 1);
  },
);

testOnStage(
  "a broker's death causes the wills of only the devices that stay away for the grace period",
  async (stage) => {
    const { scenario, accepting } = stage.run;
    const back = await stage.connected("back", { subscribes, willDelaySeconds: 0 });
    const gone = await stage.connected("gone", { willDelaySeconds: 0 });
    accepting.process?.die();
    gone.stop();
    await scenario.sleep(mqttLimits.graceMs - SECOND_MS);
    assert.equal(back.received.length, 0);
    await scenario.sleep(3 * SECOND_MS);
    assert.deepEqual(back.received, [gone.willOf(1)]);
  },
);

for (const [how, patienceMs, laterMs] of [
  ["has left it", 3 * SECOND_MS, mqttLimits.graceMs],
  ["it has sent away", MINUTE_MS, 0],
] as const) {
  testOnStage(`a cut-off broker gives up the queued messages of a device that ${how}`, async (stage) => {
    const { scenario, leader } = stage.run;
    const watcher = await stage.connected("watcher", { subscribes }, leader);
    const device = await stage.connected("device", { patienceMs, window: 2 });
    cutOffHost(stage);
    device.publish(1);
    await scenario.sleep(100);
    const queued = device.publish(1);
    await stage.delivered(device);
    await scenario.sleep(laterMs);
    scenario.network.faults.heal();
    await stage.settle();
    assert.equal(watcher.received.filter((payload) => payload === queued).length, 1);
    assert.ok(
      tablesOf(stage.run.coordinator).sessions.byClientId.get(device.plan.clientId)?.isOnline,
      "the former host ends only its own connection",
    );
  });
}

testOnStage("a subscription whose answer is lost with its coordinator keeps its cut", async (stage) => {
  const { scenario, accepting, coordinator, leader } = stage.run;
  const publisher = await stage.connected("publisher", {}, leader);
  const subscriber = stage.device("subscriber", { subscribes, window: 8, patienceMs: MINUTE_MS });
  publisher.publish(1, { name: 1, retain: true });
  await stage.delivered(publisher);
  stage.connect(subscriber);
  await stage.until(() => subscriber.isConnected);
  const { log } = coordinatorReplicaOf(coordinator);
  const { lastIndex } = log;
  await stage.when(() => log.lastIndex > lastIndex);
  scenario.network.faults.oneWay([coordinator.machine.name], [accepting.machine.name]);
  await stage.when(() => tablesOf(coordinator).backlogs.lists.size > 0);
  for (const _ of numbers(2)) publisher.publish(1, { retain: true });
  await stage.until(() => publisher.isIdle);
  coordinator.process?.die();
  await stage.delivered(publisher, subscriber);
  assert.deepEqual(subscriber.received, subscriber.received.toSorted());
  assert.equal(subscriber.connections, 1);
});

for (const isClean of [true, false]) {
  testOnStage(`a subscription waits for the slow feed of its ${isClean ? "host" : "coordinator"}`, async (stage) => {
    const { scenario, coordinator, accepting, leader } = stage.run;
    await stage.connected("first", { subscribes, isClean });
    const publisher = await stage.connected("publisher", {}, leader);
    const { cache } = (isClean ? accepting : coordinator).routing?.mqtt ?? assert.fail("the broker runs");
    const decode = cache.decode.bind(cache);
    cache.decode = (source, batch) => scenario.sleep(SLOW_MS).then(() => decode(source, batch));
    publisher.publish(1);
    await stage.until(() => publisher.isIdle);
    const second = await stage.connected("second", { subscribes, isClean });
    const later = publisher.publish(1);
    await stage.delivered(publisher);
    assert.deepEqual(second.received, [later]);
  });
}

testOnStage("live messages wait for slow retained ones", async (stage) => {
  const { scenario, accepting } = stage.run;
  const publisher = await stage.connected("publisher");
  const sent = [publisher.publish(1, { retain: true })];
  await stage.delivered(publisher);
  const { retained } = accepting.routing?.mqtt ?? assert.fail("the broker runs");
  const page = retained.page.bind(retained);
  retained.page = (request) => scenario.sleep(SLOW_MS).then(() => page(request));
  const subscribers = [
    await stage.connected("stored", { subscribes }),
    await stage.connected("clean", { subscribes, isClean: true }),
  ];
  sent.push(publisher.publish(1));
  await stage.delivered(publisher);
  for (const { received } of subscribers) assert.deepEqual(received, sent);
});

testOnStage("a delivery continues with its packet id after PUBLISH, and with PUBREL after PUBREL", async (stage) => {
  const { scenario, leader } = stage.run;
  const publisher = await stage.connected("publisher", {}, leader);
  const subscriber = await stage.connected("subscriber", { subscribes, answerMs: SLOW_MS });
  const sent = publisher.publish(2);
  await stage.until(() => subscriber.received.length > 0);
  stage.connect(subscriber);
  await scenario.sleep(1.5 * SLOW_MS);
  stage.run.accepting.process?.die();
  await stage.settle();
  assert.deepEqual(subscriber.received, [sent]);
  assert.equal(stage.ledger.figures["deliveries with DUP"], 1);
});

testOnStage(
  "an outbox batch that its coordinator has not seen arrive is stored once, and before its PUBREC",
  async (stage) => {
    const { coordinator, leader } = stage.run;
    const subscriber = await stage.connected("subscriber", { subscribes, isClean: true });
    const publisher = await stage.connected("publisher");
    delay(stage, leader, coordinator);
    const sent = publisher.publish(2);
    await stage.until(() => subscriber.received.length > 0);
    assert.equal(tablesOf(coordinator).ledger.counts.receivedIds, 1, "no PUBREL has come");
    coordinator.process?.die();
    publisher.reconnect();
    await stage.delivered(publisher);
    await stage.settle();
    assert.deepEqual(subscriber.received, [sent]);
  },
);

testOnStage("a message with QoS 2 takes two entries of its coordinator", async (stage) => {
  const publisher = await stage.connected("publisher");
  const publish = (): Promise<void> => {
    publisher.publish(2);
    return stage.delivered(publisher);
  };
  // The first message waits for a producer id.
  await publish();
  const { log } = coordinatorReplicaOf(stage.run.coordinator);
  const { lastIndex } = log;
  for (const _ of numbers(5)) await publish();
  assert.equal(log.lastIndex - lastIndex, 10);
});

testOnStage("a message is stored once if its coordinator dies before it commits the append", async (stage) => {
  const { coordinator } = stage.run;
  const subscriber = await stage.connected("subscriber", { subscribes, isClean: true });
  const publisher = await stage.connected("publisher");
  const sent = [publisher.publish(2)];
  await stage.delivered(publisher);
  const { outboxRelay, tables } = [...(coordinator.routing?.mqtt.coordinators.led.values() ?? [])][0] ?? assert.fail();
  sent.push(publisher.publish(2));
  await stage.when(() => tables.outbox.batches.size > 0);
  let isAppended = false;
  outboxRelay.after(tables.outbox.entries.keys(), () => (isAppended = true));
  await stage.when(() => isAppended);
  assert.equal(tables.outbox.batches.size, 1, "the end of the batch is not committed");
  coordinator.process?.die();
  sent.push(publisher.publish(2));
  await stage.delivered(publisher);
  await stage.settle();
  assert.deepEqual(subscriber.received, sent);
});

testOnStage("a packet id is free on every broker after its PUBCOMP", async (stage) => {
  const { accepting, coordinator } = stage.run;
  const publisher = await stage.connected("publisher");
  delay(stage, accepting, coordinator);
  publisher.publish(2);
  await stage.delivered(publisher);
  assert.equal(tablesOf(coordinator).ledger.counts.receivedIds, 0);
});

testOnStage("a will waits for a slow last message, and the next CONNACK for a slow will", async (stage) => {
  const { scenario, accepting, coordinator, leader } = stage.run;
  const watcher = await stage.connected("watcher", { subscribes });
  const device = await stage.connected("device", { willDelaySeconds: 0 });
  delay(stage, accepting, leader);
  const last = device.publish(1);
  device.stop();
  await stage.until(() => watcher.received.length === 2);
  assert.deepEqual(watcher.received, [last, device.willOf(1)]);
  scenario.network.faults.endAll();
  stage.connect(device);
  await stage.delivered(device);
  delay(stage, coordinator, leader);
  stage.connect(device);
  const next = device.publish(1);
  await stage.delivered(device);
  assert.deepEqual(watcher.received.slice(-2), [device.willOf(2), next]);
});

testOnStage("a subscriber that does not read holds up no other, and gets its messages later", async (stage) => {
  const [slow, quick, publisher] = [stage.raw(), stage.raw(), stage.raw()];
  for (const client of [slow, quick, publisher]) await client.connect();
  for (const client of [slow, quick]) await client.subscribe(ALL_NAMES, { qos: 0 });
  slow.socket.pause();
  const queued = (): number | undefined => stage.run.accepting.routing?.mqtt.sessions?.memory.queued;
  let count = 0;
  for (; queued() !== 2; count++) {
    assert.ok(count < 100, "the socket fills up");
    await publisher.publish("data/0", Buffer.alloc(500_000));
    await quick.receive();
  }
  slow.socket.resume();
  await stage.when(() => slow.received.length === count);
});

for (const [moment, qos] of [
  ["claimed", 2],
  ["adopted", 2],
  ["sent", 1],
] as const) {
  testOnStage(`a shared delivery with QoS ${qos} that is ${moment} survives its host`, async (stage) => {
    const { scenario, accepting, coordinator, leader } = stage.run;
    const filter = stage.coordinated((number) => `$share/group${number}/${ALL_NAMES}`, leader);
    const member = await stage.connected("member", { subscribes: { filter, qos } });
    const publisher = await stage.connected("publisher", {}, leader);
    const sent = publisher.publish(qos);
    await stage.when(() => tablesOf(leader).ledger.counts.flights > 0);
    if (moment === "claimed") {
      scenario.network.faults.oneWay([accepting.machine.name], [coordinator.machine.name]);
      await scenario.sleep(SLOW_MS);
    } else await stage.when(() => member.received.length + tablesOf(coordinator).ledger.counts.flights > 0);
    accepting.process?.die("power");
    member.reconnect();
    await stage.delivered(publisher, member);
    await stage.settle();
    assert.deepEqual(member.received, qos === 2 ? [sent] : [sent, sent]);
  });
}
