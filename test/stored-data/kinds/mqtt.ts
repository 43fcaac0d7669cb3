import assert from "node:assert/strict";
import { connect, type IClientOptions } from "mqtt";
import { until } from "../../support/until.ts";
import type { Kind, Site } from "./kind.ts";

const DAY_SECONDS = 86_400;

const sessionOf = (clientId: string): IClientOptions => ({
  clientId,
  clean: false,
  properties: { sessionExpiryInterval: DAY_SECONDS },
});

/** Connects a client that collects `TOPIC PAYLOAD` for each message. */
async function openDevice({ mqtt }: Site, options: IClientOptions = {}) {
  // The broker closes a connection while the coordinator of its session is not ready.
  const client = connect(`mqtt://${mqtt}`, { protocolVersion: 5, reconnectPeriod: 100, ...options });
  const received: string[] = [];
  let hasSession: boolean | undefined;
  client.on("error", () => {}).on("message", (name, payload) => received.push(`${name} ${payload}`));
  client.once("connect", ({ sessionPresent }) => {
    hasSession = sessionPresent;
  });
  const device = {
    client,
    async receive(count: number): Promise<string[]> {
      await until(() => received.length >= count, `the MQTT client has got ${count} messages`);
      return received.toSorted();
    },
    [Symbol.asyncDispose]: () => client.endAsync(),
  };
  await until(() => hasSession !== undefined, "the MQTT client is connected").catch(async (error: unknown) => {
    await client.endAsync(true);
    throw error;
  });
  return { ...device, hasSession };
}

/** Mappings, retained messages, and the backlogs of a persistent session and a shared group. */
export const mqtt: Kind<number> = {
  level: 9,
  async prepare(site) {
    await site.quire.topic("sensors").create({ partitions: 2 });
    await site.quire.mqtt().map("sensor/#", "sensors");
    await using display = await openDevice(site, sessionOf("display"));
    await display.client.subscribeAsync({ "house/#": { qos: 1 }, "sensor/+": { qos: 2 } });
    await using worker = await openDevice(site, sessionOf("worker"));
    await worker.client.subscribeAsync("$share/workers/task/#", { qos: 1 });
  },
  async write(site) {
    const { round } = site;
    await using device = await openDevice(site);
    const { client } = device;
    const retained = { qos: 1, retain: true, properties: { messageExpiryInterval: DAY_SECONDS } } as const;
    await client.publishAsync(`house/${round}`, "lit", retained);
    await client.publishAsync(`sensor/${round}`, "warm", { qos: 2 });
    await client.publishAsync(`task/${round}`, "open", { qos: 1 });
    await client.publishAsync(`garden/${round}`, "deleted", retained);
    await site.quire.mqtt().deleteRetained("garden/#");
    return round;
  },
  async check(site, rounds) {
    const all = (name: string, payload: string): string[] =>
      rounds.map((round) => `${name}/${round} ${payload}`).sort();
    const { items } = await site.quire.mqtt().retained();
    assert.deepEqual(items.map(({ name }) => `${name} lit`).sort(), all("house", "lit"));
    await using visitor = await openDevice(site);
    await visitor.client.subscribeAsync("house/#", { qos: 1 });
    assert.deepEqual(await visitor.receive(rounds.length), all("house", "lit"));

    await using display = await openDevice(site, sessionOf("display"));
    assert.ok(display.hasSession);
    await visitor.client.publishAsync("sensor/new", "cold", { qos: 1 });
    const backlog = [...all("house", "lit"), ...all("sensor", "warm"), "sensor/new cold"];
    assert.deepEqual(await display.receive(backlog.length), backlog);
    await using worker = await openDevice(site, sessionOf("worker"));
    assert.deepEqual(await worker.receive(rounds.length), all("task", "open"));
  },
};
