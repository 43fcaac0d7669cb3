/**
 * Clients and commands with `direct: false`, in a cluster whose advertised addresses lead nowhere. Callers without
 * credentials administer it.
 */
import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import { connect, type Quire } from "quiremq";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { fromStatus } from "../../src/wire/status.ts";
import { batchOf } from "../support/batches.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { ReusedQuire } from "../support/reused-quire.ts";
import { type Message, Stubs } from "../support/stubs.ts";
import { until } from "./test-cluster.ts";

let cluster: InProcessCluster;
let advertised: string[];
let entrance: string;
let admin: Quire;
before(async () => {
  advertised = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const flags = ["--auth-mode", "optional", "--auth-allow-plaintext", "true"];
  cluster = await InProcessCluster.start({
    flags,
    http: true,
    flagsOf: (nodeId) => ["--advertise", advertised[nodeId - 1] as string],
  });
  await cluster.untilComplete();
  entrance = cluster.addresses[0] as string;
  admin = await connect({ brokers: [entrance], direct: false });
});
after(async () => {
  await admin.close();
  await cluster[Symbol.asyncDispose]();
});

async function userWith(name: string, rules: { operation: "read" | "write"; resource: "topic"; name: string }[]) {
  const stubs = new Stubs(entrance);
  const add = rules.map((rule) => ({ ...rule, principal: `user:${name}` }));
  await stubs.ask("SecurityService.SetUser", { name });
  await stubs.ask("SecurityService.ChangeRules", { add });
  const { secret } = await stubs.ask("SecurityService.CreateToken", { user: name });
  return {
    stubs,
    token: secret as string,
    withdraw: () => stubs.ask("SecurityService.ChangeRules", { remove: add }),
    [Symbol.dispose]: () => stubs.close(),
  };
}

test("a consumer on its own thread, and the commands for records and backups, reach all partitions", async () => {
  const topic = admin.topic<string>("orders");
  await topic.create({ partitions: 3 });
  for (const partition of [0, 1, 2]) await topic.send(`${partition}`.repeat(300_000), { partition });
  const handled = new Set<number>();
  await using _consumer = await topic.consume("billing", ({ partition }) => handled.add(partition), {
    from: "earliest",
  });
  await until("all records are handled", () => handled.size === 3);

  await using commands = new ReusedQuire();
  const folder = path.join(cluster.folder, "backups");
  const run = async (args: string[], environment = {}): Promise<void> => {
    const { code, stderr } = await commands.run([...args, "--brokers", entrance], { environment });
    assert.equal(code, 0, stderr);
  };
  await run(["backup", "create", folder, "--no-direct"]);
  await run(["restore", folder, "--topic", "orders", "--rename", "orders=restored", "--no-groups"], {
    QUIRE_DIRECT: "false",
  });
  const values: string[] = [];
  for await (const { value } of admin.topic<string>("restored").read({ to: "latest" })) values.push(value);
  assert.deepEqual(
    values.sort(),
    ["0", "1", "2"].map((digit) => digit.repeat(300_000)),
  );
});

test("the broker in charge checks every message of a stream that another one passes on", async () => {
  await admin.topic("checked").create({ partitions: 3 });
  using owner = await userWith("owner", [{ operation: "write", resource: "topic", name: "checked" }]);
  using other = await userWith("other", [{ operation: "write", resource: "topic", name: "checked" }]);
  const { producerId } = await owner.stubs.ask(
    "ProduceService.InitProducer",
    {},
    { metadata: { authorization: `Bearer ${owner.token}` } },
  );
  const stream = other.stubs.open("ProduceService.Produce", undefined, {
    authorization: `Bearer ${other.token}`,
    "quire-broker": advertised[1] as string,
  });
  const produce = async (topic: string, change = {}): Promise<string[]> => {
    const { body: records, ...header } = batchOf(["a"], change);
    stream.send({ batches: [0, 1, 2].map((partition) => ({ topic, partition, batch: { ...header, records } })) });
    const results: Message[] = [];
    while (results.length < 3) results.push(...(await stream.next()).results);
    return results.map(({ error, leader }) =>
      error === null ? `written by ${leader.nodeId}` : fromStatus(error).reason,
    );
  };
  const denied = Array(3).fill("PERMISSION_DENIED");
  await admin.topic("checked").transferLeader(0, 2);
  await until("broker 2 writes", async () => (await produce("checked")).includes("written by 2"));
  assert.deepEqual(await produce("secret"), denied);
  assert.deepEqual(await produce("checked", { producerId, producerEpoch: 5 }), denied);
  await other.withdraw();
  await until("the refusal", async () => (await produce("checked")).join() === denied.join());
  await other.stubs.ask("SecurityService.DeleteUser", { name: "other" });
  await stream.endsWith("CREDENTIALS_REFUSED");
});

test("the broker in charge counts the refused batches of a stream that another one passes on", async () => {
  const stubs = new Stubs(entrance);
  const stream = stubs.open("ProduceService.Produce", undefined, { "quire-broker": advertised[2] as string });
  stream.send({ batches: [{ topic: "not a name", batch: { recordCount: 1 } }] });
  await stream.next();
  stream.call.cancel();
  stubs.close();
  const metrics = await (await fetch(`http://${cluster.httpAddresses[2]}/metrics`)).text();
  assert.match(metrics, /^quire_requests_refused_total\{.*reason="INVALID_NAME".*\} 1$/m);
});
