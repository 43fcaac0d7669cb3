/** What operators see of RocketMQ clients: the commands, the console's API and the metrics of a real broker. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { systemClock } from "../../../../src/base/system-ports.ts";
import { FilterType } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import type { HalfMessagesAnswer } from "../../../../src/protocols/rocketmq/web/rocketmq-answers.ts";
import { freePorts } from "../../../../src/tools/local-cluster/free-ports.ts";
import { dial } from "../../../../src/wire/channel/grpc-channel.ts";
import { clientChannelOptions } from "../../../../src/wire/channel-options.ts";
import { serveApi } from "../../../console/api/harness.ts";
import { ReusedQuire } from "../../../support/reused-quire.ts";
import { startTransactionBroker } from "../../../support/transaction-broker.ts";
import { until } from "../../../system/test-cluster.ts";
import { halfProducer, sortedValues } from "../support/half-producer.ts";
import { RawClient } from "../support/raw-client.ts";

const commands = new ReusedQuire();
after(() => commands.close());

async function start(t: TestContext) {
  const listen = `127.0.0.1:${(await freePorts(1))[0]}`;
  const raw = new RawClient(dial(listen, clientChannelOptions), systemClock);
  t.after(() => raw.close());
  const broker = await startTransactionBroker(t, {
    "rocketmq-listen": listen,
    "rocketmq-transaction-check-after-ms": 0,
    "rocketmq-transaction-check-interval-ms": 100,
    "rocketmq-transaction-checks-max": 1,
  });
  const run = async (line: string, expected = 0): Promise<string> => {
    const { code, stdout, stderr } = await commands.run([...line.split(" "), "--brokers", broker.address]);
    assert.equal(code, expected, `${line}: ${stderr}`);
    return stdout + stderr;
  };
  return { ...broker, raw, run, api: await serveApi(t, broker.quire) };
}

test("dead half messages are counted, listed and decided", async (t) => {
  const { quire, metrics, raw, run, api } = await start(t);
  const producer = halfProducer(raw, "orders");
  const [one, two, three, four] = await Promise.all([1, 2, 3, 4].map((value) => producer.send(value)));
  await until("the messages are dead", async () => (await quire.halfMessages().count()).topics[0]?.dead === 4);
  assert.deepEqual(metrics.read("quire_half_messages").at(-1), {
    value: 4,
    labels: { topic: "orders", state: "dead" },
  });
  assert.match(await run("half-message list"), /\norders +0 +– +4 /);
  assert.match(await run("half-message list orders --state dead"), new RegExp(`\n${one} +dead .* 1 of 1 +ID1 +1\n`));
  assert.match(await run("half-message list orders --state undecided"), /has no undecided half messages/);
  assert.match(JSON.stringify((await api.get("/half-messages")).json), /"dead":4/);

  await run(`half-message commit orders ${one} ${two}`);
  assert.deepEqual(JSON.parse(await run(`half-message discard orders ${three} --json`)), {
    transactionId: three,
    outcome: "discarded",
  });
  assert.match(await run(`half-message commit orders ${three}`, 1), /discarded already/);
  await run(`half-message commit orders 0-${"0".repeat(32)}`, 4);
  assert.match(await run("half-message commit orders 01A7", 2), /not a message id/);
  const { items } = (await api.get("/topics/orders/half-messages?state=dead")).json as HalfMessagesAnswer;
  assert.deepEqual([items.length, items[0]?.transactionId, items[0]?.preview], [1, four, "4"]);
  assert.equal((await api.post(`/topics/orders/half-messages/${four}/commit`, {})).status, 200);

  assert.deepEqual(await sortedValues(quire.topic<number>("orders")), [1, 2, 4]);
  const counted = ["stored", "checked", "dead", "committed", "discarded"].map((event) =>
    metrics.count("quire_half_message_events_total", { event }),
  );
  assert.deepEqual([counted, metrics.read("quire_half_messages")], [[4, 4, 4, 3, 1], []]);
});

test("a group with capitals and a filter is an ordinary queue group, and continues from a backup", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const [topic, group] = [{ name: "orders" }, { name: "GID_Billing" }];
  const receive = async (client: RawClient, batchSize: number) => {
    const filterExpression = { type: FilterType.TAG, expression: "Paid" };
    const times = { invisibleDuration: { seconds: 3_600 }, longPollingTimeout: { seconds: 20 } };
    return (await client.receive({ group, messageQueue: { topic }, filterExpression, batchSize, ...times })).messages;
  };
  const { metrics, raw, run, api } = await start(t);
  for (const [body, tag] of Object.entries({ done: "Paid", skipped: "Open", running: "Paid", waiting: "Paid" })) {
    await raw.ok("SendMessage", {
      messages: [{ topic, body: Buffer.from(body), systemProperties: { messageId: body, tag } }],
    });
  }
  const [done] = await receive(raw, 1);
  await raw.ok("AckMessage", {
    group,
    topic,
    entries: [{ messageId: "done", receiptHandle: done?.systemProperties?.receiptHandle }],
  });
  await receive(raw, 1);

  assert.match(await run("queue list"), /GID_Billing/);
  const [, settings = ""] = (await run("queue describe GID_Billing")).split("SETTING");
  assert.match(settings, /\nfilter .*'Paid'/);
  assert.match(await run("queue jobs GID_Billing --state running"), /running/);
  const labels = { topic: "orders", group: "GID_Billing", state: "running" };
  await until("the job is measured", () =>
    metrics.read("quire_queue_jobs").some((series) => isDeepStrictEqual(series, { value: 1, labels })),
  );
  assert.match(JSON.stringify((await api.get("/queues/orders/GID_Billing")).json), /'Paid'/);
  await until("the console finds the group", async () =>
    JSON.stringify((await api.get("/queues?contains=billing")).json).includes("GID_Billing"),
  );

  await run(`backup create ${folder}`);
  const restored = await start(t);
  await restored.orders.delete();
  await restored.run(`restore ${folder}`);
  assert.equal((await restored.run("queue describe GID_Billing")).split("SETTING")[1], settings);
  assert.deepEqual(
    (await receive(restored.raw, 10)).map(({ body }) => body.toString()),
    ["running", "waiting"],
  );
});
