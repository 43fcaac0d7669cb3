import assert from "node:assert/strict";
import { test } from "node:test";
import { CoordinatorLine } from "../../../../../src/protocols/mqtt/service/host/coordinator-line.ts";
import { MqttScenario } from "../../support/mqtt-scenario.ts";

test("a fleet that connects and subscribes at once has a bounded number of requests at its coordinators", (t) =>
  MqttScenario.run(async (mqtt) => {
    // The window leaves out coordinators that have no leader yet.
    await (await mqtt.raw()).subscribe("first");
    await mqtt.scenario.sleep(3_000);
    const { ask } = CoordinatorLine.prototype;
    const open = new Map<string, { now: number; max: number }>();
    t.mock.method(CoordinatorLine.prototype, "ask", function (this: CoordinatorLine, ...given: Parameters<typeof ask>) {
      const [connectionId, request, done] = given;
      const counts = open.getOrInsertComputed(request.kind, () => ({ now: 0, max: 0 }));
      counts.max = Math.max(counts.max, ++counts.now);
      ask.call(this, connectionId, request, (answer) => {
        counts.now -= 1;
        done?.(answer);
      });
    });
    const devices = await Promise.all(
      Array.from({ length: 600 }, (_, at) => mqtt.raw(1, { clientId: `d${at}`, clean: false, protocolVersion: 4 })),
    );
    await Promise.all(devices.map((device, at) => device.subscribe(`commands/${at}`)));
    for (const kind of ["connect", "subscribe"]) {
      const { max } = open.get(kind) ?? assert.fail(kind);
      assert.ok(max > 100 && max <= 260, `${max} requests of the kind ${kind}`);
    }
  }));
