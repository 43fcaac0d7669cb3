import assert from "node:assert/strict";
import { ALL_NAMES } from "../simulation/device.ts";
import { testEveryStep } from "./mqtt-stage.ts";

testEveryStep(
  "retained and live messages join without a gap or a reversal",
  { kill: 131, "cut off": 251 },
  async (stage) => {
    const subscribes = { filter: ALL_NAMES, qos: 2 } as const;
    const publisher = await stage.connected("publisher");
    const subscribers = [
      stage.device("stored", { subscribes, window: 8 }),
      stage.device("clean", { subscribes, window: 8, isClean: true }),
    ];
    const [unchanged] = [publisher.publish(2, { name: 1, retain: true }), publisher.publish(1, { retain: true })];
    await stage.delivered(publisher);
    const newest = await stage.run.underFault(async () => {
      for (const subscriber of subscribers) stage.connect(subscriber);
      const sent = Array.from({ length: 6 }, () => publisher.publish(1, { retain: true }));
      await stage.delivered(publisher, ...subscribers);
      return sent.at(-1) as string;
    });
    await stage.settle();
    for (const { received } of subscribers)
      assert.ok(received.includes(unchanged) && received.includes(newest), `${received}`);
  },
);

for (const [qos, promise, strides] of [
  [1, "at least once", { kill: 67, "cut off": 71 }],
  [2, "exactly once", { kill: 89, "cut off": 173 }],
] as const) {
  testEveryStep(`a shared subscription with QoS ${qos} gets each message ${promise}`, strides, async (stage) => {
    const subscribes = { filter: stage.coordinated((number) => `$share/group${number}/${ALL_NAMES}`), qos };
    const members = [await stage.connected("first", { subscribes }), await stage.connected("second", { subscribes })];
    const publisher = await stage.connected("publisher", { window: 3 });
    const sent = [publisher.publish(qos)];
    await stage.delivered(publisher, ...members);
    await stage.run.underFault(() => {
      sent.push(publisher.publish(qos), publisher.publish(qos), publisher.publish(qos));
      return stage.delivered(publisher, ...members);
    });
    await stage.settle();
    const received = members.flatMap((member) => member.received).sort();
    assert.deepEqual(qos === 2 ? received : [...new Set(received)], sent);
  });
}
