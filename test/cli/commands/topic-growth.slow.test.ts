import assert from "node:assert/strict";
import { after, test } from "node:test";
import { connect } from "../../../src/client/index.ts";
import { ReusedQuire, type ReusedQuireOptions } from "../../support/reused-quire.ts";
import { startTransactionBroker } from "../../support/transaction-broker.ts";
import { until } from "../../support/until.ts";

const commands = new ReusedQuire();
after(() => commands.close());

test("--keep-order names the producers whose order it cannot keep, asks, and shows the parents and who waits", async (t) => {
  const { quire, address, orders } = await startTransactionBroker(t);
  const run = (line: string, options: ReusedQuireOptions = {}) =>
    commands.run([...line.split(" "), "--brokers", address], options);
  const chooser = await connect({ brokers: [address], clientId: "chooser" });
  t.after(() => chooser.close());
  await orders.send("by its key", { key: "a" });
  await orders.send("without a key", { partition: 0 });
  await quire.groups().reset("billing", { topics: ["orders"], to: "earliest" });
  const grow = "topic update orders --partitions 2 --keep-order";
  await until(async () => (await run(`${grow} --dry-run`)).stdout.includes("billing: 2 records"), "the lag is known");
  assert.match((await run(`${grow} --dry-run`)).stdout, /^No client that cannot keep the order/);

  await chooser.topic("orders").send("chosen", { key: "a", partition: 0 });
  const refused = await run(grow, { isTerminal: true, input: "no\n" });
  assert.match(refused.stderr, /not kept for these clients:\n {2}Producers .*: chooser at 127.0.0.1\n.*\nType orders/);
  assert.deepEqual([refused.code, (await orders.describe()).partitions], [130, 1]);

  const { code, stdout } = await run(grow);
  assert.equal(code, 0);
  assert.match(stdout, /\n1 +0 at offset 3\n\n.*older records of its parent:\n {2}Consumer group billing/);
  assert.match((await run("topic describe orders")).stdout, /PARENT\n.*\n1 .* 0 at offset 3\n/);
  const uneven = await run("topic update orders --partitions 5 --keep-order");
  assert.deepEqual([uneven.code, /multiple of the present 2 partitions, such as 6/.test(uneven.stderr)], [2, true]);
  assert.match((await run("topic update orders --partitions 1 --keep-order")).stderr, /Partitions cannot be removed/);
  assert.match((await run("topic update orders --keep-order")).stderr, /--keep-order needs --partitions/);
});
