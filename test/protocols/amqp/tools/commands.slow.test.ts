import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { ReusedQuire } from "../../../support/reused-quire.ts";
import { until } from "../../../support/until.ts";
import { sharedCluster } from "../support/amqp-cluster.ts";
import { SHOP } from "../support/amqp-definitions.ts";

const cluster = sharedCluster({ brokers: 1 });
const reused = new ReusedQuire();
after(() => reused.close());

const quire = (line: string, ...more: string[]) =>
  reused.run([...line.split(" "), ...more, "--brokers", cluster().brokers.addresses.join()]);

async function succeed(line: string): Promise<string> {
  const { code, stdout, stderr } = await quire(line);
  assert.equal(code, 0, stderr);
  return stdout;
}

test("an import says what it would do, and exits with 1 for a conflict", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "definitions.json");
  writeFileSync(
    file,
    JSON.stringify({ ...SHOP, parameters: [{ vhost: "shop", component: "shovel", name: "a\u001b[2J" }] }),
  );
  const planned = await quire("amqp import", file, "--dry-run");
  assert.match(
    planned.stdout,
    /^queue +3 +- .*Not carried over:\n {2}shovel a\uFFFD\[2J in shop\n.*10 objects would be created/ms,
  );
  for (const line of ["amqp vhost create shop", "amqp queue create orders --vhost shop"]) await succeed(line);
  const { code, stdout } = await quire("amqp import", file);
  assert.equal(code, 1);
  assert.match(stdout, /In conflict.*\n {2}queue orders in shop\n +inequivalent arg 'x-message-ttl'/);
  assert.equal(JSON.parse(await succeed("amqp export --vhost shop")).bindings.length, 3);
});

test("objects from the command line route messages, and are listed with their numbers", async () => {
  await succeed("amqp exchange create events --type headers");
  await succeed("amqp queue create jobs --type quorum --argument x-dead-letter-exchange=1");
  await succeed("amqp binding create events jobs --argument region=7");
  await succeed("amqp policy set cap --pattern ^jobs --set max-length=3");
  const channel = await cluster().channel();
  for (const region of [7, 7, 7, 7, 8]) channel.publish("events", "", Buffer.from("x"), { headers: { region } });
  await channel.waitForConfirms();
  await channel.get("jobs");
  await channel.assertQueue("brief", { exclusive: true });
  const listed =
    /^\/ +brief +exclusive +0 +0 .*\n\/ +jobs +quorum +2 +1 +0 +0 .* jobs +cap +x-dead-letter-exchange="1"$/m;
  await until(async () => listed.test(await succeed("amqp queue list --vhost /")), "the list has the numbers");
  assert.match(await succeed("topic list --prefix jobs"), /AMQP QUEUE\n.* jobs in \/\n/);
  assert.match(await succeed("queue describe amqp --topic jobs"), /^AMQP queue +jobs in \/$/m);
  assert.deepEqual(JSON.parse(await succeed("amqp queue purge jobs --json")), {
    vhost: "/",
    name: "jobs",
    messages: 2,
  });
  const refused = [
    "amqp binding delete events jobs",
    "amqp queue delete jbos",
    "amqp policy set cap --pattern x --set max-lenght=1",
  ];
  for (const [at, line] of refused.entries()) assert.equal((await quire(line)).code, [4, 4, 2][at], line);
  for (const line of [
    "binding delete events jobs --argument region=7",
    "policy delete cap",
    "exchange delete events --if-unused",
    "queue delete jobs",
  ]) {
    await succeed(`amqp ${line}`);
  }
  assert.match(await succeed("amqp vhost list"), /^\/ +1 +0 +0 +0$/m);
});

test("dead letters that wait for a full target are named by the description and the deletion", async () => {
  const channel = await cluster().channel();
  await channel.assertQueue("full", { arguments: { "x-max-length": 1, "x-overflow": "reject-publish" } });
  await channel.assertQueue("held", { deadLetterExchange: "", deadLetterRoutingKey: "full" });
  for (const queue of ["full", "held"]) channel.sendToQueue(queue, Buffer.from("x"));
  await channel.waitForConfirms();
  const message = await channel.get("held");
  assert.ok(message);
  channel.reject(message, false);
  await until(
    async () => /^Refused: .* holds back 1 dead letter\./m.test(await succeed("queue describe amqp --topic held")),
    "the description names it",
  );
  assert.match((await quire("amqp queue delete held --yes")).stderr, /1 dead letter still waited/);
  assert.equal((await quire("amqp queue delete full --yes")).stderr, "");
});

test("the limits of a virtual host and of a user are set one by one, and none removes one", async () => {
  await (await cluster().brokers.connect()).security.createUser("capped");
  for (const limits of ["--max-connections 5 --max-queues 0", "--max-connections none"])
    await succeed(`amqp vhost create capped ${limits}`);
  for (const limits of ["--max-connections 5 --max-channels 7", "--max-connections none"])
    await succeed(`amqp user-limit set capped ${limits}`);
  const [{ maxConnections, maxQueues }] = JSON.parse(await succeed("amqp vhost list --vhost capped --json"));
  assert.deepEqual([maxConnections, maxQueues], [undefined, 0]);
  assert.match(await succeed("amqp user-limit list"), /^capped +- +7$/m);
});

test("a number that cannot be stored exactly gets a warning", async () => {
  const { code, stderr } = await quire("amqp exchange create rounded --type direct --argument id=9007199254740993");
  assert.equal(code, 0);
  assert.match(stderr, /--argument id has a number beyond 9007199254740991, which is rounded/);
});
