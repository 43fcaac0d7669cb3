import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import amqp from "amqplib";
import { generate, parser } from "mqtt-packet";
import { resolve } from "../../../src/node/settings.js";
import { portsOf } from "../../../src/server/config/ports-of.js";
import { ProtocolGate } from "../../../src/wire/wrong-port/protocol-gate.js";
import { FakeClock } from "../../support/fake-clock.js";
import { recordingLogger } from "../../support/recording-logger.js";
import { until } from "../../support/until.js";

const ports = portsOf(resolve({ flags: { "amqp-listen": "127.0.0.1:5672", "kafka-listen": "127.0.0.1:9092", "kafka-advertise": "localhost:19092" } }).config);
const GET = "GET / HTTP/1.1\r\n\r\n";

/** A gate before a server that echoes. */
async function listen(t: TestContext, name: string) {
  const clock = new FakeClock();
  const warnings: string[] = [];
  const gate = new ProtocolGate({ name, ports, clock, logger: recordingLogger(warnings) });
  const server = createServer({ allowHalfOpen: true }, (socket) => socket.pipe(socket));
  gate.guard(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    gate.close();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  const open = () => connect(port, "127.0.0.1");
  return { clock, warnings, gate, port, open, ask: (bytes: string | Buffer) => text(open().end(bytes)) };
}

test("clients of AMQP, MQTT and HTTP get the remedy in their protocol", async (t) => {
  const { port, open, ask } = await listen(t, "kafka");
  await assert.rejects(amqp.connect(`amqp://127.0.0.1:${port}`), /530.*this port is for Kafka clients.*AMQP clients use port 5672/);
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

test("the log names the advertised port for a Kafka client, once a minute", async (t) => {
  const { ask, warnings, clock } = await listen(t, "grpc");
  const apiVersions = Buffer.from("0000000a0012000000000001ffff", "hex");
  for (const pauseMs of [0, 0, 60_000]) {
    clock.advance(pauseMs);
    assert.equal(await ask(apiVersions), "");
  }
  assert.equal(warnings.length, 2);
  assert.match(warnings[1] ?? "", /Kafka clients use port 19092 \(kafka.listen\).*"omitted":1/);
});

test("the server gets every byte of its own protocols and of unknown ones", async (t) => {
  const { ask, warnings } = await listen(t, "mqtt");
  for (const bytes of [GET, "AM", "unknown".repeat(50_000)]) assert.equal(await ask(bytes), bytes);
  assert.deepEqual(warnings, []);
});

test("silent connections neither stay in the gate, nor keep others out, nor outlast a stop", async (t) => {
  const { open, ask, clock, gate } = await listen(t, "kafka");
  const late = open();
  await until(() => clock.timers === 1);
  clock.advance(500);
  assert.equal(await text(late.end(GET)), GET);
  const silent = Array.from({ length: 64 }, () => text(open()));
  await until(() => clock.timers === silent.length);
  assert.equal(await ask(GET), GET);
  gate.close();
  await Promise.all(silent);
  await until(() => clock.timers === 0);
});
