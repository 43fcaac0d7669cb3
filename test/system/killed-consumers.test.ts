import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type ConsumerAction,
  type ConsumerFault,
  checkDeliveries,
  type PlacedRecord,
} from "../faults/kill-loops/check-deliveries.ts";
import { GROUP, Scenario } from "../simulation/scenarios/scenario.ts";

const PARTITIONS = 4;

/** Starts a consumer that reports what it processes and, if it commits by hand, what it has committed. */
async function startConsumer(scenario: Scenario, commit: "after" | "manual", actions: ConsumerAction[]) {
  const { topic, process } = await scenario.connect();
  await topic.consume(
    GROUP,
    ({ partition, offset, value }, context) => {
      const common = { consumer: process.name, partition };
      actions.push({ ...common, kind: "processed", atMs: scenario.world.nowMs, offset, value: String(value) });
      if (commit === "after") return;
      // A commit fails when another consumer owns the partition, which then continues there.
      void context.commit().then(
        () => actions.push({ ...common, kind: "committed", atMs: scenario.world.nowMs, offset: offset + 1 }),
        () => {},
      );
    },
    { commit, sessionTimeoutMs: 2_000 },
  );
  return process;
}

test("while consumers and brokers are killed in turn, every record is processed at least once and in order", () =>
  Scenario.run(
    async (scenario, { topic }) => {
      const [sent, actions, faults]: [PlacedRecord[], ConsumerAction[], ConsumerFault[]] = [[], [], []];
      const consumers = [
        await startConsumer(scenario, "after", actions),
        await startConsumer(scenario, "manual", actions),
      ];
      let isSending = true;
      const sending = (async () => {
        for (let value = 0; isSending; value++) {
          const [{ partition, offset }] = await Promise.all([
            topic.send(value, { partition: value % PARTITIONS }),
            scenario.sleep(25),
          ]);
          sent.push({ partition, offset, value: String(value) });
        }
      })();
      for (const [round, broker] of scenario.brokers.entries()) {
        const victim = consumers.shift() ?? assert.fail();
        await scenario.until(() => actions.some(({ consumer }) => consumer === victim.name));
        faults.push({ consumer: victim.name, atMs: scenario.world.nowMs, kind: "killed" });
        victim.die();
        broker.process?.die();
        const [next] = await Promise.all([
          startConsumer(scenario, round % 2 === 0 ? "after" : "manual", actions),
          scenario.sleep(1_500),
        ]);
        consumers.push(next);
        broker.start();
      }
      isSending = false;
      await sending;
      await scenario.until(
        () =>
          new Set(actions.flatMap((action) => (action.kind === "processed" ? [action.value] : []))).size >= sent.length,
      );

      const { violations, processed } = checkDeliveries(sent, actions, faults);
      assert.deepEqual(violations, []);
      assert.ok(processed < sent.length * 1.5, `${processed} records were processed of ${sent.length}`);
    },
    { partitions: PARTITIONS },
  ));
