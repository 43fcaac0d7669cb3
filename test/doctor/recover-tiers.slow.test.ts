import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { KIB, MIB } from "../../src/base/limits.js";
import { decodeManifest } from "../../src/broker/tiers/objects/manifest.js";
import { recover } from "../../src/doctor/recovery/recover.js";
import { until } from "../support/until.js";
import { configOf, copyOfFolder, LOGS, parent, segmentOf, withBroker } from "./stopped-broker.js";

test("a recovery counts uploaded records as kept, and a partition without a log continues from the store", async () => {
  const [folder, store] = [copyOfFolder(), join(parent, "store")];
  const flags = { "tiering-store": store, "tiering-upload-after-ms": "100ms", "tiering-collect-after-ms": "100ms", "retention-check-ms": "100ms" };
  const recoverIt = (confirm?: string) => recover({ config: configOf(folder), lost: [], surveyFiles: [], isDeep: false, confirm });
  const isPublished = (): boolean => {
    try {
      const names = fs.readdirSync(store, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".manifest"));
      return names.some((name) => decodeManifest(fs.readFileSync(join(store, name)))?.parts.at(-1)?.endOffset === 8);
    } catch {
      // The broker has just replaced the manifest.
      return false;
    }
  };
  await withBroker(
    folder,
    async (quire) => {
      await quire.topic("orders").update({ settings: { segmentBytes: MIB, localRetentionBytes: MIB } });
      for (let sent = 0; sent < 5; sent++) await quire.topic("orders").send("x".repeat(700 * KIB));
      await until(() => isPublished() && !fs.existsSync(segmentOf(folder, LOGS.orders)));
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
