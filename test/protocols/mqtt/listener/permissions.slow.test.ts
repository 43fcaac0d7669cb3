/**
 * The access rules of MQTT topics, from the socket to the log. All names share one partition, so a later message proves
 * that an earlier one was withheld.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { splitAddress } from "../../../../src/base/address.ts";
import type { AccessRule } from "../../../../src/client/index.ts";
import { connectTls, foreign, ours, pemOf } from "../../../wire/tls/tls-fixture.ts";
import { sharedCluster, uniqueName } from "../support/mqtt-cluster.ts";
import { type ConnectOptions, RawClient } from "../support/raw-client.ts";

const NOT_AUTHORIZED = 0x87;
/** The code in SUBACK, for both versions. */
const REFUSED = 0x80;
const PERSISTENT = { clean: false, properties: { sessionExpiryInterval: 3_600 } };

const cluster = sharedCluster({
  brokers: 1,
  flags: [
    ...["--auth-mode", "optional", "--auth-allow-plaintext", "true", "--mqtt-anonymous-user", "guest"],
    ...["--mqtt-strict-subscriptions", "true"],
    ...[
      "--tls-mode",
      "allow",
      "--tls-cert-file",
      ours.broker(1).certFile,
      "--tls-key-file",
      ours.broker(1).keyFile,
      "--tls-ca-file",
      ours.caFile,
    ],
    ...["--tls-device-ca-files", `sensors=${foreign.caFile}`],
  ],
});

/** A device that may use the names below `own`, and a service that may use all names. */
async function scene() {
  const { security } = await cluster().brokers.connect({ allowPlaintext: true });
  const [user, other] = [uniqueName("device"), uniqueName("service")];
  const rule = (name: string, more: Partial<AccessRule> = {}): AccessRule => ({
    principal: `user:${user}`,
    deny: false,
    operation: "all",
    resource: "mqtt",
    name,
    ...more,
  });
  const add = (...add: AccessRule[]) => security.changeRules({ add });
  const connector = async (username: string) => {
    await security.createUser(username);
    const password = Buffer.from((await security.createToken({ user: username })).secret);
    return (options: ConnectOptions = {}) => cluster().raw(1, { username, password, ...options });
  };
  await add(rule("site/%u/#"), rule("#", { principal: `user:${other}` }));
  const [asDevice, asService] = [await connector(user), await connector(other)];
  return { security, rule, add, asDevice, asService, service: await asService(), own: `site/${user}`, clientId: user };
}

const willOf = (topic: string) => ({ topic, payload: Buffer.from("gone"), qos: 1, retain: false }) as const;
const nextName = async (client: RawClient): Promise<string> => (await client.receive()).topic;

test("a denied message reaches nobody: MQTT 5 gets a reason code, and MQTT 3.1.1 loses its connection", async () => {
  const { asDevice, service, own } = await scene();
  await service.subscribe("site/#", { rh: 2 });
  const [device, old] = [await asDevice(), await asDevice({ protocolVersion: 4 })];
  for (const qos of [1, 2] as const) assert.equal(await device.publish("site/other", "", { qos }), NOT_AUTHORIZED);
  await device.publish("site/other", "", { qos: 0 });
  assert.equal(await device.ended(), NOT_AUTHORIZED);
  await assert.rejects(old.publish("site/other", ""), /the connection has ended/);
  assert.equal(await (await asDevice()).publish(own, ""), 0);
  assert.equal(await nextName(service), own);
});

test("a subscription needs a rule that covers it, and a shared one also its group", async () => {
  const { asDevice, add, rule, own } = await scene();
  const device = await asDevice();
  for (const filter of ["#", "site/+/t", `$share/billing/${own}`])
    assert.equal(await device.subscribe(filter), REFUSED);
  assert.equal(await (await asDevice({ protocolVersion: 4 })).subscribe("#"), REFUSED);
  await add(rule("billing", { resource: "group" }));
  for (const filter of [`${own}/#`, `$share/billing/${own}`]) assert.equal(await device.subscribe(filter), 1);
});

test("a denial withholds retained and live messages from a wider subscription", async () => {
  const { asDevice, service, add, rule, own } = await scene();
  for (const level of ["a", "b", "c"]) await service.publish(`${own}/${level}`, "kept", { retain: true });
  await add(rule("site/%u/a", { deny: true }), rule("site/%u/c", { deny: true }));
  const device = await asDevice();
  await device.subscribe(`${own}/#`);
  assert.equal(await nextName(device), `${own}/b`);
  await add(rule("site/%u/b", { deny: true }));
  for (const qos of [0, 1, 2] as const) await service.publish(`${own}/b`, "", { qos });
  await service.publish(own, "");
  assert.equal(await nextName(device), own);
});

test("a withdrawn rule withholds the unacknowledged and the queued messages of a persistent session", async () => {
  const { asDevice, service, security, rule, own, clientId } = await scene();
  const device = await asDevice({ clientId, ...PERSISTENT });
  await device.subscribe(`${own}/#`, { qos: 2 });
  await service.publish(`${own}/sent`, "");
  await device.next("publish");
  await device.disconnect();
  for (const qos of [1, 2] as const) await service.publish(`${own}/queued`, "", { qos });
  await service.publish(own, "");
  await security.changeRules({ remove: [rule("site/%u/#")], add: [rule("site/%u")] });
  assert.equal(await nextName(await asDevice({ clientId, ...PERSISTENT })), own);
});

test("a will is checked at CONNECT, and again when it is sent", async () => {
  const { asDevice, service, add, rule, own, clientId } = await scene();
  await assert.rejects(asDevice({ will: willOf("site/other") }), { code: NOT_AUTHORIZED });
  await service.subscribe(`${own}/#`);
  await asDevice({ clientId, will: willOf(`${own}/first`) });
  await add(rule("site/%u/first", { deny: true }));
  (await asDevice({ clientId, will: willOf(`${own}/second`) })).close();
  assert.equal(await nextName(service), `${own}/second`);
});

test("another user can neither take over nor discard a session", async () => {
  const { asDevice, asService, own, clientId } = await scene();
  const device = await asDevice({ clientId, ...PERSISTENT });
  await assert.rejects(asService({ clientId, ...PERSISTENT }), { code: NOT_AUTHORIZED });
  assert.equal(await device.publish(own, ""), 0);
  await device.disconnect();
  await assert.rejects(asService({ clientId }), { code: NOT_AUTHORIZED });
  await assert.rejects(cluster().raw(1, { clientId }), { code: NOT_AUTHORIZED });
  assert.equal((await asDevice({ clientId, ...PERSISTENT })).connack?.sessionPresent, true);
});

test("a client without credentials has the rules of the anonymous user", async () => {
  const { add, rule } = await scene();
  await add(rule("open/%c", { principal: "user:guest" }));
  const client = await cluster().raw(1, { clientId: "lamp" });
  assert.deepEqual([await client.subscribe("open/lamp"), await client.subscribe("open/door")], [1, REFUSED]);
});

test("a device with a certificate of its fleet publishes under its own name, until it is locked out", async (context) => {
  const { add, rule } = await scene();
  await add(rule("fleet/%u", { principal: "role:device:sensors" }));
  const open = async () =>
    new RawClient(await connectTls(context, splitAddress(cluster().address(1)).port, pemOf(foreign.user("ada"))));
  const device = await open();
  await device.connect();
  assert.deepEqual([await device.publish("fleet/ada", ""), await device.publish("fleet/eve", "")], [0, NOT_AUTHORIZED]);
  await add(rule("", { principal: "user:device:sensors:ada", deny: true, resource: "cluster" }));
  assert.equal(await device.ended(), NOT_AUTHORIZED);
  await assert.rejects((await open()).connect(), /locked out/);
});
