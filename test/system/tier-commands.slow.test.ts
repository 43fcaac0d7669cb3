/** What operators see of tiered storage, with real brokers and a folder as the store. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { newRemovals } from "../../src/tools/cluster-file/risks/new-removals.ts";
import { ReusedQuire } from "../support/reused-quire.ts";
import { startTransactionBroker } from "../support/transaction-broker.ts";
import { until } from "./test-cluster.ts";

const commands = new ReusedQuire();
const root = mkdtempSync(join(tmpdir(), "quire-test-"));
after(() => commands.close());
after(() => rmSync(root, { recursive: true, force: true }));

async function quire(line: string, succeeds = true): Promise<string> {
  const { code, stdout, stderr } = await commands.run(line.split(" "));
  assert.equal(code === 0, succeeds, `${line}: ${stdout}${stderr}`);
  return (stdout + stderr).replace(/\s+/g, " ");
}

async function start(t: TestContext, flags: Record<string, string> = {}) {
  const broker = await startTransactionBroker(t, flags);
  return {
    ...broker,
    run: (line: string, succeeds?: boolean) => quire(`${line} --brokers ${broker.address}`, succeeds),
  };
}

const withStore = () => ({
  "tiering-store": mkdtempSync(join(root, "store-")),
  "tiering-upload-after-ms": "100ms",
  "retention-check-ms": "100ms",
});

test("tiering is turned on, shown and turned off", async (t) => {
  const { run, orders, metrics } = await start(t, withStore());
  assert.match(await run("topic update orders --no-tiered"), /has these settings already/);
  assert.match(await run("topic update orders --tiered --no-tiered", false), /exclude each other/);
  assert.match(
    await run("topic update orders --local-retention 6h"),
    /tiering on .* still deleted after 7.*--retention-time 0/,
  );
  await orders.send("a");
  await until("the record is uploaded", () => metrics.read("quire_tier_objects")[0]?.value === 1);
  assert.match(
    await run("topic describe orders"),
    /in the store \d+ B in 1 object to upload nothing store requests \d+, 0 failed/,
  );
  assert.match(newRemovals(await orders.describe(), { retentionBytes: 2 ** 30 }).join(), /counts both tiers/);
  await run("topic update orders --no-tiered --local-retention-size 1GiB");
  const { tiered, localRetentionMs, localRetentionBytes } = (await orders.describe()).settings;
  assert.deepEqual([tiered, localRetentionMs, localRetentionBytes], [false, 21_600_000, 2 ** 30]);
});

test("a cluster without a store refuses tiering, but accepts mirrors and restores of tiered topics", async (t) => {
  const [source, target] = [await start(t, { ...withStore(), "topics-local-retention-ms": "1h" }), await start(t)];
  assert.match(await target.run("topic create events --tiered", false), /set tiering.store/);
  await source.orders.send("a");
  assert.match(
    await quire(
      `mirror orders --source-brokers ${source.address} --target-brokers ${target.address} --prefix copy. --once`,
    ),
    /no object store/,
  );
  await source.run(`backup create ${join(root, "backup")}`);
  assert.match(
    await target.run(`restore ${join(root, "backup")} --topic orders --rename orders=restored --yes`),
    /no object store/,
  );
  for (const name of ["copy.orders", "restored"])
    assert.equal((await target.quire.topic(name).offsets("latest")).get(0), 1);
});
