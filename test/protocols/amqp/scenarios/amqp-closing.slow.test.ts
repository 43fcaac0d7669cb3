import assert from "node:assert/strict";
import { test } from "node:test";
import { cutOff } from "../../../simulation/scenarios/cut-off.ts";
import { Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import type { RawClient } from "../support/raw-client.ts";
import { connectAmqp } from "./connect-amqp.ts";
import { ScenarioQueue } from "./stored-queue-support.ts";

/** Returns the first method with which the broker answers a close. */
async function close(client: RawClient, what: "channel" | "connection"): Promise<string> {
  const answer = new Promise<string>((resolve) => {
    client.onMethod = (method) => {
      if (method.kind.includes(".close"))
        resolve(method.kind === "connection.close" ? `connection.close ${method.replyCode}` : method.kind);
      return true;
    };
  });
  client.send(what === "channel" ? 1 : 0, `${what}.close`);
  return await answer;
}

const CASES = [
  ["consume", "channel"],
  ["get", "connection"],
  ["publish", "channel"],
] as const;

for (const [action, what] of CASES) {
  test(`a broker that is cut off after a ${action} does not hide the loss with a ${what}.close-ok`, () =>
    Scenario.run(
      async (scenario) => {
        const queue = await ScenarioQueue.declare(scenario, "q");
        await queue.publish([0]);
        const [broker] = queue.followers;
        const client = await connectAmqp(scenario, broker);
        if (action === "publish") client.publish(1, "", { routingKey: "q" });
        else client.send(1, `basic.${action}`, { queue: "q" });
        await scenario.sleep(SECOND_MS);
        cutOff(scenario, broker);
        if (action === "publish") client.publish(1, "", { routingKey: "q" });
        else client.send(1, "basic.ack", { deliveryTag: 1 });

        assert.equal(await close(client, what), "connection.close 541");
      },
      {},
      { listeners: ["amqp"] },
    ));
}
