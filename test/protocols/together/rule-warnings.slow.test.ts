/** The command line says when a rule does less than it seems to. */
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { ReusedQuire } from "../../support/reused-quire.ts";
import { sharedCluster } from "../mqtt/support/mqtt-cluster.ts";

const cluster = sharedCluster({ brokers: 1, flags: ["--mqtt-exchange", "amq.topic"] });
const reused = new ReusedQuire();
after(() => reused[Symbol.asyncDispose]());

async function run(line: string, expectedCode = 0) {
  const result = await reused.run([...line.split(" "), "--brokers", cluster().brokers.addresses.join()]);
  assert.equal(result.code, expectedCode, result.stderr);
  return result;
}
const said = async (line: string, code = 0): Promise<string> => (await run(line, code)).stderr;

test("a rule for a topic that gets around a denial of MQTT topics is named, whichever comes first", async () => {
  const quire = await cluster().brokers.connect();
  await quire.security.createUser("ada", { roles: ["staff"] });
  await quire.topic("secrets").create();
  await quire.mqtt().map("vault/#", "secrets");
  assert.equal(await said("rule deny role:staff read --mqtt factory/%u/recipe"), "");
  assert.equal(await said("rule allow role:other read --topic mqtt"), "");
  assert.equal(await said("rule allow ada write --topic mqtt"), "");
  assert.match(
    await said("rule allow ada read --topic mq*"),
    /user:ada may read the topic mqtt, .* factory\/%u\/recipe/,
  );
  assert.equal(await said("rule allow ada read --topic other"), "");
  assert.equal(await said("rule deny ada all --mqtt vault/a"), "");
  assert.match(await said("rule deny * write --mqtt cmd/#"), /user:ada may write the topic mqtt/);
});

test("the same holds for a queue, until its topic is denied too", async () => {
  const quire = await cluster().brokers.connect();
  await quire.amqp().declare("queue", { name: "telemetry" });
  assert.equal(await said("rule allow role:mes read --topic telemetry"), "");
  assert.match(await said("rule deny role:mes read --queue /:tele*"), /role:mes may read the topic telemetry/);
  assert.equal(await said("rule deny role:mes read --queue /:telemetry --topic telemetry"), "");
});

test("a virtual host with a colon gets its spelling, and errors name the option", async () => {
  await (await cluster().brokers.connect()).amqp().declare("vhost", { name: "Plant:B" });
  assert.match(await said("rule deny role:a read --queue Plant:B:b1"), /use: --queue 'Plant%3AB:b1'/);
  assert.equal(await said("rule deny role:a read --queue Plant%3AB:b1 --exchange /:a:b"), "");
  assert.match(await said("rule deny role:a read --vhost Plant:B", 2), /--vhost is "Plant:B".*%3A/);
  assert.match(await said("rule remove role:a read --topic t --exchange amq.topic", 2), /--exchange is "amq.topic"/);
  assert.doesNotMatch(await said("rule deny role:a read --queue orders", 2), /add\[/);
});

test("an import from Mosquitto names the missing rule for mqtt.exchange", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "quire-rules-"));
  t.after(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, "acl"), "user press\ntopic a");
  await (await cluster().brokers.connect()).security.createUser("press", { roles: ["mosquitto"] });
  const report = async () => (await run(`mqtt import --acl ${join(folder, "acl")} --dry-run`)).stdout;
  const command = "rule allow role:mosquitto write --exchange /:amq.topic";
  assert.ok((await report()).includes(`quire ${command}`));
  await run(command);
  assert.doesNotMatch(await report(), /mqtt\.exchange/);
});
