import assert from "node:assert/strict";
import { mappingLimits } from "../../src/protocols/mqtt/model/mapping.ts";
import { mqttLimits } from "../../src/protocols/mqtt/model/mqtt-limits.ts";
import { retainedLimits } from "../../src/protocols/mqtt/state/retained/retained-limits.ts";
import type { Cluster } from "../bench/cluster.ts";
import { Device, encodeMessage } from "../bench/loads/mqtt-device.ts";
import type { MqttCalls } from "../bench/loads/mqtt-program.ts";
import { startWorker } from "../bench/programs.ts";
import { forEachNumber } from "../bench/scenario.ts";
import { AT_ONCE, numbersBelow, samplesOf, type Trials } from "./trial.ts";

/** The manual's estimate. The limit itself is in bytes. */
const SESSIONS = 5_000_000;
/** The default of `mqtt.connectionsMax`. */
const CONNECTIONS = 150_000;
const SUBSCRIBES_AT_ONCE = 100;
const PORTS_PER_LOCAL_ADDRESS = 14_000;

const addressesOf = ({ local }: Cluster): readonly string[] => local.listenerAddresses("mqtt");
const startDevices = () =>
  startWorker<MqttCalls>(new URL("../bench/loads/mqtt-program.ts", import.meta.url), "devices");

const open = (cluster: Cluster, clientId: string, options: { isLasting?: true; localAddress?: string } = {}) =>
  new Device({ address: addressesOf(cluster)[0] ?? "", clientId, ...options }).connected();

async function publish(cluster: Cluster, clientId: string, names: readonly string[]): Promise<void> {
  const device = await open(cluster, clientId);
  device.publish(names.map((name) => encodeMessage(name, 1)));
  (await device.until(({ acknowledged }) => acknowledged === names.length)).drop();
}

export const MQTT_TRIALS: Trials = {
  "mqtt-sessions": {
    limit: SESSIONS,
    populate: (cluster, count) => ({
      create: () => startDevices().call("fillSessions", addressesOf(cluster), 0, count),
      async use() {
        const numbers = samplesOf(count);
        await publish(
          cluster,
          "commander",
          numbers.map((number) => `commands/${number}`),
        );
        const resume = async (number: number): Promise<void> => {
          const device = await open(cluster, `device-${number}`, { isLasting: true });
          assert.ok(device.hadSession, `the session of device ${number} is lost`);
          (await device.until(({ received }) => received > 0)).drop();
        };
        await Promise.all(numbers.map(resume));
      },
    }),
  },

  "mqtt-retained": {
    limit: retainedLimits.messages,
    populate: (cluster, count) => ({
      async create() {
        await cluster.quire.topic("statuses").create({ partitions: 1 });
        await cluster.quire.mqtt().map("status/#", "statuses");
        await startDevices().call("fillRetained", addressesOf(cluster), count);
      },
      async use() {
        const device = await open(cluster, "watcher");
        const numbers = samplesOf(count);
        for (const number of numbers) await device.subscribe(`status/${number}`, 1);
        (await device.until(({ received }) => received >= numbers.length)).drop();
      },
    }),
  },

  "mqtt-subscriptions": {
    limit: mqttLimits.largeSession.subscriptions,
    // A SUBACK of MQTT 3.1.1 has no reason.
    refusal: /refused it with a packet of type 9/,
    populate(cluster, count) {
      const names = [...numbersBelow(count)].map((number) => `news/${number}`);
      return {
        async create() {
          const device = await open(cluster, "reader", { isLasting: true });
          for (let from = 0; from < count; from += SUBSCRIBES_AT_ONCE) {
            const portion = names.slice(from, from + SUBSCRIBES_AT_ONCE);
            for (const name of portion) void device.subscribe(name, 1);
            await device.until(({ subscriptions }) => subscriptions === from + portion.length);
          }
          device.drop();
        },
        add: async (number) => (await open(cluster, "reader", { isLasting: true })).subscribe(`news/${number}`, 1),
        async use() {
          await publish(cluster, "reporter", names);
          const device = await open(cluster, "reader", { isLasting: true });
          (await device.until(({ received }) => received >= count)).drop();
        },
      };
    },
  },

  "mqtt-mappings": {
    limit: mappingLimits.mappings,
    populate(cluster, count) {
      const topics = Array.from(numbersBelow(count), (at) => cluster.quire.topic(`mapped-${at}`));
      const add = async (at: number): Promise<void> => {
        await cluster.quire.topic(`mapped-${at}`).create({ partitions: 1 });
        await cluster.quire.mqtt().map(`mapped-${at}/#`, `mapped-${at}`);
      };
      return {
        add,
        create: () => forEachNumber(topics.length, 1, add),
        async use(round) {
          await publish(
            cluster,
            "mapper",
            topics.map(({ name }) => `${name}/x`),
          );
          for (const topic of topics) assert.equal((await topic.offsets("latest")).get(0), round + 1);
        },
      };
    },
  },

  "mqtt-connections": {
    limit: CONNECTIONS,
    populate: (cluster, count) => ({
      create: async () => {},
      async use() {
        const devices: Device[] = [];
        await forEachNumber(count, AT_ONCE, async (at) => {
          const block = Math.floor(at / PORTS_PER_LOCAL_ADDRESS);
          const device = await open(cluster, `online-${at}`, block > 0 ? { localAddress: `127.0.0.${block + 1}` } : {});
          devices.push(await device.subscribe("everybody", 0));
        });
        // The publisher uses one of the connections, because the broker may accept no further one.
        devices[0]?.publish([encodeMessage("everybody", 0)]);
        await Promise.all(devices.map((device) => device.until(({ received }) => received > 0)));
      },
    }),
  },
};
