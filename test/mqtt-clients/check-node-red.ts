import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import type { Program } from "../support/outside-clients/program.ts";
import { applicationTests, type Site } from "./application.ts";

const NODE_RED = join(CLIENT_FOLDER, "node_modules", "node-red");

/** The code of a function node that reports all that an input node has passed on. */
const report = (name: string): string =>
  `const { _msgid, _topic, ...all } = msg;
   return { topic: "seen/${name}", qos: 2, payload: JSON.stringify(Object.entries(all).sort()) };`;

/** Each row is an input node and a function node. All share one connection and one output node. */
const CHAINS: readonly (readonly [filter: string, qos: number, code: string])[] = [
  ["ping", 2, 'return { topic: "pong/" + msg.payload, qos: 2, payload: "" };'],
  ["config/#", 2, report("config")],
  ["home/#", 2, report("home/all")],
  ["home/+", 0, report("home/level")],
  ["home/door", 1, report("home/door")],
  ["$share/flows/jobs", 1, report("jobs")],
  [
    "double",
    2,
    `const { responseTopic, correlationData, userProperties } = msg;
     return { topic: responseTopic, correlationData, userProperties, qos: 1, payload: 2 * msg.payload };`,
  ],
  [
    "burst",
    2,
    `const each = (qos) => ({ topic: "aliased", topicAlias: 1, qos, retain: qos === 2, payload: msg.payload });
     return [[0, 1, 2].map(each)];`,
  ],
];

function flowOf(port: number): object[] {
  const status = (kind: string, payload: string) => ({
    [`${kind}Topic`]: "status",
    [`${kind}Payload`]: payload,
    [`${kind}Qos`]: "1",
    [`${kind}Retain`]: "true",
  });
  const statuses = { ...status("birth", "online"), ...status("close", "closed"), ...status("will", "lost") };
  // These are the values with which the editor creates an input node.
  const input = { type: "mqtt in", z: "tab", broker: "broker", datatype: "auto-detect", nl: false, rap: true, rh: 0 };
  return [
    { id: "tab", type: "tab" },
    { id: "broker", type: "mqtt-broker", broker: "127.0.0.1", port, protocolVersion: "5", ...statuses },
    { id: "out", type: "mqtt out", z: "tab", broker: "broker", wires: [] },
    ...CHAINS.flatMap(([topic, qos, func], at) => [
      { ...input, id: `in${at}`, topic, qos, wires: [[`function${at}`]] },
      { id: `function${at}`, type: "function", z: "tab", func, outputs: 1, wires: [["out"]] },
    ]),
  ];
}

/** The settings are those that Node-RED ships, without its HTTP server. */
function startNodeRed({ stage, port }: Site): Program {
  const folder = mkdtempSync(join(stage.folder, "node-red-"));
  const shipped = `require(${JSON.stringify(join(NODE_RED, "settings.js"))})`;
  const settings = join(folder, "settings.js");
  writeFileSync(settings, `module.exports = { ...${shipped}, httpAdminRoot: false, httpNodeRoot: false };`);
  writeFileSync(join(folder, "flows.json"), JSON.stringify(flowOf(port)));
  const flags = ["--no-telemetry", "--userDir", folder, "--settings", settings];
  return stage.start("node-red", [process.execPath, join(NODE_RED, "red.js"), ...flags]);
}

async function round(site: Site, number: number): Promise<void> {
  const device = await site.device();
  await device.subscribe("pong/#");
  const ping = (word: string) => device.probe("ping", word, () => device.below(`pong/${word}`).length > 0);
  await ping(`first-${number}`);
  await device.subscribe("status", "seen/home/#", "seen/jobs", "answers", "aliased");
  const userProperties = { site: "hall", round: `${number}` };
  for (const qos of [0, 1, 2] as const) {
    const properties = { userProperties, contentType: "application/json", payloadFormatIndicator: true };
    await device.publish("home/door", JSON.stringify({ qos }), { qos, retain: false, properties });
  }
  await device.publish("home/cellar/heat", "21.5", { qos: 2 });
  await device.publish("jobs", "sweep");
  const request = { responseTopic: "answers", correlationData: Buffer.from(`request ${number}`), userProperties };
  await device.publish("double", `${number + 20}`, { properties: request });
  await device.publish("burst", `burst ${number}`);
  // After the first round, the last burst's retained message comes too.
  const counts = { status: 1, "seen/home": 10, "seen/jobs": 1, answers: 1, aliased: number === 0 ? 3 : 4 };
  for (const [prefix, count] of Object.entries(counts)) await device.expect(prefix, count);
  // Any copy arrives before this answer.
  await ping(`last-${number}`);
  for (const prefix of Object.keys(counts)) site.note(`${prefix} in round ${number}`, await device.expect(prefix));
}

applicationTests("Node-RED with MQTT 5", async (site) => {
  const early = await site.device();
  await early.publish("config/mode", "eco", { retain: true, properties: { userProperties: { by: "admin" } } });
  await early.subscribe("seen/config", "status");
  const first = startNodeRed(site);
  site.note("a retained message from before the start", await early.expect("seen/config"));
  await early.expect("status");
  await first.stop();
  site.note("birth and close", await early.expect("status", 2));
  early.die();

  const second = startNodeRed(site);
  await site.rounds((number) => round(site, number));
  const late = await site.device();
  await late.subscribe("status");
  await second.kill();
  site.note("birth and will", await late.expect("status", 2));
});
