import { test } from "node:test";
import { STEP_FAULTS } from "./every-step.js";
import { SECOND_MS } from "./scenario.js";
import { sendAtEveryStep } from "./send-client.js";

for (const fault of STEP_FAULTS) {
  test(`Send loses, doubles and reorders nothing after "${fault.action}" of the ${fault.victim}`, () => sendAtEveryStep({ ...fault, stride: 7 }));
}

test("a broker that is cut off for longer than it retries reports true outcomes, and then writes again", () =>
  sendAtEveryStep({ action: "cut off", victim: "accepting broker", repairAfterMs: 35 * SECOND_MS, stride: 13 }));
