import assert from "node:assert/strict";
import { test } from "node:test";
import type { ScheduleOptions, Topic } from "../../../src/client/index.ts";
import { GROUP, numbers, Scenario, SECOND_MS } from "./scenario.ts";

/** Sets a schedule. The returned function lists its appended occurrences, which count from 0. */
async function schedule(
  topic: Topic<number>,
  options: ScheduleOptions & { readonly everyMs: number },
): Promise<() => Promise<number[]>> {
  const { nextMs = 0 } = await topic.schedule("tick", 0, options);
  return async () => {
    const appended: number[] = [];
    for await (const { timestampMs } of topic.read({ from: "earliest", to: "latest" }))
      appended.push((timestampMs - nextMs) / options.everyMs);
    return appended;
  };
}

const CASES = [
  [{ overlap: "skip" }, [0]],
  [{ overlap: "wait" }, [0, 2]],
  [{ overlap: "wait", missed: "all" }, [0, 1, 2]],
] as const;

for (const [rules, expected] of CASES) {
  test(`${JSON.stringify(rules)} holds with a failover during a long job and another one after it`, () =>
    Scenario.run(async (scenario, { topic, queue }) => {
      const startMs = scenario.nowMs;
      const untilSecond = (second: number): Promise<void> =>
        scenario.sleep(Math.max(0, startMs + second * SECOND_MS - scenario.nowMs));
      const appended = await schedule(topic, { everyMs: 10 * SECOND_MS, ...rules });
      await topic.work(GROUP, () => untilSecond(32), { concurrency: 5 });
      await untilSecond(22);
      await scenario.failOver();
      await untilSecond(31);
      assert.deepEqual(await appended(), [0]);

      await scenario.until(async () => (await queue.describe()).totals.done > 0);
      await scenario.failOver();
      await untilSecond(39);
      assert.deepEqual(await appended(), expected);
      await untilSecond(41);
      assert.deepEqual(await appended(), [...expected, 3]);
    }));
}

test("a schedule that waits and misses nothing runs each occurrence once and alone, whenever its leader dies", () =>
  Scenario.run(async (scenario, { topic }) => {
    const appended = await schedule(topic, { everyMs: 200, overlap: "wait", missed: "all" });
    const finished = new Set([-1]);
    const early: number[] = [];
    const run = async (offset: number): Promise<void> => {
      if (!finished.has(offset - 1)) early.push(offset);
      await scenario.sleep(250);
      finished.add(offset);
    };
    await topic.work(GROUP, (_, job) => run(job.offset), { concurrency: 5 });
    for (const afterMs of numbers(8)) {
      await scenario.sleep(2 * SECOND_MS + 37 * afterMs);
      await scenario.failOver();
    }
    const all = await appended();
    assert.ok(all.length > 30, `${all.length} occurrences`);
    assert.deepEqual([all, early], [numbers(all.length), []]);
  }));
