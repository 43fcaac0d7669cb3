import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { Dispatcher } from "../../../../../src/core/broker/queues/dispatch/dispatcher.ts";
import { EMPTY } from "../../../../../src/core/broker/queues/dispatch/job-slots.ts";
import { JobWaitlists } from "../../../../../src/core/broker/queues/dispatch/job-waitlists.ts";
import type { QueuePartition } from "../../../../../src/core/broker/queues/leader/queue-partition.ts";
import { FencedOrder } from "../../../../../src/core/broker/queues/order/fenced-order.ts";
import { answerRelative } from "../../../../../src/core/broker/queues/relative-requests.ts";
import type { RelativeRequest } from "../../../../../src/core/broker/queues/relatives-port.ts";
import { GroupState } from "../../../../../src/core/broker/queues/state/group-state.ts";
import { Marks } from "../../../../../src/core/broker/queues/state/marks.ts";
import { applyOrderStep, type OrderStep } from "../../../../../src/core/broker/queues/state/order-steps.ts";
import { UNTRIED } from "../../../../../src/core/broker/queues/state/tried-jobs.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";

/** Odd hashes have moved from partition 0 to partition 1. */
const [KEY, OTHER] = [1, 3];

/** The leaders of a parent and its child. The test adds their jobs, and decides which messages get through. */
function family(fence: number) {
  const clock = new FakeClock();
  const topic = { topicId: "id", growths: [{ from: 1, to: 2, fences: [fence] }] };
  const link = { isCut: false };
  let ids = 0;
  const askRelative = async (request: RelativeRequest): Promise<unknown> => {
    if (link.isCut) throw new Error("the link is cut");
    return await answerRelative(leaders[request.partition]?.partition as unknown as QueuePartition, request);
  };
  const services = {
    clock,
    nowMs: () => 1,
    random: { uuid: () => `${++ids}` },
    logger: { debug() {} },
    view: { topic: () => topic, partitionOf: () => ({ topic }), partition() {} },
    queueCluster: () => ({ askRelative }),
  };
  function elect(number: number, state = new GroupState(true, 0)) {
    const waitlists = new JobWaitlists();
    const quorum = { confirms: true };
    const write = async (step: OrderStep): Promise<void> => applyOrderStep(state, step);
    const dispatchers = new Map<number, { order: FencedOrder }>();
    const partition = {
      ...{ topic: "jobs", partition: number, isLed: true, state: { marks: new Marks() }, services, dispatchers },
      replica: { readIndex: () => (quorum.confirms ? Promise.resolve() : Promise.reject(new Error("deposed"))) },
      writer: { write, addLater: write },
    };
    const unfit = { isEnding: false, hasAnyBefore: () => unfit.isEnding };
    const dispatcher = {
      state,
      partition,
      unfit,
      group: { info: { id: 1 } },
      leases: { granting: new Set() },
      wake() {},
    };
    const order = new FencedOrder(dispatcher as unknown as Dispatcher);
    dispatchers.set(1, { order });
    return {
      ...{ state, waitlists, order, partition, quorum, unfit },
      add: (offset: number, key: number): void => void waitlists.add(offset, 0, key, key, 0),
      /** Returns the offsets of the jobs that begin. */
      take(): number[] {
        const offsets: number[] = [];
        for (let slot = waitlists.take(0, false); slot !== EMPTY; slot = waitlists.take(0, false)) {
          const offset = waitlists.slots.offsets[slot] as number;
          if (!state.isUnfinished(offset)) waitlists.drop(slot);
          else if (!order.park(waitlists, slot)) {
            state.leased.add(offset);
            waitlists.begin(slot);
            offsets.push(offset);
          }
        }
        return offsets;
      },
      finish(offset: number, key: number): void {
        state.leased.delete(offset);
        state.finish(offset, offset + 1, "done");
        waitlists.keys.free(key, offset);
      },
    };
  }
  const leaders = [elect(0), elect(1)] as [ReturnType<typeof elect>, ReturnType<typeof elect>];
  const settle = async (rounds = 8): Promise<void> => {
    for (let left = rounds; left > 0; left--) {
      clock.advance(1_000);
      for (const { order, waitlists } of leaders) order.advance(waitlists, { foundTo: fence, isReplaying: false });
      await setImmediate();
    }
  };
  const reelect = (number: 0 | 1) => {
    leaders[number].order.close();
    leaders[number] = elect(number, leaders[number].state);
    return leaders[number];
  };
  return { parent: leaders[0], child: leaders[1], link, settle, reelect };
}

test("a child gets no key from a parent's leader that may have been replaced", async () => {
  const { parent, child, settle } = family(1);
  parent.quorum.confirms = false;
  child.add(0, KEY);
  await settle();
  assert.deepEqual(child.take(), []);
  parent.quorum.confirms = true;
  await settle();
  assert.deepEqual(child.take(), [0]);
});

test("a late job gets no key from a child's leader that may have been replaced", async () => {
  const { parent, child, settle } = family(1);
  await settle();
  child.quorum.confirms = false;
  parent.add(0, KEY);
  await settle();
  assert.deepEqual(parent.take(), []);
  child.quorum.confirms = true;
  await settle();
  assert.deepEqual(parent.take(), [0]);
});

for (const hasFollower of [false, true])
  test(`a child overtakes a late job ${hasFollower ? "only if no earlier job waits behind it" : "that became due later"}`, async () => {
    const { parent, child, settle } = family(hasFollower ? 2 : 1);
    parent.state.tried.set(0, { ...UNTRIED, key: KEY, dueMs: 1 });
    parent.add(0, KEY);
    if (hasFollower) parent.add(1, KEY);
    child.order.onAccepted?.(0, 0);
    child.add(0, KEY);
    await settle();
    assert.deepEqual([child.take(), parent.take()], hasFollower ? [[], [0]] : [[0], []]);
  });

test("a key that the parent has given back must be confirmed again, although the child has not answered since", async () => {
  const { parent, child, link, settle } = family(2);
  parent.add(0, KEY);
  child.add(0, KEY);
  await settle();
  assert.deepEqual([parent.take(), child.take()], [[0], []]);
  link.isCut = true;
  parent.finish(0, KEY);
  await settle();
  parent.add(1, KEY);
  assert.deepEqual([child.take(), parent.take()], [[0], []]);
});

test("the key of an expired job goes to the child only when the job's end is committed", async () => {
  const { parent, child, settle } = family(2);
  parent.add(0, KEY);
  child.add(0, KEY);
  await settle();
  parent.unfit.isEnding = true;
  parent.waitlists.drop(parent.waitlists.take(0, false));
  await settle();
  assert.deepEqual(child.take(), []);
  parent.state.finish(0, 1, "expired");
  parent.unfit.isEnding = false;
  await settle();
  assert.deepEqual(child.take(), [0]);
});

test("a new leader of the parent runs no moved key until the child has confirmed it", async () => {
  const { link, settle, reelect } = family(2);
  await settle();
  link.isCut = true;
  const parent = reelect(0);
  parent.add(0, KEY);
  parent.add(1, 2);
  await settle();
  assert.deepEqual(parent.take(), [1]);
  link.isCut = false;
  await settle();
  assert.deepEqual(parent.take(), [0]);
});

test("a parent with more than 50,000 keys of the child holds all of them, until it has fewer", async () => {
  const { parent, child, settle } = family(50_001);
  for (let offset = 0; offset <= 50_000; offset++) parent.add(offset, 2 * offset + 3);
  child.add(0, KEY);
  await settle(4);
  assert.deepEqual(child.take(), []);
  parent.finish(0, OTHER);
  await settle(4);
  assert.deepEqual(child.take(), [0]);
});

test("in a copy, the parent's job precedes a job that was retrying in the child of the source", async () => {
  const { parent, child, settle } = family(1);
  parent.add(0, KEY);
  child.state.tried.set(0, { ...UNTRIED, attempts: 1, key: KEY, holdsKey: true, isCopied: true });
  child.waitlists.keys.hold(KEY, 0);
  child.waitlists.addTried(0, 0, 0, 0);
  await settle();
  assert.deepEqual([child.take(), parent.take()], [[], [0]]);
});

test("a parked job that is cancelled frees its key for a job behind the fence", async () => {
  const { parent, child, settle } = family(1);
  await settle();
  child.add(0, KEY);
  assert.deepEqual(child.take(), [0]);
  parent.add(0, KEY);
  parent.add(1, KEY);
  await settle();
  assert.deepEqual(parent.take(), []);
  parent.state.finish(0, 1, "cancelled");
  await settle();
  assert.deepEqual(parent.take(), [1]);
});

test("a job that returns after a loss of data does not wait for a child that has stopped asking", async () => {
  const { parent, child, settle, reelect } = family(1);
  await settle();
  parent.finish(0, KEY);
  await settle();
  assert.ok(child.state.hasPassedAncestors);
  parent.state.reopen(0, 1);
  const next = reelect(0);
  next.add(0, KEY);
  assert.deepEqual(next.take(), []);
  await settle();
  assert.deepEqual(next.take(), [0]);
});
