import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { applicationTests } from "./application.ts";
import type { Device } from "./device.ts";
import { sourceOf } from "./source-of.ts";

const SENSORS = 200;

/** Announces an entity as Zigbee2MQTT and Tasmota do. Its id becomes `DOMAIN.NAME`. */
function discover(device: Device, domain: string, name: string, more: object = {}): Promise<void> {
  const config = { name, unique_id: name, state_topic: `home/${name}`, ...more };
  return device.publish(`homeassistant/${domain}/${name}/config`, JSON.stringify(config), { retain: true });
}

applicationTests("Home Assistant", async (site) => {
  const { stage } = site;
  const early = await site.device();
  for (let number = 0; number < SENSORS; number += 1)
    await early.publish(`home/heat${number}`, `${number}`, { retain: true, qos: 0 });
  await Promise.all(Array.from({ length: SENSORS }, (_, number) => discover(early, "sensor", `heat${number}`)));
  await discover(early, "sensor", "probe");
  await early.subscribe("homeassistant/status");

  const folder = mkdtempSync(join(stage.folder, "home-assistant-"));
  writeFileSync(join(folder, "configuration.yaml"), "");
  const python = join(CLIENT_FOLDER, "python", "bin", "python");
  const hub = stage.start("home-assistant", [
    python,
    "-I",
    sourceOf("python/home_assistant_driver.py"),
    folder,
    `${site.port}`,
  ]);
  const states = (): Record<string, string> => Object.fromEntries(hub.lines.map((line) => line.split(" ").slice(1)));
  const shows = (entity: string, state: string) => (): boolean => states()[entity] === state;
  const untilShown = (entity: string, state: string) => stage.until(`${entity} is ${state}`, shows(entity, state));
  const untilSensorsShown = async (): Promise<void> => {
    for (let number = 0; number < SENSORS; number += 1) await untilShown(`sensor.heat${number}`, `${number}`);
  };
  await untilSensorsShown();
  site.note("birth", await early.expect("homeassistant/status"));
  early.die();

  await site.rounds(async (number) => {
    const [name, entity] = [`lamp${number}`, `switch.lamp${number}`];
    const [availability, commands] = [`home/${name}/availability`, `home/${name}/set`];
    const lamp = await site.device({ will: { topic: availability, payload: Buffer.from("offline"), retain: true } });
    await lamp.probe("home/probe", `${number}`, shows("sensor.probe", `${number}`));
    await lamp.subscribe(commands);
    await lamp.publish(availability, "online", { retain: true });
    await lamp.publish(`home/${name}`, "OFF", { retain: true });
    await discover(lamp, "switch", name, { command_topic: commands, availability_topic: availability });
    await untilShown(entity, "off");
    hub.write(`switch turn_on ${entity}\n`);
    site.note(`command ${number}`, await lamp.expect(commands));
    await lamp.publish(`home/${name}`, "ON", { retain: true });
    await untilShown(entity, "on");
    lamp.die();
    await untilShown(entity, "unavailable");
    await (await site.device()).publish(`homeassistant/switch/${name}/config`, "", { retain: true });
    await untilShown(entity, "removed");
    await untilSensorsShown();
    site.note(`states after round ${number}`, states());
  });

  const late = await site.device();
  await late.subscribe("homeassistant/status");
  await hub.finish();
  // The birth of the last connection may come just before it.
  const wills = () => late.received.filter(({ payload }) => `${payload}` === "offline").map(({ text }) => text);
  await stage.until("the will arrives", () => wills().length > 0);
  site.note("will", wills());
});
