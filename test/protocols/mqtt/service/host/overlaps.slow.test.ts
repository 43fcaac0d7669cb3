import assert from "node:assert/strict";
import { test } from "node:test";
import type { IPublishPacket } from "mqtt-packet";
import { coordinatorOf } from "../../../../../src/protocols/mqtt/service/coordinator-notes.ts";
import { MqttScenario, persistent } from "../../support/mqtt-scenario.ts";
import type { RawClient } from "../../support/raw-client.ts";

const summary = ({ payload, qos, dup, properties }: IPublishPacket): string =>
  `${payload} q${qos}${dup ? " dup" : ""} for ${[properties?.subscriptionIdentifier].flat().sort()}`;

async function subscribeThrice(client: RawClient): Promise<void> {
  await client.subscribe("s/#", { qos: 2 }, { subscriptionIdentifier: 1 });
  await client.subscribe("s/+", { qos: 1 }, { subscriptionIdentifier: 2 });
  await client.subscribe("s/door", { qos: 2 }, { subscriptionIdentifier: 3 });
}

test("each copy continues its own exchange after the death of its host and coordinator", () =>
  MqttScenario.run(async (mqtt) => {
    (await mqtt.raw(1)).close();
    await mqtt.scenario.sleep(3_000);
    const { view } = mqtt.broker(1).routing ?? assert.fail("the broker runs");
    const victim = view.leader(coordinatorOf(view, "flow"))?.nodeId ?? assert.fail("the coordinator has a leader");
    const survivor = (victim % 3) + 1;
    const [first, device] = [await mqtt.raw(victim, persistent("flow")), await mqtt.raw(survivor)];
    await subscribeThrice(first);
    await device.publish("s/door", "open", { qos: 2 });
    const sent = [await first.next("publish"), await first.next("publish"), await first.next("publish")];
    assert.deepEqual(sent.map(summary), ["open q2 for 1", "open q1 for 2", "open q2 for 3"]);
    const [released = 0, ...unanswered] = sent.map(({ messageId }) => messageId);
    first.send({ cmd: "pubrec", messageId: released });
    await first.next("pubrel", released);

    mqtt.broker(victim).process?.die();
    const second = await mqtt.raw(survivor, persistent("flow", { receiveMaximum: 1 }));
    await device.publish("s/door", "shut", { qos: 2 });
    await second.next("pubrel", released);
    second.send({ cmd: "pubcomp", messageId: released });
    const rest: IPublishPacket[] = [];
    while (rest.length < 5) rest.push(await second.receive());
    assert.deepEqual(rest.map(summary), [
      ...["open q1 dup for 2", "open q2 dup for 3"],
      ...["shut q2 for 1", "shut q1 for 2", "shut q2 for 3"],
    ]);
    assert.deepEqual([rest[0]?.messageId, rest[1]?.messageId], unanswered);
    assert.deepEqual(await mqtt.payloads(second), []);
  }));
