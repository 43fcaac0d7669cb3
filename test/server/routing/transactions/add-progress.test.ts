import assert from "node:assert/strict";
import { test } from "node:test";
import { Stubs } from "../../../support/stubs.ts";
import { startTransactionBroker } from "../../../support/transaction-broker.ts";

test("a transaction commits offsets in several topics that are new to a group without members", async (t) => {
  const { address, quire } = await startTransactionBroker(t);
  const stubs = new Stubs(address);
  t.after(() => stubs.close());
  for (const name of ["a", "b", "c"]) {
    await quire.topic(name).create({ partitions: 1 });
    await quire.topic(name).sendAll([1, 2]);
  }
  const commit = (topics: readonly string[], offset: number) =>
    stubs.ask("TransactionService.Transact", {
      progress: { offsets: topics.map((topic) => ({ group: "plain", topic, offset })) },
    });
  const committed = async () =>
    (await quire.groups().describe("plain")).partitions.map((partition) => partition.committed);

  await commit(["a", "b"], 1);
  assert.deepEqual(await committed(), [1, 1]);
  await commit(["a", "b", "c"], 2);
  assert.deepEqual(await committed(), [2, 2, 2]);
});
