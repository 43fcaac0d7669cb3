import assert from "node:assert/strict";
import { ALL_NAMES } from "../simulation/device.ts";
import { testEveryStep } from "./mqtt-stage.ts";

for (const [qos, promise, strides] of [
  [1, "at least once", { kill: 29, "cut off": 53 }],
  [2, "exactly once", { kill: 41, "cut off": 131 }],
] as const) {
  testEveryStep(`QoS ${qos} is stored and delivered ${promise} and in order`, strides, async (stage) => {
    const subscriber = await stage.connected("subscriber", { subscribes: { filter: ALL_NAMES, qos } });
    const publisher = await stage.connected("publisher");
    // The first message gets the producer id, and the others use its packet id again.
    const sent = [publisher.publish(qos)];
    await stage.delivered(publisher, subscriber);
    await stage.run.underFault(() => {
      sent.push(publisher.publish(qos), publisher.publish(qos));
      return stage.delivered(publisher, subscriber);
    });
    sent.push(publisher.publish(qos));
    await stage.delivered(publisher, subscriber);
    await stage.settle();
    assert.deepEqual(qos === 2 ? subscriber.received : [...new Set(subscriber.received)], sent);
  });
}
