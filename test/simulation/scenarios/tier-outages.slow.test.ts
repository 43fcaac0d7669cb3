import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../../src/base/limits.ts";
import { assertBetween, GROUP, MINUTE_MS, numbers } from "./scenario.ts";
import { beginOutage, LARGE } from "./tier-outage.ts";
import { onTierStage, type TierStage } from "./tier-stage.ts";

const sorted = (values: readonly number[]): number[] => values.toSorted((a, b) => a - b);
const readsOf = ({ store }: TierStage): number =>
  store.requests.filter(({ verb, key }) => verb === "get" && key.endsWith(".log")).length;

for (const [fault, latencyMs] of Object.entries({ fails: 5, hangs: 20_000 })) {
  test(`while the store ${fault}, only groups without order run their local jobs, and afterwards each job has run once`, () =>
    onTierStage(async (stage) => {
      const { scenario, topic, fill, offloaded } = stage;
      await topic.send(-1, { delayMs: 1 });
      await fill(12);
      await offloaded(4);
      const end = beginOutage(stage, latencyMs);
      await fill(1);
      const [plain, limited, ordered]: [number[], number[], number[]] = [[], [], []];
      await topic.work("plain", (value) => void plain.push(value));
      await topic.work("limited", (value) => void limited.push(value), { tenantLimits: { concurrency: 5 } });
      await topic.work("ordered", (value) => void ordered.push(value), { order: "key" });
      await scenario.until(() => plain.includes(12) && limited.includes(12), 8_000);
      await scenario.sleep(3_000);
      assert.deepEqual([plain.includes(-1), plain.includes(0), ordered], [false, false, []]);
      end();
      await scenario.until(() => plain.length + limited.length + ordered.length >= 3 * 14);
      for (const values of [plain, limited, ordered]) assert.deepEqual(sorted(values), [-1, ...numbers(13)]);
    }));
}

test("a damaged object holds up neither the jobs before it nor the local ones, and makes no dead letter", () =>
  onTierStage(async ({ scenario, store, topic, fill, offloaded, state }) => {
    await fill(30);
    await offloaded(20);
    const { name, startOffset } = state().parts[1] ?? assert.fail();
    const [key = ""] = store.keys(name);
    const intact = store.objects.get(key) ?? assert.fail();
    store.objects.delete(key);
    await fill(1);
    const worked: number[] = [];
    await topic.work(GROUP, (value) => void worked.push(value));
    await scenario.until(() => [...numbers(startOffset), 30].every((value) => worked.includes(value)));
    assert.ok(!worked.includes(startOffset));
    store.objects.set(key, intact);
    await scenario.until(() => worked.length >= 31);
    assert.deepEqual(sorted(worked), numbers(31));
  }));

test("a reader asks a failing store about twice a second", () =>
  onTierStage(async (stage) => {
    await stage.fill(12);
    await stage.offloaded(4);
    await stage.uploaded();
    beginOutage(stage);
    const before = readsOf(stage);
    await stage.topic.consume("readers", () => {}, { from: "earliest" });
    await stage.scenario.sleep(10_000);
    assertBetween(readsOf(stage) - before, 5, 25);
  }));

test("retention goes on for other topics while it waits for a job in the store", () =>
  onTierStage(async (stage) => {
    const { scenario, quire, topic, fill, offloaded } = stage;
    const other = quire.topic("other");
    await other.create({ partitions: 3, replicas: 1, settings: { segmentBytes: MIB, retentionMs: 1_000 } });
    await topic.send(-1, { delayMs: 60 * MINUTE_MS });
    await fill(12);
    await offloaded(4);
    beginOutage(stage, MINUTE_MS);
    await topic.update({ settings: { retentionMs: 1_000 } });
    await scenario.sleep(10_000);
    for (const at of numbers(30)) await other.send(LARGE, { partition: at % 3 });
    await scenario.until(async () => Math.min(...(await other.offsets("earliest")).values()) > 0, 8_000);
    assert.equal((await topic.offsets("earliest")).get(0), 0);
  }));

test("compaction leaves a failing store alone for a while", () =>
  onTierStage(async (stage) => {
    await stage.fill(12);
    await stage.offloaded(4);
    await stage.uploaded();
    beginOutage(stage);
    const before = readsOf(stage);
    await stage.topic.update({ settings: { cleanup: "compact" } });
    await stage.scenario.sleep(20_000);
    assert.equal(readsOf(stage) - before, 1);
  }));
