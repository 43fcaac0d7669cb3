/** Schedules in topics that grow. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { partitionOfKey } from "../../../src/base/algorithms/murmur2.ts";
import type { ScheduleOptions, Topic } from "../../../src/client/index.ts";
import { grow, holdGrowth } from "../../support/growth.ts";
import { GROUP, numbers, Scenario, SECOND_MS } from "./scenario.ts";

const keyIn = (partition: number): string =>
  numbers(100)
    .map((at) => `key-${at}`)
    .find((key) => partitionOfKey(Buffer.from(key), 4) === partition) ?? "";

/** Sets a schedule. The returned function lists its occurrences, which count from 0, by partition and offset. */
async function schedule(topic: Topic<number>, name: string, options: ScheduleOptions & { readonly everyMs: number }) {
  const { nextMs = 0 } = await topic.schedule(name, 0, options);
  return async () => {
    const all: { partition: number; offset: number; occurrence: number }[] = [];
    for await (const { partition, offset, timestampMs, headers } of topic.read({ from: "earliest", to: "latest" }))
      if (String(headers[0]?.value) === name)
        all.push({ partition, offset, occurrence: (timestampMs - nextMs) / options.everyMs });
    return all.sort((a, b) => a.partition - b.partition || a.offset - b.offset);
  };
}

test("a schedule follows its key through two growths and a failover, with each occurrence once and none behind a fence", () =>
  Scenario.run(async (scenario, { topic }) => {
    const moved = await schedule(topic, "moved", { everyMs: 500, key: keyIn(3) });
    const kept = await schedule(topic, "kept", { everyMs: 500, key: keyIn(0) });
    const keyless = await schedule(topic, "keyless", { everyMs: 500 });
    await scenario.sleep(SECOND_MS);
    using held = await holdGrowth(topic, { partitions: 2, at: "unrecorded" });
    await scenario.sleep(SECOND_MS);
    await scenario.failOver();
    await held.release();
    await scenario.sleep(2 * SECOND_MS);
    const { growths = [] } = await grow(topic, 4);
    await scenario.sleep(2 * SECOND_MS);

    const all = await Promise.all([moved(), kept(), keyless()]);
    assert.deepEqual(
      all.map((records) => [...new Set(records.map(({ partition }) => partition))]),
      [[0, 1, 3], [0], [0]],
    );
    for (const records of all) {
      assert.ok(records.length > 10, `${records.length} occurrences`);
      assert.deepEqual(
        records.map(({ occurrence }) => occurrence),
        numbers(records.length),
      );
    }
    // The first growth has moved the key out of partition 0, and the second one out of partition 1.
    assert.ok(all[0].every(({ partition, offset }) => offset < (growths[partition]?.fences[partition] ?? offset + 1)));
  }));

for (const [overlap, expected] of [
  ["skip", [0, 3]],
  ["wait", [0, 2, 3]],
] as const) {
  test(`with overlap "${overlap}", the last job holds a schedule back two growths later`, () =>
    Scenario.run(async (scenario, { quire, topic }) => {
      const startMs = scenario.nowMs;
      const untilSecond = (second: number): Promise<void> =>
        scenario.sleep(Math.max(0, startMs + second * SECOND_MS - scenario.nowMs));
      const appended = await schedule(topic, "tick", { everyMs: 4 * SECOND_MS, key: keyIn(3), overlap });
      await topic.work(GROUP, () => untilSecond(13), { concurrency: 5 });
      await untilSecond(5);
      await grow(topic, 2);
      await grow(topic, 4);
      await untilSecond(12);
      const [{ heldBy } = {}] = await quire.schedules();
      assert.deepEqual([heldBy?.partition, heldBy?.offset, heldBy?.group], [0, 0, GROUP]);
      await untilSecond(15);
      assert.equal((await quire.schedules())[0]?.heldBy ?? undefined, undefined);
      await untilSecond(17);
      assert.deepEqual(
        (await appended()).map(({ partition, occurrence }) => [partition, occurrence]),
        expected.map((occurrence) => [occurrence === 0 ? 0 : 3, occurrence]),
      );
    }));
}
