import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "../../../../src/base/ports.js";
import { SharedTurns } from "../../../../src/core/broker/queues/shared-turns.js";
import { settle } from "../../../support/fake-clock.js";

test("callers that wait together go on in separate turns, in their order", async () => {
  const scheduled: (() => void)[] = [];
  const turns = new SharedTurns({ soon: (run: () => void) => void scheduled.push(run) } as unknown as Clock);
  const served: number[] = [];
  for (const caller of [1, 2, 3]) void turns.next().then(() => served.push(caller));
  for (const expected of [[], [1], [1, 2], [1, 2, 3]]) {
    await settle();
    assert.deepEqual(served, expected);
    for (const run of scheduled.splice(0)) run();
  }
});
