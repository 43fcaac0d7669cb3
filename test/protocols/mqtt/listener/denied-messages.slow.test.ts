/** All names share one partition, so a later message proves that an earlier one was withheld. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { sharedCluster, uniqueName } from "../support/mqtt-cluster.ts";
import type { ConnectOptions } from "../support/raw-client.ts";

const cluster = sharedCluster({
  brokers: 1,
  flags: ["--auth-mode", "optional", "--auth-allow-plaintext", "true", "--mqtt-denied-publish", "drop"],
});

async function scene() {
  const quire = await cluster().brokers.connect({ allowPlaintext: true });
  const username = uniqueName("device");
  await quire.security.createUser(username);
  await quire.security.changeRules({
    add: [{ principal: `user:${username}`, operation: "all", resource: "mqtt", name: "dev-%u/#" }],
  });
  const password = Buffer.from((await quire.security.createToken({ user: username })).secret);
  const asDevice = (options: ConnectOptions = {}) => cluster().raw(1, { username, password, ...options });
  return { asDevice, hub: await cluster().raw(1), own: `dev-${username}` };
}

test("denied messages and wills are dropped, and the device keeps its connection", async () => {
  const { asDevice, hub, own } = await scene();
  await hub.subscribe("#", { rh: 2 });
  const will = { topic: "other", payload: Buffer.from("gone"), qos: 1, retain: false } as const;
  for (const clean of [true, false]) {
    const device = await asDevice({ protocolVersion: 4, clientId: uniqueName("client"), clean, will });
    for (const qos of [0, 1, 2] as const) await device.publish("other", "", { qos, retain: true });
    await device.publish("$SYS/other", "");
    // The id of a dropped message is free again.
    for (const name of ["other", own]) await device.publish(name, "", { qos: 2, messageId: 77 });
    assert.equal((await hub.receive()).topic, own);
  }
  const modern = await asDevice();
  await modern.publish("other", "", { qos: 0 });
  assert.deepEqual([await modern.publish("other", ""), await modern.publish(own, "")], [0x87, 0]);
  assert.equal((await hub.receive()).topic, own);
  const { dropped } = await (await cluster().brokers.connect()).mqtt().summary();
  assert.equal(dropped.find(({ reason }) => reason === "denied_publish")?.count, 13);
});

test("a subscription to # gets only the allowed messages: retained, live and queued", async () => {
  const { asDevice, hub, own } = await scene();
  const session = { protocolVersion: 4, clientId: uniqueName("client"), clean: false } as const;
  const send = async (level: string, retain = false): Promise<void> => {
    for (const name of ["a-secret", `${own}/${level}`]) await hub.publish(name, "x", { retain });
  };
  await send("retained", true);
  const device = await asDevice(session);
  assert.deepEqual([await device.subscribe("#"), await device.subscribe("a-secret")], [1, 0x80]);
  await send("live");
  for (const level of ["retained", "live"]) assert.equal((await device.receive()).topic, `${own}/${level}`);
  await device.disconnect();
  await send("queued");
  assert.equal((await (await asDevice(session)).receive()).topic, `${own}/queued`);
});
