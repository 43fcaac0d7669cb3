import assert from "node:assert/strict";
import { test } from "node:test";
import type { LedQueuePartition } from "../../../../../src/core/broker/queues/leader/led-partition.ts";
import type { StepOutcome } from "../../../../../src/core/broker/queues/leader/queue-writer.ts";
import { noResult } from "../../../../../src/core/broker/queues/state/group-steps.ts";
import { ServedGroupState, type ServedStep } from "../../../../../src/core/broker/queues/state/served-group-state.ts";
import { SendHorizon } from "../../../../../src/protocols/amqp/state/consumers/send-horizon.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";

function leader(state: ServedGroupState, highWatermark = 1_000) {
  const proposed: [ServedStep, StepOutcome][] = [];
  const writer = { addLater: (step: ServedStep, done: StepOutcome) => proposed.push([step, done]) };
  const horizon = new SendHorizon(
    { writer, replica: { highWatermark }, services: { clock: new FakeClock() } } as unknown as LedQueuePartition,
    1,
    state,
  );
  return {
    horizon,
    send(offset: number, priority = 0, isDelayed = false): string {
      const draft = { mustWait: false };
      const isFlagged = horizon.firstDelivery(draft, offset, priority, isDelayed) > 0;
      horizon.adjust();
      return `${draft.mustWait ? "waits" : "early"}${isFlagged ? " flagged" : ""}`;
    },
    commit(): void {
      for (const [step, done] of proposed.splice(0)) done({ ...noResult(), count: Number(state.apply(step)) });
    },
  };
}

test("a job is sent early only before a committed horizon of its own priority, and never if it is delayed", () => {
  const { send, commit } = leader(new ServedGroupState());
  assert.deepEqual([send(0), send(1)], ["waits", "waits"]);
  commit();
  assert.deepEqual([send(2), send(3, 1), send(4, 0, true), send(500)], ["early", "waits", "waits", "waits"]);
});

test("later leaders flag what may have been sent early, but neither the backlog behind it nor newer records", () => {
  const state = new ServedGroupState();
  const first = leader(state);
  first.send(0);
  first.commit();
  first.send(900, 5);
  first.commit();

  const second = leader(state, 903);
  second.horizon.withdraw();
  second.commit();

  const { send } = leader(new ServedGroupState(JSON.parse(JSON.stringify(state.save()))));
  assert.deepEqual(
    [send(3), send(100), send(902, 5), send(903, 5)],
    ["waits flagged", "waits", "waits flagged", "waits"],
  );
});

test("a withdrawn horizon stops counting before its step is committed", () => {
  const { horizon, send, commit } = leader(new ServedGroupState());
  send(0);
  commit();
  horizon.withdraw();
  assert.equal(send(1), "waits");
});
