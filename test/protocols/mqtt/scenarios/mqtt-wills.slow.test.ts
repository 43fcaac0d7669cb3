import assert from "node:assert/strict";
import { mqttLimits } from "../../../../src/protocols/mqtt/model/mqtt-limits.ts";
import { MINUTE_MS, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { ALL_NAMES } from "../simulation/device.ts";
import { testEveryStep } from "./mqtt-stage.ts";

const subscribes = { filter: ALL_NAMES, qos: 2 } as const;

testEveryStep(
  "a takeover continues the exchanges, and follows the former will",
  { kill: 71, "cut off": 127 },
  async (stage, { action, victim }) => {
    const { scenario, leader, underFault } = stage.run;
    const device = stage.device("device", {
      subscribes,
      willDelaySeconds: 0,
      window: 4,
      patienceMs: action === "kill" ? MINUTE_MS : 3 * SECOND_MS,
    });
    const former = stage.connect(device);
    await stage.until(() => device.isIdle);
    const sent = [device.publish(2)];
    await stage.until(() => device.received.length > 0);
    await underFault(() => {
      stage.connect(device, leader);
      // QoS 1 passes no outbox, so only a late CONNACK keeps it behind the will.
      sent.push(device.publish(1));
      return stage.delivered(device);
    });
    await scenario.until(() => former.hasEnded);
    await stage.settle();
    assert.deepEqual([...new Set(device.received.filter((payload) => sent.includes(payload)))], sent);
    assert.ok(!device.received.includes(device.willOf(device.connections)), "the present connection has sent no will");
    if (action === "kill" && victim !== "accepting broker")
      assert.ok(device.received.includes(device.willOf(1)), "a working host sends the will");
  },
);

testEveryStep("a will is sent once, after the last message", { kill: 47, "cut off": 79 }, async (stage, { victim }) => {
  const watcher = await stage.connected("watcher", { subscribes, window: 4 });
  const device = await stage.connected("device", { willDelaySeconds: 0 });
  const last = await stage.run.underFault(async () => {
    const payload = device.publish(1);
    device.stop();
    stage.ledger.giveUp(payload);
    await stage.until(() => watcher.received.includes(device.willOf(1)));
    return payload;
  });
  await stage.settle();
  const isLost = victim === "accepting broker" && !watcher.received.includes(last);
  assert.deepEqual([...new Set(watcher.received)], [...(isLost ? [] : [last]), device.willOf(1)]);
});

testEveryStep("a delayed will is sent once, and not early", { kill: 241, "cut off": 263 }, async (stage) => {
  const { scenario, underFault } = stage.run;
  const watcher = await stage.connected("watcher", { subscribes });
  const device = await stage.connected("device", { willDelaySeconds: 1 });
  const waitedMs = await underFault(async () => {
    const goneMs = scenario.nowMs;
    device.stop();
    await stage.until(() => watcher.received.length > 0);
    return scenario.nowMs - goneMs;
  });
  await stage.settle();
  assert.ok(waitedMs >= SECOND_MS && waitedMs < 2 * mqttLimits.graceMs, `the will has come after ${waitedMs} ms`);
  assert.deepEqual(watcher.received, [device.willOf(1)]);
});
