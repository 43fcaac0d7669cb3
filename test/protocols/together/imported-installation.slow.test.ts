/** An installation from RabbitMQ and Mosquitto is copied to new clusters, with a backup and with a cluster file. */
import assert from "node:assert/strict";
import { createHash, pbkdf2Sync } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { connect } from "amqplib";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { ReusedQuire } from "../../support/reused-quire.ts";
import { callApi } from "../amqp/listener/management/call-api.ts";
import { MqttCluster } from "../mqtt/support/mqtt-cluster.ts";

const PASSWORD = "abc";
const digest = (hash: string, ...parts: (Buffer | string)[]): Buffer =>
  parts.reduce((all, part) => all.update(part), createHash(hash)).digest();
const base64 = (...parts: Buffer[]): string => Buffer.concat(parts).toString("base64");
const [SHORT, MEDIUM, LONG] = [Buffer.alloc(4, 1), Buffer.alloc(12, 2), Buffer.alloc(64, 3)];
const seven = (salt: Buffer, rounds: number): string =>
  `$7$${rounds}$${base64(salt)}$${base64(pbkdf2Sync(PASSWORD, salt, rounds, 64, "sha512"))}`;

const DEVICES = {
  Six: `$6$${base64(MEDIUM)}$${base64(digest("sha512", PASSWORD, MEDIUM))}`,
  "00-1A-2B": seven(MEDIUM, 101),
  newer: seven(LONG, 1_000),
};
const SERVICES = { "00:1A:2B:3C:4D:5E": "sha256", Billing: "sha512" };
const PERMISSION = { vhost: "/", configure: "^(jobs|spread)$", write: ".*", read: "^jobs$|^spread$" };
const DEFINITIONS = {
  users: Object.entries(SERVICES).map(([name, hash]) => ({
    name,
    password_hash: base64(SHORT, digest(hash, SHORT, PASSWORD)),
    tags: ["monitoring"],
  })),
  permissions: Object.keys(SERVICES).map((user) => ({ user, ...PERMISSION })),
  exchanges: [{ vhost: "/", name: "spread", type: "x-consistent-hash", durable: true }],
  queues: [{ vhost: "/", name: "jobs", durable: true, arguments: { "x-max-priority": 255 } }],
  bindings: [{ vhost: "/", source: "spread", destination: "jobs", destination_type: "queue", routing_key: "3" }],
};

const folder = await mkdtemp(join(tmpdir(), "quire-imported-"));
const reused = new ReusedQuire();

async function start() {
  const [port = 0, amqpPort = 0] = await freePorts(2);
  const cluster = await MqttCluster.start({
    brokers: 1,
    flags: [
      ...["--auth-mode", "optional", "--auth-allow-plaintext", "true", "--auth-administrators", "root"],
      ...["--amqp-listen", `127.0.0.1:${amqpPort}`, "--amqp-management-listen", `127.0.0.1:${port}`],
    ],
  });
  const api = (line: string, body?: object) => callApi({ port }, line, body);
  async function run(line: string): Promise<string> {
    const args = [...line.split(" "), "--allow-plaintext", "--brokers", cluster.brokers.addresses.join()];
    const { code, stdout, stderr } = await reused.run(args, { folder });
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  }
  return {
    ...{ cluster, api, run },
    async importAll(): Promise<void> {
      await run("mqtt import --passwords passwd --acl acl");
      const { status, json } = await api("POST definitions", DEFINITIONS);
      assert.ok(status < 300, JSON.stringify(json));
    },
    logIn: (username: string, password = PASSWORD) =>
      cluster.raw(1, { protocolVersion: 4, username, password: Buffer.from(password) }),
    async channelOf(username: string) {
      const connection = await connect({ hostname: "127.0.0.1", port: amqpPort, username, password: PASSWORD });
      return await connection.on("error", () => {}).createConfirmChannel();
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

let exported = "";

before(async () => {
  await writeFile(
    join(folder, "passwd"),
    Object.entries(DEVICES)
      .map((each) => each.join(":"))
      .join("\n"),
  );
  await writeFile(join(folder, "acl"), "pattern dev-%u/#");
  await writeFile(join(folder, "definitions.json"), JSON.stringify(DEFINITIONS));
  await using source = await start();
  await source.importAll();
  const quire = await source.cluster.brokers.connect();
  await quire.topic("devices").create({ partitions: 2 });
  await quire.mqtt().map("+/up/#", "devices", { levels: [1] });
  const channel = await source.channelOf("Billing");
  for (const priority of [254, 255, 253]) channel.publish("spread", "key", Buffer.from([priority]), { priority });
  await channel.waitForConfirms();
  exported = await source.run("export");
  await writeFile(join(folder, "cluster.yaml"), exported);
  await source.run("backup create backups");
});
after(async () => {
  await reused.close();
  await rm(folder, { recursive: true });
});

for (const [command, waiting] of [
  ["restore backups --yes", [255, 254, 253]],
  ["apply cluster.yaml", []],
] as const) {
  test(`after quire ${command}, everything is as before, and a repeated import sets the passwords`, async () => {
    await using copy = await start();
    await copy.run(command);
    assert.equal(await copy.run("export"), exported);
    assert.match(exported, /deniedPublish: drop/);
    assert.match(exported, /levels: \[1\]/);
    assert.deepEqual((await copy.api("GET permissions/%2F/Billing")).json, { user: "Billing", ...PERMISSION });
    assert.deepEqual((await copy.api("GET users/Billing")).json.tags, ["monitoring"]);
    await assert.rejects(copy.logIn("Six"));

    await copy.importAll();
    for (const name of Object.keys(DEVICES)) {
      const device = await copy.logIn(name);
      await device.subscribe("#");
      for (const topic of ["dev-other/up", `dev-${name}/up`]) await device.publish(topic, "");
      assert.equal((await device.receive()).topic, `dev-${name}/up`);
    }
    const [writer, reader] = await Promise.all(Object.keys(SERVICES).map(copy.channelOf));
    writer?.publish("spread", "key", Buffer.from([252]), { priority: 252 });
    await writer?.waitForConfirms();
    for (const priority of [...waiting, 252])
      assert.equal(((await reader?.get("jobs")) || assert.fail()).content[0], priority);

    // A password that was removed stays removed, and a user of another origin gets none.
    const { security } = await copy.cluster.brokers.connect();
    for (const name of ["Six", "Billing"]) await security.updateUser(name, { password: null });
    await security.deleteUser("00:1A:2B:3C:4D:5E");
    await security.createUser("00:1A:2B:3C:4D:5E");
    await copy.importAll();
    await copy.importAll();
    assert.deepEqual(
      (await security.users()).flatMap(({ name, hasPassword }) => (hasPassword ? name : [])),
      ["00-1A-2B", "newer"],
    );
  });
}

test("--passwords-only sets the passwords, and brings back nothing that was removed", async () => {
  await using copy = await start();
  await copy.run("apply cluster.yaml");
  const { security } = await copy.cluster.brokers.connect();
  for (const name of ["newer", "00:1A:2B:3C:4D:5E"]) await security.deleteUser(name);
  await copy.api("PUT users/Billing", { tags: [] });
  await copy.api("PUT permissions/%2F/Billing", { configure: "", write: "", read: "^jobs$" });
  await copy.api("DELETE queues/%2F/jobs");
  const before = await copy.run("export");
  await copy.run("mqtt import --passwords passwd --passwords-only");
  await copy.run("amqp import definitions.json --passwords-only");
  assert.equal(await copy.run("export"), before);
  await copy.logIn("Six");
  await copy.channelOf("Billing");
});
