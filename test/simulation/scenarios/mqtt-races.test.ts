import assert from "node:assert/strict";
import { mqttLimits } from "../../../src/base/mqtt/mqtt-limits.js";
import { lasting } from "../../support/mqtt/mqtt-scenario.js";
import { connectPacket } from "../../support/mqtt/raw-client.js";
import { ALL_NAMES } from "../run/mqtt/device.js";
import { type MqttStage, testOnStage } from "./mqtt-stage.js";
import { SECOND_MS } from "./scenario.js";

const subscribes = { filter: ALL_NAMES, qos: 2 } as const;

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

testOnStage("a CONNECT that a cut-off broker passes on late leaves the newer connection and its session alone", async (stage) => {
  const { scenario, leader } = stage.run;
  const device = stage.device("device", { subscribes });
  cutOffHost(stage);
  const late = stage.raw();
  late.send(connectPacket({ ...lasting(device.plan.clientId), clean: true }));
  await scenario.sleep(3 * SECOND_MS);
  stage.connect(device, leader);
  await stage.until(() => device.isIdle);
  scenario.network.faults.heal();
  assert.equal((await late.next("connack")).reasonCode, 0x88);
  device.publish(2);
  await stage.delivered(device);
  assert.equal(device.connections, 1);
});

testOnStage("a broker's death causes the wills of only the devices that stay away for the grace period", async (stage) => {
  const { scenario, accepting } = stage.run;
  const back = await stage.connected("back", { subscribes, willDelaySeconds: 0 });
  const gone = await stage.connected("gone", { willDelaySeconds: 0 });
  accepting.process?.die();
  gone.stop();
  await scenario.sleep(mqttLimits.graceMs - SECOND_MS);
  assert.deepEqual(back.received, []);
  await scenario.sleep(3 * SECOND_MS);
  assert.deepEqual(back.received, [gone.willOf(1)]);
});

testOnStage("a cut-off broker stores no old message after its device has moved on", async (stage) => {
  const { scenario, leader } = stage.run;
  const device = await stage.connected("device");
  device.publish(1, { retain: true });
  await stage.delivered(device);
  cutOffHost(stage);
  device.publish(1, { retain: true });
  const newest = device.publish(1, { retain: true });
  await stage.delivered(device);
  await scenario.sleep(mqttLimits.graceMs);
  scenario.network.faults.heal();
  await scenario.sleep(8 * SECOND_MS);
  const watcher = stage.device("watcher", { subscribes });
  stage.connect(watcher, leader);
  await stage.delivered(watcher);
  assert.deepEqual(watcher.received, [newest]);
});
