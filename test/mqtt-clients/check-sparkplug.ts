import { createRequire } from "node:module";
import { join } from "node:path";
import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { applicationTests } from "./application.ts";
import type { Device } from "./device.ts";

const PROGRAM = join(import.meta.dirname, "node/sparkplug-driver.ts");
const codec = createRequire(`${CLIENT_FOLDER}/`)("sparkplug-payload").get("spBv1.0");

const command = (value: string): Buffer =>
  Buffer.from(codec.encodePayload({ timestamp: 1, metrics: [{ name: "command", type: "String", value }] }));

/** The messages in their order of arrival, each with its sequence number. */
const sequenceOf = (host: Device): string[] =>
  host.received.map(({ topic, payload }) => {
    const { seq, metrics } = codec.decodePayload(payload);
    return `${topic} ${seq} ${metrics[0].value}`;
  });

applicationTests("a Sparkplug edge node", async (site) => {
  const { stage } = site;
  const listen = async (...types: string[]): Promise<Device> => {
    const host = await site.device();
    await host.subscribe(...types.map((type) => `spBv1.0/hall/${type}/#`));
    return host;
  };
  const early = await listen("NBIRTH", "DBIRTH");
  const node = stage.start("sparkplug", [process.execPath, PROGRAM, CLIENT_FOLDER, `${site.port}`]);
  await early.expect("spBv1.0", 2);
  site.note("births", sequenceOf(early));
  early.die();

  await site.rounds(async (number) => {
    const host = await listen("NBIRTH", "DBIRTH", "NDATA", "DDATA", "NDEATH");
    const has = (text: string) => (): boolean => sequenceOf(host).some((line) => line.endsWith(text));
    await host.probe("spBv1.0/hall/NCMD/press", command(`rebirth ${number}`), has(`1 rebirth ${number}`));
    await host.publish("spBv1.0/hall/DCMD/press/motor", command(`run ${number}`));
    await stage.until("the readings arrive", has(`11 run ${number} 4`));
    // A host discards what precedes the last birth, and a death after it would take the node offline.
    const sequence = sequenceOf(host);
    site.note(`round ${number}`, sequence.slice(sequence.findLastIndex((line) => line.includes("NBIRTH"))));
  });

  const late = await listen("NDEATH");
  await node.kill();
  await late.expect("spBv1.0");
  site.note("death", sequenceOf(late));
});
