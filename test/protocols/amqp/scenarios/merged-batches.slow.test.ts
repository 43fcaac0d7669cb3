import { test } from "node:test";
import { assertMerged } from "../../../simulation/scenarios/merged-batches.ts";
import { Scenario } from "../../../simulation/scenarios/scenario.ts";
import { RawClient as AmqpClient } from "../support/raw-client.ts";
import { ScenarioQueue } from "./stored-queue-support.ts";

test("the messages of amqp clients at several brokers share entries", () =>
  Scenario.run(
    async (scenario, client) => {
      const { name } = client.topic;
      const queue = await ScenarioQueue.declare(scenario, name);
      await assertMerged(
        scenario,
        client,
        async ({ connectSocket }, host) => {
          const raw = new AmqpClient(connectSocket(`${host}:5672`));
          await raw.open();
          await raw.call(1, "channel.open");
          return (body) => raw.publish(1, body, { routingKey: name, properties: { expiration: "600000" } });
        },
        queue,
      );
    },
    {},
    { listeners: ["amqp"] },
  ));
