import assert from "node:assert/strict";
import { test } from "node:test";
import { writeLimits } from "../../../src/base/limits.ts";
import { STEP_FAULTS } from "./every-step.ts";
import { numbers, Scenario, SECOND_MS } from "./scenario.ts";
import { follower, openSend, readValues, reasonOf, recordOf, sendAtEveryStep } from "./send-client.ts";

for (const fault of STEP_FAULTS) {
  test(`Send loses, doubles and reorders nothing after "${fault.action}" of the ${fault.victim}`, () =>
    sendAtEveryStep({ ...fault, stride: 7 }));
}

test("a broker that is cut off for longer than it retries reports true outcomes, and then writes again", () =>
  sendAtEveryStep({ action: "cut off", victim: "accepting broker", repairAfterMs: 35 * SECOND_MS, stride: 13 }));

test("without a quorum, Send reads a bounded number of requests, and says which may be written", () =>
  Scenario.run(async (scenario, client) => {
    const broker = await follower(scenario);
    const stream = openSend(scenario, broker);
    stream.send({ records: [recordOf(0)] });
    await scenario.until(() => stream.responses.length === 1);
    const others = scenario.brokers.filter((other) => other !== broker);
    for (const other of others) other.process?.die();
    await scenario.sleep(SECOND_MS);
    for (const value of numbers(writeLimits.requestsPerStream + 2)) stream.send({ records: [recordOf(value + 1)] });
    await scenario.sleep(writeLimits.timeoutMs + SECOND_MS);
    assert.deepEqual(
      stream.responses.slice(1).map(reasonOf),
      new Array(writeLimits.requestsPerStream).fill("QUORUM_UNAVAILABLE"),
    );

    for (const other of others) other.start();
    await stream.close();
    assert.deepEqual(await readValues(client, 1), [
      [0, writeLimits.requestsPerStream + 1, writeLimits.requestsPerStream + 2],
    ]);
  }));
