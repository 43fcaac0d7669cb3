import assert from "node:assert/strict";
import { test } from "node:test";
import { protoTimeOf } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { clientChannelOptions } from "../../../../src/wire/channel-options.ts";
import { GROUP, numbers, Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { codeOf, RawClient } from "../support/raw-client.ts";

test("a message either arrives or is recalled, even if it becomes due while its recall waits for the commit", () =>
  Scenario.run(
    async (scenario, { topic, process }) => {
      const client = new RawClient(
        scenario.network.portsOf(process).dial(`${scenario.leader?.machine.name}:8081`, clientChannelOptions),
        process.clock,
      );
      const ran: number[] = [];
      const recalled: number[] = [];
      await topic.work(GROUP, (value) => void ran.push(value));
      for (const value of numbers(50)) {
        const dueMs = scenario.nowMs + 200;
        const systemProperties = { messageId: `${value}`, deliveryTimestamp: protoTimeOf(dueMs) };
        const { entries } = await client.ok("SendMessage", {
          messages: [{ topic: { name: topic.name }, body: Buffer.from(`${value}`), systemProperties }],
        });
        await scenario.sleep(dueMs - scenario.nowMs + value - 25);
        if (
          codeOf(
            await client.call("RecallMessage", { topic: { name: topic.name }, recallHandle: entries[0]?.recallHandle }),
          ) === "OK"
        )
          recalled.push(value);
      }
      await scenario.sleep(SECOND_MS);
      assert.ok(ran.length > 0 && recalled.length > 0, `${recalled.length} are recalled`);
      assert.deepEqual(
        [...ran, ...recalled].sort((a, b) => a - b),
        numbers(50),
      );
    },
    {},
    { listeners: ["rocketmq"] },
  ));
