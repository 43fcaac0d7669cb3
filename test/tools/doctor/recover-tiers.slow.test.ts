import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { KIB, MIB } from "../../../src/base/limits.ts";
import { lossText } from "../../../src/cli/doctor/loss-text.ts";
import type { Quire } from "../../../src/client/index.ts";
import { decodeManifest } from "../../../src/core/broker/tiers/objects/manifest.ts";
import { recover } from "../../../src/tools/doctor/recovery/recover.ts";
import { until } from "../../support/until.ts";
import { configOf, copyOfFolder, LOGS, parent, segmentOf, withBroker } from "./stopped-broker.ts";

const flagsOf = (store: string) => ({
  "tiering-store": store,
  "tiering-upload-after-ms": "100ms",
  "tiering-collect-after-ms": "100ms",
  "retention-check-ms": "100ms",
});

const isPublished = (store: string, endOffset: number): boolean => {
  try {
    const names = fs
      .readdirSync(store, { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".manifest"));
    return names.some(
      (name) => decodeManifest(fs.readFileSync(join(store, name)))?.parts.at(-1)?.endOffset === endOffset,
    );
  } catch {
    // The broker has just replaced the manifest.
    return false;
  }
};

test("a recovery counts uploaded records as kept, and a partition without a log continues from the store", async () => {
  const [folder, store] = [copyOfFolder(), join(parent, "store")];
  const flags = flagsOf(store);
  const recoverIt = (confirm?: string) =>
    recover({ config: configOf(folder), lost: [], surveyFiles: [], isDeep: false, confirm });
  await withBroker(
    folder,
    async (quire) => {
      await quire.topic("orders").update({ settings: { segmentBytes: MIB, localRetentionBytes: MIB } });
      for (let sent = 0; sent < 5; sent++) await quire.topic("orders").send("x".repeat(700 * KIB));
      await until(() => isPublished(store, 8) && !fs.existsSync(segmentOf(folder, LOGS.orders)));
    },
    flags,
  );
  const { keptFrom, keptTo } = (await recoverIt()).report?.partitions[0] ?? {};
  assert.deepEqual([keptFrom, keptTo], [0, 8]);

  fs.rmSync(join(folder, "logs", LOGS.orders), { recursive: true });
  const { report } = await recoverIt();
  assert.deepEqual(report?.fromStore, ["orders/0"]);
  await recoverIt(report?.code);
  await withBroker(
    folder,
    async (quire) => {
      await quire.topic("orders").send("new");
      const values: unknown[] = [];
      for await (const { value } of quire.topic("orders").read({ to: "latest" })) values.push(value);
      assert.deepEqual([values[0], values[8]], ["first", "new"]);
    },
    flags,
  );
});

test("a recovery does not promise the objects that the lost end of a log has deleted, and readers begin after them", async () => {
  const [folder, store] = [copyOfFolder(), join(parent, "store-ahead")];
  const write = async (quire: Quire) => {
    const orders = quire.topic("orders");
    await orders.update({ settings: { segmentBytes: MIB, localRetentionBytes: MIB } });
    await until(() => isPublished(store, 3));
    for (let sent = 0; sent < 5; sent++) await orders.send("x".repeat(700 * KIB));
    await until(() => isPublished(store, 8) && !fs.existsSync(segmentOf(folder, LOGS.orders)));
  };
  await withBroker(folder, write, flagsOf(store));
  const behind = copyOfFolder(folder);
  const [oldest = ""] = fs
    .readdirSync(store, { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".log"))
    .sort();
  const trim = async (quire: Quire) => {
    await quire.topic("orders").trim(0, 3);
    await until(() => !fs.existsSync(join(store, oldest)));
  };
  await withBroker(folder, trim, flagsOf(store));
  const log = join(behind, "logs", LOGS.orders);
  const head = join(
    log,
    fs
      .readdirSync(log)
      .filter((name) => name.endsWith(".log"))
      .sort()
      .at(-1) ?? "",
  );
  fs.truncateSync(head, fs.statSync(head).size - 10);

  const recoverIt = (confirm?: string) =>
    recover({ config: configOf(behind), lost: [], surveyFiles: [], isDeep: false, confirm });
  const report = (await recoverIt()).report ?? assert.fail();
  const { keptFrom, keptTo } = report.partitions[0] ?? assert.fail();
  assert.ok(keptFrom > 3);
  assert.match(lossText(report).replace(/\s+/g, " "), /kept too, unless .*: offsets 0 to \d of orders\/0/);
  await recoverIt(report.code);
  const read = async (quire: Quire) => {
    await quire.topic("orders").send("new");
    await until(() => isPublished(store, keptTo + 1));
    const offsets: number[] = [];
    for await (const { offset } of quire.topic("orders").read({ to: "latest" })) offsets.push(offset);
    assert.deepEqual([offsets[0], offsets.length], [3, keptTo - 2]);
  };
  await withBroker(behind, read, flagsOf(store));
});
