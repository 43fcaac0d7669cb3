/** Runs an application on Mosquitto and on Quire, and compares. The README of this folder describes it. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import type { IClientOptions } from "mqtt";
import { splitAddress } from "../../src/base/address.ts";
import { DEFAULT_MQTT_TOPIC } from "../../src/protocols/mqtt/model/mapping.ts";
import type { ClientStage } from "../support/outside-clients/client-stage.ts";
import { Device } from "./device.ts";
import { startMosquitto } from "./mosquitto.ts";
import { balancer, type MqttStage, stageTest } from "./mqtt-stage.ts";

/** One round with all brokers, and one without each. */
const ROUNDS = 4;

/** The broker of one run, as the driver of an application sees it. */
export interface Site {
  readonly stage: ClientStage;
  /** The port for the application, on 127.0.0.1. */
  readonly port: number;
  /** Connects a device, by default to this site. It ends with the round in which it began, or else with the run. */
  device(options?: IClientOptions): Promise<Device>;
  /** Calls `round` with 0 to 3. In the run with kills, one broker is dead in each round but the first. */
  rounds(round: (number: number) => Promise<void>): Promise<void>;
  /** Records a result, which must be the same in all runs. */
  note(what: string, result: unknown): void;
}

type Driver = (site: Site) => Promise<void>;
type Results = readonly (readonly [what: string, result: unknown])[];

export function applicationTests(name: string, driver: Driver): void {
  let reference: Results | undefined;
  const compare = async (stage: MqttStage, kills: boolean): Promise<void> => {
    reference ??= await onMosquitto(stage, driver);
    assert.deepEqual(await onQuire(stage, driver, kills), reference);
  };
  stageTest(`${name} has the same results on Mosquitto and on Quire`, (stage) => compare(stage, false));
  stageTest(`${name} has these results while each broker is killed`, (stage) => compare(stage, true));
}

async function onMosquitto(stage: ClientStage, driver: Driver): Promise<Results> {
  const { port, program } = await startMosquitto(stage);
  const results = await run(stage, driver, { port, devicePort: port, rounds: calmRounds });
  await program.stop();
  writeFileSync(join(stage.folder, "results-on-mosquitto.log"), JSON.stringify(results, undefined, 2));
  return results;
}

async function onQuire(stage: MqttStage, driver: Driver, kills: boolean): Promise<Results> {
  // The application loses its broker twice, and stays connected while another broker dies once.
  const balancers = [await balancer(stage, 1, 3, 2), await balancer(stage, 2, 3, 1)];
  const [port = 0, devicePort = 0] = balancers.map(({ address }) => splitAddress(address).port);
  const roundsWithKills: Site["rounds"] = (round) =>
    stage.killInTurn(new Set([DEFAULT_MQTT_TOPIC]), (killed = 0) => {
      // A health check moves the balancer on, which saves the application one of its long pauses.
      connect(port, "127.0.0.1")
        .on("error", () => {})
        .end();
      return round(killed);
    });
  try {
    return await run(stage, driver, { port, devicePort, rounds: kills ? roundsWithKills : calmRounds });
  } finally {
    for (const each of balancers) await each.close();
  }
}

async function calmRounds(round: (number: number) => Promise<void>): Promise<void> {
  for (let number = 0; number < ROUNDS; number += 1) await round(number);
}

async function run(
  stage: ClientStage,
  driver: Driver,
  { port, devicePort, rounds }: Pick<Site, "port" | "rounds"> & { readonly devicePort: number },
): Promise<Results> {
  const results: [string, unknown][] = [];
  const devices: Device[] = [];
  const endingDevices = async (work: () => Promise<void>): Promise<void> => {
    const earlier = devices.length;
    try {
      await work();
    } finally {
      for (const device of devices.splice(earlier)) device.die();
    }
  };
  await endingDevices(() =>
    driver({
      stage,
      port,
      async device(options = {}) {
        const device = new Device(stage, devicePort, options);
        devices.push(device);
        await stage.until("a device is connected", () => device.isConnected);
        return device;
      },
      rounds: (round) => rounds((number) => endingDevices(() => round(number))),
      note: (what, result) => void results.push([what, result]),
    }),
  );
  return results;
}
