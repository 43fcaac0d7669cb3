import assert from "node:assert/strict";
import { pbkdf2Sync } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { ImportEntry } from "../../../../src/base/import-entry.ts";
import type { MqttAdmin } from "../../../../src/protocols/mqtt/client/mqtt.ts";
import { importMosquitto } from "../../../../src/protocols/mqtt/tools/import/import-mosquitto.ts";
import { readAclFile, readPasswordFile } from "../../../../src/protocols/mqtt/tools/import/mosquitto-files.ts";
import { ReusedQuire } from "../../../support/reused-quire.ts";
import { sharedCluster } from "../support/mqtt-cluster.ts";

/** Written by mosquitto_passwd 2.0.20, for the passwords `abc`, `pä ss` and an empty one. */
const SEVEN =
  "$7$101$wSOvawD+W+etf8L7$GMfEKJ/lbe+E6cSnhSh4/ydZrNOu22dpYU0rkpZv9RWgBHlM/6oyP6vGIG7EO3WCiRQXe/NQ0dGqAGwk1cWJPg==";
const SIX =
  "$6$VIDbkOY2IclNua0l$Y8PESHZoHsJiNiI3btoRvcMDq2wpzLsBZ+gjwE6eoJ6eo6F0DZGRCl/DZAdR/Q2n7aDiVEjqAyxJ6xol/uPSpg==";
const EMPTY =
  "$7$101$JBmnJwbphdF0kXI+$Ifh0FlERumjwK43Iu3GATAl49ZlVAZXnWmgd1rEdyyU662h1JHXcz7dzLifT1MBSsRSbtnFWKPVohzozs1yoHw==";
/** Mosquitto 2.1 has a longer salt and more rounds. */
const SALT = Buffer.alloc(64, 7);
const NEWER = `$7$1000$${SALT.toString("base64")}$${pbkdf2Sync("x", SALT, 1000, 64, "sha512").toString("base64")}`;

const PASSWORDS = [
  ...["\uFEFF# devices", `seven:${SEVEN}`, `Six:${SIX}`, `newer:${NEWER}`, `empty:${EMPTY}`, "plain:hunter2"],
  ...["argon:$argon2id$v=19$m=47104,t=1,p=1$c2FsdA$aGFzaA", `root:${SEVEN}`, `taken:${SEVEN}`, `a*:${SEVEN}`],
];
const ACL = ["pattern write dev-%u/#", "user Six", "topic read dev-seven/living room", "user taken", "topic #"];

const cluster = sharedCluster({
  brokers: 1,
  flags: ["--auth-mode", "optional", "--auth-allow-plaintext", "true", "--auth-administrators", "root"],
});

test("devices keep their passwords and rights, and the import can be tried and repeated", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "quire-import-"));
  t.after(() => rm(folder, { recursive: true }));
  await using reused = new ReusedQuire();
  const [passwords, acl] = [join(folder, "passwd"), join(folder, "acl")];
  await writeFile(passwords, PASSWORDS.join("\r\n"));
  await writeFile(acl, ACL.join("\r\n"));
  const run = async (...more: string[]): Promise<string[]> => {
    const { code, stdout, stderr } = await reused.run([
      ...["mqtt", "import", "--passwords", passwords, "--acl", acl, "--json", "--allow-plaintext", ...more],
      ...["--brokers", cluster().brokers.addresses.join()],
    ]);
    assert.equal(code, 1, stderr);
    assert.doesNotMatch(stdout, /hunter2/);
    assert.match(stdout, /its hash is Argon2/);
    return JSON.parse(stdout).entries.map(({ name, outcome }: ImportEntry) => `${name}: ${outcome}`);
  };
  const quire = await cluster().brokers.connect();
  await quire.security.createUser("taken");

  const tried = await run("--dry-run");
  assert.deepEqual(tried.slice(0, 13), [
    ...["seven: created", "Six: created", "newer: created", "empty: skipped", "plain: skipped", "argon: skipped"],
    ...["root: skipped", "taken: conflict", "a*: skipped", "role:mosquitto allow write dev-%u/#: created"],
    ...["user:Six allow read dev-seven/living room: created", "1 (write dev-%u/#): created"],
    "5 (readwrite #): skipped",
  ]);
  assert.deepEqual([(await quire.security.users()).length, await quire.security.rules()], [1, []]);
  assert.deepEqual(await run(), tried);
  // A change of the mappings keeps the choice of dropping.
  await quire.mqtt().map("other/#", "mqtt");

  const logIn = (username: string, password: string) =>
    cluster().raw(1, { protocolVersion: 4, username, password: Buffer.from(password) });
  const [device, hub] = [await logIn("seven", "abc"), await logIn("Six", "pä ss"), await logIn("newer", "x")];
  await hub.subscribe("#");
  for (const name of ["dev-Six/a", "dev-seven/cellar", "dev-seven/living room"]) await device.publish(name, "");
  assert.equal((await hub.receive()).topic, "dev-seven/living room");
  await assert.rejects(logIn("newer", "y"));

  assert.ok(tried.includes("dropping of denied messages: created"));
  assert.deepEqual(
    await run(),
    tried.map((line) => line.replace(/: created$/, ": exists")),
  );
  await writeFile(acl, "pattern write dev-%u/#");
  assert.ok((await run()).includes("user:Six allow read dev-seven/living room: conflict"));
});

test("an interrupted import allows nothing, and its repetition gives a name with + no pattern", async () => {
  const quire = await cluster().brokers.connect({ allowPlaintext: true });
  await quire.security.changeRules({
    add: [{ principal: "user:*", operation: "read", resource: "mqtt", name: "all" }],
  });
  const files = {
    passwords: readPasswordFile(`ada:${SEVEN}\nada+x:${SEVEN}`, "passwd"),
    acl: readAclFile("pattern open/#\nuser ada\ntopic deny open/no\nuser ada+x\ntopic own", "acl"),
    ...{ anonymousUser: undefined, dryRun: false },
  };
  async function allowed(username: string): Promise<string[]> {
    const client = await cluster().raw(1, { username, password: Buffer.from("abc") });
    const names = ["open/yes", "open/no", "own"];
    const accepted: string[] = [];
    for (const name of names) if ((await client.publish(name, "")) !== 0x87) accepted.push(name);
    return accepted;
  }
  const interrupt = (done: number): void => assert.equal(done, 0, "interrupted");
  await assert.rejects(importMosquitto(quire, { ...files, onProgress: interrupt }), /interrupted/);
  assert.deepEqual([await allowed("ada"), await allowed("ada+x")], [[], []]);

  const entries = await importMosquitto(quire, { ...files, onProgress() {} });
  assert.deepEqual([await allowed("ada"), await allowed("ada+x")], [["open/yes"], ["own"]]);
  assert.ok(entries.some(({ name, reason }) => name === "user:* allow read all" && reason !== ""));
});

test("hashes with many rounds are sent in smaller requests", async (t) => {
  const quire = await cluster().brokers.connect({ allowPlaintext: true });
  const requests = t.mock.method(Object.getPrototypeOf(quire.mqtt()) as MqttAdmin, "importUsers");
  // The brokers compute no hash that is incomplete.
  const passwords = readPasswordFile(
    Array.from({ length: 12 }, (_, at) => `slow-${at}:$7$200000$`).join("\n"),
    "passwd",
  );
  await importMosquitto(quire, { passwords, acl: undefined, anonymousUser: undefined, dryRun: true, onProgress() {} });
  assert.deepEqual(
    requests.mock.calls.map(({ arguments: [request] }) => request?.users?.length),
    [0, 10, 2],
  );
});
