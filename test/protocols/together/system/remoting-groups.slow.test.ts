/** What operators and other clients see of Remoting groups, on a real broker. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import kafkajs from "kafkajs";
import { freePorts } from "../../../../src/tools/local-cluster/free-ports.ts";
import { serveApi } from "../../../console/api/harness.ts";
import { ReusedQuire } from "../../../support/reused-quire.ts";
import { startTransactionBroker } from "../../../support/transaction-broker.ts";
import { until, WAIT_MS_MAX } from "../../../support/until.ts";
import { type ConsumerOptions, GroupConsumer } from "../../rocketmq/support/group-consumer.ts";
import { RemotingClient, type RemotingOptions } from "../../rocketmq/support/remoting-client.ts";

const CLIENT_ID = "10.0.0.1@4711#99";
const commands = new ReusedQuire();
after(() => commands.close());

async function start(t: TestContext) {
  const [port = 0, kafkaPort] = await freePorts(2);
  const kafka = `127.0.0.1:${kafkaPort}`;
  const flags = { "rocketmq-remoting-listen": `127.0.0.1:${port}`, "kafka-listen": kafka };
  const broker = await startTransactionBroker(t, flags);
  const open = (_nodeId: number, options: RemotingOptions): RemotingClient => {
    const client = new RemotingClient(connect(port, "127.0.0.1"), options);
    t.after(() => client.close());
    return client;
  };
  return {
    ...broker,
    kafka,
    consumer: (options?: ConsumerOptions) => new GroupConsumer(open, CLIENT_ID, { topic: "orders", ...options }),
    async run(line: string): Promise<string> {
      const { code, stdout, stderr } = await commands.run([...line.split(" "), "--brokers", broker.address]);
      assert.equal(code, 0, `${line}: ${stderr}`);
      return stdout;
    },
  };
}

/** The group has locked the only queue, and has 3 of 5 messages left. */
async function startWithGroup(t: TestContext, group: string) {
  const broker = await start(t);
  await Promise.all(["1", "2", "3", "4", "5"].map((value) => broker.orders.send(value)));
  const member = await broker.consumer({ group }).join();
  assert.deepEqual([await member.lock(0), await member.commit(0, 2)], [[0], 0]);
  return { ...broker, member };
}

test("the commands, the console, the metrics and Kafka's tools show a group, and a backup restores it", async (t) => {
  const { run, quire, metrics, consumer, kafka, member } = await startWithGroup(t, "GID_Billing");
  await consumer({ group: "everyone", data: { messageModel: "BROADCASTING" } }).join();
  assert.match(await run("group list"), /\nGID_Billing +rocketmq +stable +1 +- +1 +orders\n/);
  const described = await run("group describe GID_Billing");
  for (const part of [/kind +rocketmq/, /lag +3 records/, new RegExp(`${CLIENT_ID} +- +1 +- +orders`)])
    assert.match(described, part);
  assert.match(await run("group describe everyone"), /lag +none/);

  const api = await serveApi(t, quire);
  assert.match(JSON.stringify((await api.get("/groups/GID_Billing")).json), /"protocol":"rocketmq"/);
  await until(async () =>
    /"protocol":"rocketmq".*"lagRecords":3/.test(JSON.stringify((await api.get("/groups")).json)),
  );
  await until(() =>
    metrics
      .read("quire_group_lag_records")
      .some(({ value, labels }) => value === 3 && JSON.stringify(labels).includes("GID_Billing")),
  );

  const options = { brokers: [kafka], logLevel: kafkajs.logLevel.NOTHING, connectionTimeout: WAIT_MS_MAX };
  const admin = new kafkajs.Kafka(options).admin();
  try {
    await until(async () => (await admin.listGroups()).groups.some(({ groupId }) => groupId === "GID_Billing"));
    const [group] = (await admin.describeGroups(["GID_Billing"])).groups;
    assert.deepEqual([group?.protocol, group?.members[0]?.clientId], ["rocketmq", CLIENT_ID]);
    assert.equal((await admin.fetchOffsets({ groupId: "GID_Billing" }))[0]?.partitions[0]?.offset, "2");
  } finally {
    await admin.disconnect();
  }

  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  await run(`backup create ${folder}`);
  const restored = await start(t);
  await restored.orders.delete();
  await restored.run(`restore ${folder}`);
  const heir = await restored.consumer({ group: "GID_Billing" }).join();
  assert.deepEqual([await heir.lock(0), await heir.offset(0)], [[0], 2]);

  await member.unlock(0);
  await member.leave();
  await run("group reset GID_Billing --topic orders --to earliest");
  assert.equal(await (await member.join()).offset(0), 0);
});
