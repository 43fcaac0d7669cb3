import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { connect } from "../../../src/client/index.ts";
import { encodeCheckedJson } from "../../../src/core/storage/checked-json.ts";
import { readLostRecords } from "../../../src/tools/doctor/lost-records.ts";
import { until } from "../../support/until.ts";
import { folderDigest } from "./folder-digest.ts";
import { configOf, copyOfFolder, LOGS, parent, withBroker } from "./stopped-broker.ts";

test("the lost records are read from their first offset, compressed or not, and their folder does not change", async () => {
  const source = copyOfFolder();
  await withBroker(source, async (quire) => {
    const value = "fourth".repeat(500);
    const compressing = await connect({ brokers: [configOf(source).listen], compression: "gzip" });
    await compressing.topic("orders").send(value, { key: "k", headers: { trace: "7" } });
    await compressing.close();
    await quire.transaction(async (transaction) => void (await transaction.send(quire.topic("orders"), "fifth")));
  });
  const folder = join(parent, "loss");
  fs.cpSync(join(source, "logs", LOGS.orders), join(folder, LOGS.orders), { recursive: true });
  const about = { replicaSetId: 1, replicaId: 2, topic: "orders", partition: 0, noticedMs: 0, fromOffset: 2 };
  fs.writeFileSync(join(folder, "about"), encodeCheckedJson(about));
  const before = folderDigest(folder);
  const found: unknown[] = [];
  for await (const { offset, keyBytes, valueBytes, headers, isTransactional } of readLostRecords(folder))
    found.push([offset, keyBytes?.toString(), valueBytes?.toString().slice(0, 6), headers.length > 0, isTransactional]);
  assert.deepEqual(found, [
    [2, undefined, "third", false, false],
    [3, "k", "fourth", true, false],
    [4, undefined, "fifth", false, true],
  ]);
  assert.deepEqual(folderDigest(folder), before);
});

test("another folder is refused with the remedy", async () => {
  await assert.rejects(
    readLostRecords(parent)[Symbol.asyncIterator]().next(),
    /name one of the folders in lost-records/,
  );
});

test("the only broker of a cluster continues after both of its databases went back, and reports the possible loss", async () => {
  const folder = copyOfFolder();
  await withBroker(folder, (quire) => quire.topic("orders").send("fourth"));
  for (const database of ["db", "db-copy"]) {
    const last = fs.readdirSync(join(folder, database)).findLast((name) => name.endsWith(".log")) ?? "";
    const path = join(folder, database, last);
    fs.truncateSync(path, fs.statSync(path).size - 1);
  }
  await withBroker(folder, async (quire) => {
    assert.equal((await quire.topic("orders").send("fifth")).offset, 4);
    const summaries = async (): Promise<string> =>
      (await quire.statistics().cluster()).problems.map(({ summary }) => summary).join("\n");
    await until(async () => /may have lost the latest records of orders\/0/.test(await summaries()));
  });
});
