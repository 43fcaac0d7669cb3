import assert from "node:assert/strict";
import { test } from "node:test";
import { replicaSetId } from "../../../../../src/base/ids.ts";
import { Scheduler } from "../../../../../src/base/scheduler/scheduler.ts";
import type { StoredMessage } from "../../../../../src/protocols/mqtt/model/message.ts";
import type { Grant } from "../../../../../src/protocols/mqtt/model/subscription.ts";
import { WORK_PER_STEP } from "../../../../../src/protocols/mqtt/service/feed/message-feed.ts";
import { FanOut } from "../../../../../src/protocols/mqtt/service/host/fan-out.ts";
import type { Host } from "../../../../../src/protocols/mqtt/service/host/host.ts";
import type { MqttRouting } from "../../../../../src/protocols/mqtt/service/mqtt-routing.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";
import { MqttScenario } from "../../support/mqtt-scenario.ts";
import { publishPacket } from "../../support/raw-client.ts";

class Recorder {
  readonly got: string[] = [];

  offer(_source: unknown, { name }: StoredMessage, grants: readonly Grant[]): void {
    this.got.push(`${name} ${grants.join("+")}`);
  }
}

function crowdOf(fanOut: FanOut, filter: string, count = WORK_PER_STEP): Recorder[] {
  const crowd = Array.from({ length: count }, () => new Recorder());
  for (const each of crowd) fanOut.add(filter, each, 1 as Grant);
  return crowd;
}

test("a broadcast takes turns, and only another broadcast waits for it, but nothing overtakes it", async () => {
  const fanOut = new FanOut({
    scheduler: new Scheduler(new FakeClock()),
    mqttBroker: { config: { exchange: "" } },
  } as MqttRouting);
  const visit = (name: string) => fanOut.visit(replicaSetId(1), { name } as StoredMessage);
  const crowd = crowdOf(fanOut, "all", 4 * WORK_PER_STEP);
  const [overlapping, addressed, leaving, changing] = crowd.slice(-4) as [Recorder, Recorder, Recorder, Recorder];
  fanOut.add("+", overlapping, 2 as Grant);
  fanOut.add("one/1", addressed, 2 as Grant);
  void visit("all");
  assert.ok(crowd.filter(({ got }) => got.length > 0).length <= WORK_PER_STEP);
  void visit("one/1");
  assert.deepEqual(addressed.got, ["all 1", "one/1 2"]);
  const late = new Recorder();
  for (const each of [late, changing]) {
    fanOut.catchUp(each);
    fanOut.add("all", each, 2 as Grant);
  }
  fanOut.remove("all", leaving);
  const waiting = visit("all");
  assert.ok(waiting instanceof Promise);
  await waiting;
  assert.deepEqual(
    [overlapping, addressed, leaving, changing, late].map(({ got }) => got),
    [["all 1+2"], ["all 1", "one/1 2"], [], ["all 1"], []],
  );
  assert.ok(crowd.slice(0, -4).every(({ got }) => got.length === 1));
});

test("the last subscriber of a large fleet gets broadcasts and its own messages in their order", () =>
  MqttScenario.run(async (mqtt) => {
    await mqtt.client.quire.topic("fleet").create({ partitions: 1 });
    await mqtt.client.quire.mqtt().map("fleet/#", "fleet");
    const [device, publisher] = [await mqtt.raw(1), await mqtt.raw(2)];
    const { fanOut } = (mqtt.broker(1).routing?.mqtt.sessions ?? assert.fail()) as Host;
    const crowd = crowdOf(fanOut, "fleet/all", 4 * WORK_PER_STEP);
    await device.subscribe("fleet/+");
    const names = ["all", "all", "one", "all", "one", "all", "all"];
    publisher.send(...names.map((name, at) => publishPacket(`fleet/${name}`, `${at}`, { qos: 0 })));
    assert.deepEqual(await mqtt.payloads(device), Object.keys(names));
    assert.ok(crowd.every(({ got }) => got.length === 5));
  }));
