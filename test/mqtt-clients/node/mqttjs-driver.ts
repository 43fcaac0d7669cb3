/** MQTT.js as a client of ../ledger.ts. */
import { createInterface } from "node:readline";
import { connect } from "mqtt";

const [role, port, version, level, name = "", clientId = ""] = process.argv.slice(2);
const qos = level === "2" ? 2 : 1;

const client = connect(`mqtt://127.0.0.1:${port}`, {
  clientId,
  clean: false,
  resubscribe: false,
  reconnectPeriod: 200,
  ...(version === "5" && { protocolVersion: 5, properties: { sessionExpiryInterval: 3_600 } }),
});
client.on("connect", () => console.log("connected"));
client.on("error", (error) => console.error(error.message));
client.on("message", (_, payload) => console.log(`read ${payload}`));

const subscribe = (): void =>
  void client.subscribe(name, { qos }, (error) =>
    error ? client.once("connect", subscribe) : console.log("subscribed"),
  );
if (role === "subscribe") client.once("connect", subscribe);

// MQTT.js rejects a message that it gets while it repeats older ones, if the connection closes meanwhile. "connect"
// follows the repetitions.
let isReady = false;
client.on("connect", () => (isReady = true)).on("close", () => (isReady = false));
for await (const line of createInterface({ input: process.stdin })) {
  if (!isReady) await new Promise((resolve) => client.once("connect", resolve));
  // A refused message ends the process, and with it the test.
  void client.publishAsync(name, line, { qos }).then(() => console.log("acked"));
}
process.exit();
