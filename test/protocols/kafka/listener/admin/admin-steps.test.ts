import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "../../../../../src/base/scheduler/scheduler.ts";
import { answerEach, ITEMS_MAX } from "../../../../../src/protocols/kafka/listener/admin/admin-steps.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";

test("the broker does other work between the items of a long request", async () => {
  const clock = new FakeClock();
  const items = Array.from({ length: ITEMS_MAX }, (_, at) => at);
  let answered = 0;
  const answeredBefore = new Promise<number>((resolve) => clock.soon(() => resolve(answered)));
  const answers = await answerEach({ lane: new Scheduler(clock).client("ann", "1") }, items, async (item) => {
    answered += 1;
    clock.advance(0.1);
    return item;
  });
  assert.deepEqual(answers, items);
  assert.ok((await answeredBefore) < 100);
});
