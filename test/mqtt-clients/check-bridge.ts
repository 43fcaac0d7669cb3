import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { holderFiles } from "../../src/cli/certs/certificate-folder.ts";
import { runQuire } from "../support/with-secured-cluster.ts";
import { applicationTests, type Site } from "./application.ts";
import { Device } from "./device.ts";
import { startMosquitto } from "./mosquitto.ts";
import { stageTest } from "./mqtt-stage.ts";
import { sourceOf } from "./source-of.ts";

const STATE = "$SYS/broker/connection/";
const SEND_INTERVAL_MS = 50;
const UNDELIVERED_MAX = 8;

/** Sends numbers with QoS 2 from one persistent session to another. `end` checks that each came once, in order. */
async function startFlow(site: Site, topic: string, ports: { from?: number; to?: number }) {
  const open = (role: string, port: number | undefined): Promise<Device> =>
    site.device({
      clientId: `${role} ${topic}`,
      clean: false,
      resubscribe: false,
      properties: { sessionExpiryInterval: 3_600 },
      ...(port !== undefined && { port }),
    });
  const [publisher, subscriber] = [await open("publisher", ports.from), await open("subscriber", ports.to)];
  await subscriber.subscribe(topic);
  let sent = 0;
  let isSending = false;
  // One message at a time and only while connected, so that MQTT.js rejects none.
  const timer = setInterval(() => {
    if (isSending || !publisher.isConnected || sent - subscriber.received.length >= UNDELIVERED_MAX) return;
    isSending = true;
    void publisher.publish(topic, `${++sent}`, { qos: 2 }).then(() => (isSending = false));
  }, SEND_INTERVAL_MS).unref();
  return {
    async end(): Promise<void> {
      clearInterval(timer);
      await publisher.publish(topic, `${++sent}`, { qos: 2 });
      const numbers = (): number[] => subscriber.received.map(({ payload }) => Number(payload));
      await site.stage.until(`message ${sent} of ${topic} arrives`, () => numbers().includes(sent));
      assert.deepEqual(
        numbers(),
        Array.from({ length: sent }, (_, at) => at + 1),
      );
      console.log(`${topic}: ${sent} sent and delivered`);
    },
  };
}

async function round(site: Site, edgePort: number, number: number): Promise<void> {
  const sides = { centre: await site.device(), edge: await site.device({ port: edgePort }) };
  const { centre, edge } = sides;
  /** The messages before it, and any echo of them, have then crossed the bridge in both directions. */
  const crossTwice = async (word: string): Promise<void> => {
    for (const [step, from, to] of [
      [1, centre, edge],
      [2, edge, centre],
      [3, centre, edge],
    ] as const) {
      const topic = `both/probe/${word}/${step}`;
      await to.subscribe(topic);
      await from.probe(topic, "", () => to.below(topic).length > 0);
    }
  };
  await crossTwice(`first-${number}`);
  for (const device of [centre, edge]) await device.subscribe(`+/${number}/#`);
  for (const [side, device] of Object.entries(sides))
    for (const direction of ["up", "down", "both"])
      for (const qos of [0, 1, 2] as const)
        await device.publish(`${direction}/${number}/${side}/${qos}`, "on", { qos, retain: qos > 0 });
  // Each side gets its own nine messages, and six from the other.
  const isOfRound = (text: string): boolean => text.split("/")[1] === `${number}`;
  const ofRound = (device: Device): string[] =>
    device.received
      .map(({ text }) => text)
      .filter(isOfRound)
      .sort();
  await site.stage.until("the messages cross", () => ofRound(centre).length >= 15 && ofRound(edge).length >= 15);
  await crossTwice(`last-${number}`);
  for (const [side, device] of Object.entries(sides)) site.note(`${side} in round ${number}`, ofRound(device));
  await centre.subscribe(`${STATE}+/state`);
  site.note(`state in round ${number}`, await centre.expect(STATE));
}

applicationTests("a Mosquitto bridge", async (site) => {
  const topics = ["up/# out 2", "down/# in 2", "both/# both 2"].map((line) => `topic ${line}`);
  const early = await site.device();
  await early.publish("down/early", "stored", { retain: true });
  early.die();
  const bridge = ["connection centre", `address 127.0.0.1:${site.port}`, ...topics];
  const { port, program } = await startMosquitto(site.stage, bridge.join("\n"));
  const edge = await site.device({ port });
  await edge.subscribe("down/early");
  site.note("a retained message from before the start", await edge.expect("down/early"));
  // The bridge has subscribed to all its topics before this arrives.
  await edge.publish("up/ready", "yes", { retain: true });
  const centre = await site.device();
  await centre.subscribe("up/ready");
  await centre.expect("up/ready");
  centre.die();

  const flows = [
    await startFlow(site, "both/flow/up", { from: port }),
    await startFlow(site, "both/flow/down", { to: port }),
  ];
  await site.rounds((number) => round(site, port, number));
  for (const flow of flows) await flow.end();

  const late = await site.device();
  await late.subscribe("+/3/edge/#", `${STATE}+/state`);
  site.note("retained messages from the edge", await late.expect("both/3", 2));
  await program.kill();
  site.note("state and will", await late.expect(STATE, 2));
});

/** Returns the lines of the manual's block of code that contains this text. */
function manualBlock(text: string): string[] {
  const blocks = readFileSync(sourceOf("../../docs/move-in/mqtt.md"), "utf8").split(/^```\w*\n/m);
  const block = blocks.find((each, at) => at % 2 === 1 && each.includes(text));
  return (block ?? assert.fail(`the manual lacks ${text}`)).trim().split("\n");
}

stageTest(
  "the manual's recipe moves the retained messages of a Mosquitto, and then its live ones",
  async (stage) => {
    const [count, password] = [3_000, "a password for the bridge"];
    const { caFile, certFile, keyFile } = holderFiles(stage.certificateFolder, { kind: "user", name: "admin" });
    const login = { QUIRE_CA_FILE: caFile, QUIRE_CERT_FILE: certFile, QUIRE_KEY_FILE: keyFile };
    const quire = (...args: string[]) => runQuire(args, { QUIRE_BROKERS: stage.quireBrokers, ...login });
    const former = await startMosquitto(stage, "persistence true");
    const device = new Device(stage, former.port, {});
    try {
      const payloads = new Map(Array.from({ length: count }, (_, at) => [`sensors/${at}/heat`, `${at}`]));
      for (const [topic, payload] of payloads)
        await device.publish(topic, payload, { retain: true, qos: (Number(payload) % 3) as 0 | 1 | 2 });
      await former.program.stop();

      await stage.quire.security.createUser("site", { password });
      for (const line of manualBlock("quire rule allow site"))
        await quire(
          ...line
            .replace(/ +# .*/, "")
            .replaceAll("'", "")
            .split(" ")
            .slice(1),
        );
      const recipe = manualBlock("connection quire")
        .join("\n")
        .replace(/quire-(\d):1883/g, (_, nodeId) => stage.addresses[nodeId - 1] ?? "")
        .replace("PASSWORD", password);
      await startMosquitto(stage, `persistence true\n${recipe}\nbridge_cafile ${caFile}`, former);
      const mqtt = stage.quire.mqtt();
      await stage.until("the copy is complete", async () => (await mqtt.summary()).retained === count + 1);
      assert.match(await quire("mqtt", "status"), /retained\D+3,?001\b/i);
      const copied = new Map<string, string>();
      let after: string | undefined;
      do {
        const { items, next } = await mqtt.retained({ filter: "sensors/#", after });
        for (const { name, payload } of items) copied.set(name, `${payload}`);
        after = next;
      } while (after !== undefined);
      assert.deepEqual(copied, payloads);

      await device.publish("sensors/0/heat", "live", { retain: true });
      await stage.until(
        "a live message arrives",
        async () => `${(await mqtt.retainedMessage("sensors/0/heat"))?.payload}` === "live",
      );
    } finally {
      device.die();
    }
  },
  "logins",
);
