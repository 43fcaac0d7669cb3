import assert from "node:assert/strict";
import { test } from "node:test";
import { MqttScenario, persistent } from "../../support/mqtt-scenario.ts";
import type { RawClient } from "../../support/raw-client.ts";

const PREFIX = "$SYS/broker/";

/** Takes the messages of the next moments. A retained payload ends with `!`. */
async function valuesOf(mqtt: MqttScenario, client: RawClient, waitMs = 2_000): Promise<Record<string, string>> {
  await mqtt.scenario.sleep(waitMs);
  const messages = client.received.splice(0).filter((packet) => packet.cmd === "publish");
  return Object.fromEntries(
    messages.map(({ topic, payload, retain }) => [topic.slice(PREFIX.length), `${payload}${retain ? "!" : ""}`]),
  );
}

test("a subscriber gets the present statistics and then their changes, and none is stored", () =>
  MqttScenario.run(async (mqtt) => {
    const { operator } = mqtt.broker(1).routing?.mqtt ?? assert.fail("the broker runs");
    const summary = operator.summary.bind(operator);
    let summaries = 0;
    operator.summary = () => {
      summaries += 1;
      return summary();
    };
    await (await mqtt.raw(2, persistent("away"))).disconnect();
    const [everything, monitor] = [await mqtt.raw(3), await mqtt.raw(1, persistent("monitor"))];
    await monitor.publish("lamp", "on", { retain: true });
    await everything.subscribe("#", { rh: 2 });
    await mqtt.scenario.sleep(2_000);
    await monitor.subscribe("$SYS/#");
    const { version = "", uptime = "", "bytes/sent": bytesSent = "", ...counts } = await valuesOf(mqtt, monitor);
    assert.match(`${version} ${uptime} ${bytesSent}`, /^quire version \d\S+! \d+ seconds! [1-9]\d!$/);
    assert.deepEqual(counts, {
      ...{ "messages/received": "3!", "messages/sent": "3!", "bytes/received": "54!" },
      ...{ "publish/messages/received": "1!", "publish/messages/sent": "0!", "publish/messages/dropped": "0!" },
      ...{ "clients/connected": "2!", "clients/active": "2!", "clients/total": "3!" },
      ...{ "clients/disconnected": "1!", "clients/inactive": "1!" },
      ...{ "subscriptions/count": "2!", "retained messages/count": "1!" },
    });

    await mqtt.raw(2);
    const changes = await valuesOf(mqtt, monitor, 10_000);
    assert.deepEqual(
      [changes["clients/total"], changes["publish/messages/sent"], changes["version"]],
      ["4", "16", undefined],
    );

    await monitor.disconnect();
    const resumed = await mqtt.raw(1, persistent("monitor"));
    assert.equal((await valuesOf(mqtt, resumed))["version"], version);
    await resumed.unsubscribe("$SYS/#");
    const before = summaries;
    assert.deepEqual(await valuesOf(mqtt, resumed, 11_000), {});
    await resumed.subscribe(`${PREFIX}uptime`, { rh: 2 });
    assert.deepEqual(await valuesOf(mqtt, resumed), {});
    assert.match((await valuesOf(mqtt, resumed, 10_000))["uptime"] ?? "", /^\d+ seconds$/);
    assert.deepEqual([summaries, everything.received], [before, []]);
    const { ranges } = mqtt.broker(1).routing?.mqtt ?? assert.fail("the broker runs");
    assert.deepEqual(
      (await ranges.cutFor(["$SYS/#"])).map(([, end]) => end),
      [1],
    );
  }));

test("the rules for MQTT topics decide about each statistic and about the state of a bridge", () =>
  MqttScenario.run(
    async (mqtt) => {
      const allow = async (operation: "read" | "write" | "all", name: string, deny = false): Promise<void> => {
        const rule = { principal: "user:guest", resource: "mqtt", operation, name, deny } as const;
        await mqtt.client.quire.security.changeRules({ add: [rule] });
        await mqtt.scenario.sleep(1_000);
      };
      await allow("all", "#");
      const client = await mqtt.raw(1, { clientId: "site" });
      assert.equal(await client.subscribe("$SYS/#"), 0x80);
      assert.equal(await client.publish(`${PREFIX}connection/site/state`, "1"), 0x87);
      await allow("write", `${PREFIX}connection/%c/state`);
      assert.equal(await client.publish(`${PREFIX}connection/site/state`, "1"), 0);
      await allow("read", `${PREFIX}+`);
      await allow("read", `${PREFIX}version`, true);
      await client.subscribe(`${PREFIX}+`);
      assert.deepEqual(Object.keys(await valuesOf(mqtt, client)), ["uptime"]);
      assert.equal(mqtt.dropped("denied"), 0);
    },
    { flags: { "mqtt-anonymous-user": "guest" } },
  ));
