// A service that knows only Quire's client: it reads what the sensors publish, and tells each room whether to heat or
// to cool. It also serves the page.
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { connect, text } from "quiremq";

const { QUIRE_BROKERS = "localhost:9701", MQTT_PORTS = "1883,1884,1885", PAGE_PORT = "8080" } = process.env;
const quire = await connect({ brokers: QUIRE_BROKERS.split(",") });
const readings = quire.topic("rooms.readings", { serializer: text });
const commands = quire.topic("rooms.commands", { serializer: text });
await Promise.all([readings, commands].map((topic) => topic.create({ partitions: 3, ifNotExists: true })));

// A message is a record of the mapped topic, and its MQTT topic is the key. That holds in both directions.
await quire.mqtt().map("rooms/+/celsius", readings.name);
await quire.mqtt().map("rooms/+/command", commands.name);

await readings.consume(
  "thermostat",
  async ({ key = "", value }) => {
    const celsius = Number.parseFloat(value);
    const command = Number.isNaN(celsius) ? "check the sensor" : celsius < 18 ? "heat" : celsius > 25 ? "cool" : "rest";
    await commands.send(command, { key: key.replace(/celsius$/, "command"), headers: { "mqtt-retain": "true" } });
  },
  { onFailure: "skip" },
);

// Only files come from here. The page gets its values from the brokers.
const fileOf = (library: string, path: string) =>
  readFileSync(new URL(path, import.meta.resolve(`${library}/package.json`)));
const files = new Map([
  ["/", { type: "text/html", body: fileOf("quiremq", "examples/live-sensors/page.html") }],
  ["/mqtt.js", { type: "text/javascript", body: fileOf("mqtt", "dist/mqtt.esm.js") }],
  ["/ports.json", { type: "application/json", body: Buffer.from(`[${MQTT_PORTS}]`) }],
]);
const server = createServer(({ url = "" }, response) => {
  const file = files.get(url);
  response.writeHead(file === undefined ? 404 : 200, { "content-type": file?.type ?? "text/plain" }).end(file?.body);
}).listen(Number(PAGE_PORT), "127.0.0.1", () =>
  console.log(`open http://127.0.0.1:${(server.address() as AddressInfo).port}`),
);

await quire.closeOnSignal();
server.close().closeAllConnections();
