/** An edge node of Eclipse Tahu with one device. It answers each command with ten readings. */
import type { EventEmitter } from "node:events";
import { createRequire } from "node:module";

interface Payload {
  readonly timestamp: number;
  readonly metrics: { readonly name: string; readonly type: string; readonly value: unknown }[];
}

interface EdgeNode extends EventEmitter {
  publishNodeBirth(payload: Payload): void;
  publishNodeData(payload: Payload): void;
  publishDeviceBirth(device: string, payload: Payload): void;
  publishDeviceData(device: string, payload: Payload): void;
}

const [folder, port] = process.argv.slice(2);
const node: EdgeNode = createRequire(`${folder}/`)("sparkplug-client").newClient({
  serverUrl: `tcp://127.0.0.1:${port}`,
  // The client demands a login, which brokers without authentication ignore.
  username: "press",
  password: "press",
  groupId: "hall",
  edgeNode: "press",
  clientId: "press",
});

const reading = (value: unknown): Payload => ({
  timestamp: Date.now(),
  metrics: [{ name: "reading", type: "String", value }],
});

function announce(word: unknown): void {
  node.publishNodeBirth(reading(word));
  node.publishDeviceBirth("motor", reading(word));
}

node.on("birth", () => announce("connected"));
node.on("ncmd", ({ metrics }: Payload) => announce(metrics[0]?.value));
node.on("dcmd", (device: string, { metrics }: Payload) => {
  for (let step = 0; step < 5; step += 1) {
    node.publishDeviceData(device, reading(`${metrics[0]?.value} ${step}`));
    node.publishNodeData(reading(`${metrics[0]?.value} ${step}`));
  }
});
