import assert from "node:assert/strict";
import { test } from "node:test";
import { isComplete } from "../../../src/cli/status/incomplete-replicas.ts";
import { numbers, Scenario, SECOND_MS } from "./scenario.ts";

const PARTITIONS = 3;
const PERIOD_MS = 50;

test("a rolling restart, and the return of the leaders after it, pause no partition for more than 200 ms", () =>
  Scenario.run(
    async (scenario, { quire, topic }) => {
      const lastMs = new Map<string, number>();
      let longest = { ms: 0, what: "" };
      const note = (what: string): void => {
        const ms = scenario.nowMs - (lastMs.get(what) ?? scenario.nowMs);
        if (ms > longest.ms) longest = { ms, what };
        lastMs.set(what, scenario.nowMs);
      };
      await topic.consume("readers", ({ partition }) => note(`deliveries of partition ${partition}`));
      let isSending = true;
      const sending = numbers(PARTITIONS).map(async (partition) => {
        for (; isSending; await scenario.sleep(PERIOD_MS)) {
          await topic.send(0, { partition });
          note(`acknowledgements of partition ${partition}`);
        }
      });
      await scenario.sleep(SECOND_MS);
      for (const broker of scenario.brokers) {
        broker.stop();
        await scenario.until(() => !broker.isRunning);
        await scenario.sleep(SECOND_MS);
        broker.start();
        await scenario.until(async () => isComplete(await quire.cluster()));
      }
      await scenario.until(async () =>
        (await topic.partitions()).every(({ leader, replicas }) => leader === replicas[0]),
      );
      await scenario.sleep(SECOND_MS);
      isSending = false;
      await Promise.all(sending);
      assert.equal(lastMs.size, 2 * PARTITIONS);
      assert.ok(longest.ms <= 200, `the ${longest.what} paused for ${longest.ms} ms`);
    },
    { partitions: PARTITIONS },
  ));
