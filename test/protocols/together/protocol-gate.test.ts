import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import amqp from "amqplib";
import { generate, parser } from "mqtt-packet";
import { GET, listen } from "../../wire/wrong-port/gate-scene.ts";

test("clients of AMQP, MQTT and HTTP get the remedy in their protocol", async (t) => {
  const { port, open, ask } = await listen(t, "kafka", { "amqp-listen": "127.0.0.1:5672" });
  await assert.rejects(
    amqp.connect(`amqp://127.0.0.1:${port}`),
    /530.*this port is for Kafka clients.*AMQP clients use port 5672/,
  );
  assert.match(await ask(GET), /^HTTP\/1.1 400 .*the console and metrics use port 9601 \(http.listen\)\n$/s);
  for (const [protocolVersion, expected] of [
    [4, /"returnCode":3/],
    [5, /"reasonCode":156.*no port for MQTT clients until mqtt.listen is set/],
  ] as const) {
    const packets = parser({ protocolVersion });
    open()
      .end(generate({ cmd: "connect", clientId: "a", protocolVersion }))
      .on("data", (bytes: Buffer) => packets.parse(bytes));
    assert.match(JSON.stringify(await once(packets, "packet")), expected);
  }
});

test("the server gets every byte of its own protocols and of unknown ones", async (t) => {
  const { ask, warnings } = await listen(t, "mqtt");
  for (const bytes of [GET, "AM", "unknown".repeat(50_000)]) assert.equal(await ask(bytes), bytes);
  assert.deepEqual(warnings, []);
});
