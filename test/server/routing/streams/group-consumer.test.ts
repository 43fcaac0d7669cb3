/** The claims of a consumer whose broker has an older view than the group coordinator. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { QuireError } from "../../../../src/base/errors.ts";
import { topicNotFound } from "../../../../src/base/refusals.ts";
import type { Routing } from "../../../../src/server/routing/routing.ts";
import { consumeLimits } from "../../../../src/server/routing/streams/consume/consume-limits.ts";
import { type ConsumerPlan, GroupConsumer } from "../../../../src/server/routing/streams/consume/group-consumer.ts";
import { RecordWindow } from "../../../../src/server/routing/streams/consume/record-window.ts";
import { FakeClock, settle } from "../../../support/fake-clock.ts";

const OWNED = { topic: "new", partition: 0, generation: 5 };

/** Returns a consumer that was assigned a topic which its broker does not know. */
function assignedTooEarly() {
  const clock = new FakeClock();
  const state = { newestGeneration: OWNED.generation - 1, hasTopic: false };
  const routing = {
    clock,
    view: {
      ready: true,
      watch: () => () => {},
      isAlive: () => true,
      diskHealthOf: () => "healthy",
      linkHealthOf: () => "intact",
      leader: () => undefined,
      partition: () => (state.hasTopic ? { replicaSetId: 1 } : undefined),
    },
    groups: {
      get newestGeneration() {
        return state.newestGeneration;
      },
      group: () => ({ coordinator: 2, owners: new Map([[1, OWNED]]) }),
    },
    memberLines: { toBroker: () => ({ send() {}, close() {} }) },
    forwarder: { runEach: async () => [state.hasTopic ? { logStartOffset: 0 } : topicNotFound(OWNED.topic)] },
  } as unknown as Routing;
  const entry = { group: "g", member: { memberId: "a", instanceId: "", sessionTimeoutMs: 10_000 } };
  const told: (string | QuireError)[] = [];
  const consumer = new GroupConsumer(routing, { entry, held: [], partitionRecordsMax: 1 } as unknown as ConsumerPlan, {
    address: "client",
    window: new RecordWindow({ records: 1, bytes: 1 }, () => {}),
    entered: () => {},
    tell: (notice) => told.push(notice),
    read: () => undefined,
    fail: (error) => told.push(error),
  });
  consumer.assigned([OWNED]);
  const nextRound = (): Promise<void> => {
    clock.advance(consumeLimits.commitIntervalMs);
    return settle();
  };
  return { consumer, state, told, nextRound };
}

test("a partition of a new topic is read once the broker's view has it", async () => {
  const { state, told, nextRound } = assignedTooEarly();
  await nextRound();
  Object.assign(state, { newestGeneration: OWNED.generation, hasTopic: true });
  await nextRound();
  assert.deepEqual(told, ["assigned"]);
});

test("a partition is given up once the broker's view shows that its topic was deleted", async () => {
  const { consumer, state, told, nextRound } = assignedTooEarly();
  await nextRound();
  state.newestGeneration = OWNED.generation;
  await nextRound();
  assert.deepEqual([consumer.holding(), told], [[], []]);
});
