import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { ReplicaSetId } from "../../../../../src/base/ids.ts";
import type { FetchedPartition } from "../../../../../src/core/broker/data-plane-port.ts";
import { type GrownTarget, HeldFetches } from "../../../../../src/protocols/kafka/listener/data/held-fetches.ts";
import type { KafkaCall } from "../../../../../src/protocols/kafka/listener/server/api.ts";
import { FetchPositions } from "../../../../../src/protocols/kafka/service/fetch-positions.ts";
import type { KafkaRouting } from "../../../../../src/protocols/kafka/service/kafka-routing.ts";
import { ChildWaits, type Claim, PROVISIONAL } from "../../../../../src/protocols/kafka/state/groups/child-waits.ts";
import type { Reader } from "../../../../../src/protocols/kafka/state/groups/fetch-progress.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";
import { FakeView } from "../../../../support/fake-view.ts";

const FENCE = 10;
const PARENT = { topic: "t", partition: 0 };
const CHILD = { topic: "t", partition: 1 };
const growths = [{ from: 1, to: 2, fences: [FENCE] }];

const member = (memberId: string, ...partitions: Reader["partitions"]): Reader => ({
  memberId,
  clientId: "app",
  clientHost: memberId,
  silentMs: 0,
  partitions,
});

/** A group whose members are named after their hosts. `owned` is what it had when it first saw the child. */
async function setUp(
  readers: readonly Reader[],
  owned: Reader["partitions"] = [],
  firsts: (number | undefined)[] = [0],
) {
  const view = new FakeView(1);
  const clock = new FakeClock();
  const topic = view.addTopic("t", 2, { growths });
  const [parentId, childId] = topic.assignments.map(({ replicaSetId }) => replicaSetId) as [ReplicaSetId, ReplicaSetId];
  const offsets = new Map<ReplicaSetId, { readonly offset: number; readonly metadata: string }>();
  const positions = new FetchPositions(clock);
  const rivals: string[] = [];
  const waits = new ChildWaits({
    groupId: "g",
    view: {
      topic: () => topic,
      partition: (at) => view.partition(at),
      leader: () => ({ nodeId: 1 }) as never,
      isAlive: () => true,
    },
    clock,
    requests: {
      findFetches: async (queries) =>
        queries.map(({ clientId, withinMs }) => ({
          connections: positions.find(clientId, parentId, withinMs),
          rivals,
        })),
      findWaits: async (children, offsetOf) =>
        children.map(() => ((offsetOf(PARENT) ?? 0) < FENCE ? { partition: 0, offset: FENCE } : undefined)),
      firstOffsets: async () => firsts,
      catchUp: async () => true,
    },
    offsetOf: (id) => offsets.get(id)?.offset,
    isProvisional: (id) => offsets.get(id)?.metadata === PROVISIONAL,
    commit: async (some) => some.forEach((each) => offsets.set(each.replicaSetId, each)),
    remove: async (ids) => ids.forEach((id) => offsets.delete(id)),
  });
  await waits.check(["t"], { owned: () => owned });
  const members = { assignedMs: clock.monotonicMs(), readers: () => [...readers] };
  return {
    waits,
    clock,
    rivals,
    childOffset: () => offsets.get(childId)?.offset,
    commit: (offset: number) => offsets.set(parentId, { offset, metadata: "" }),
    isWaiting: async () => (await waits.claims([CHILD], readers, members))[0]?.waits,
    /** Returns a function that fetches the parent. */
    connect(clientHost: string): (offset: number) => void {
      const note = positions.open({ clientId: "app", clientHost }, new AbortController().signal);
      return (offset) => note(parentId, offset);
    },
  };
}

test("a new group gets a child at once, and its records when it has fetched the parent since its last seek", async () => {
  const { waits, clock, childOffset, connect, isWaiting } = await setUp([member("a", PARENT, CHILD)]);
  assert.deepEqual([waits.isHeld(CHILD), childOffset()], [false, undefined]);
  const fetch = connect("a");
  fetch(FENCE - 1);
  clock.advance(60_000);
  assert.equal(await isWaiting(), true);
  fetch(FENCE);
  assert.equal(await isWaiting(), false);
  clock.advance(1);
  waits.beforeOffsetFetch([PARENT]);
  assert.equal(await isWaiting(), true);
});

test("another member of the group gets the child after the time for a first commit, and after one more fetch", async () => {
  const { clock, connect, isWaiting } = await setUp([member("a", PARENT), member("b", CHILD)]);
  const fetch = connect("a");
  for (const offset of [FENCE, FENCE]) fetch(offset);
  assert.equal(await isWaiting(), true);
  clock.advance(29_999);
  assert.equal(await isWaiting(), true);
  clock.advance(1);
  assert.equal(await isWaiting(), false);
  for (const offset of [0, FENCE]) fetch(offset);
  assert.equal(await isWaiting(), true);
});

test("after a commit only commits count, and a child that waits long for them loses its owner", async () => {
  const { waits, clock, connect, commit, isWaiting } = await setUp([member("a", PARENT, CHILD)]);
  connect("a")(FENCE);
  commit(FENCE - 1);
  assert.deepEqual([await isWaiting(), waits.isHeld(CHILD)], [true, false]);
  clock.advance(30_000);
  assert.deepEqual([await isWaiting(), waits.isHeld(CHILD)], [true, true]);
});

test("the fetches of another group with the same client id and host release no child", async () => {
  const { rivals, connect, isWaiting } = await setUp([member("a", PARENT, CHILD)]);
  rivals.push("a");
  connect("a")(FENCE);
  assert.equal(await isWaiting(), true);
  connect("a")(FENCE);
  assert.equal(await isWaiting(), false);
});

test("a member behind a proxy is recognized by its client id, and one that never fetches the parent waits 30 seconds", async () => {
  const { clock, connect, isWaiting } = await setUp([member("a", PARENT, CHILD)]);
  assert.equal(await isWaiting(), true);
  clock.advance(30_000);
  assert.equal(await isWaiting(), false);
  connect("proxy")(FENCE - 1);
  assert.equal(await isWaiting(), true);
});

test("a running group without offsets begins a new child at its first record, but only once", async () => {
  const { waits, childOffset, connect, isWaiting } = await setUp([member("a", PARENT, CHILD)], [PARENT]);
  assert.deepEqual([waits.isHeld(CHILD), childOffset()], [false, 0]);
  waits.beforeOffsetFetch([PARENT, CHILD]);
  assert.deepEqual([await isWaiting(), childOffset()], [true, 0]);
  connect("a")(FENCE);
  assert.deepEqual([await isWaiting(), childOffset()], [false, undefined]);
});

test("a connection is held by the likeliest claims, and only at the first record of a child", async () => {
  const clock = new FakeClock();
  const grown = new FakeView(1).addTopic("t", 2, { growths });
  const isHeld = async (
    claims: readonly Partial<Claim>[],
    { offset = 0, isComplete = true } = {},
  ): Promise<boolean> => {
    const usual = { ...CHILD, clientHost: "here", isActive: true, waits: true };
    const findClaims = async () => ({ claims: claims.map((claim) => ({ ...usual, ...claim })), isComplete });
    const routing = {
      clock,
      fetchCalls: { positions: new FetchPositions(clock), findClaims },
    };
    const call = { clientId: "app", caller: { address: "here:1" }, signal: new AbortController().signal };
    const held = new HeldFetches(routing as unknown as KafkaRouting, call as KafkaCall);
    const outcome = { range: { logStartOffset: 0 }, nextOffset: 5 } as FetchedPartition;
    return (await held.withhold([{ ...CHILD, offset, grown } as GrownTarget], [outcome])).size > 0;
  };
  assert.equal(await isHeld([]), false);
  assert.equal(await isHeld([], { isComplete: false }), true);
  assert.equal(await isHeld([{}], { offset: 1 }), false);
  assert.equal(await isHeld([{}, { waits: false }]), true);
  assert.equal(await isHeld([{ clientHost: "proxy" }]), true);
  assert.equal(await isHeld([{ clientHost: "other" }, { waits: false }]), false);
  assert.equal(await isHeld([{ isActive: false }, { waits: false }]), false);
});

test("a running group stores its start in a child before the child has a leader, for the next coordinator", async () => {
  const firsts: (number | undefined)[] = [undefined];
  const { waits, clock, childOffset } = await setUp([member("a", PARENT)], [PARENT], firsts);
  assert.deepEqual([childOffset(), waits.isHeld(CHILD)], [0, true]);
  firsts[0] = 3;
  clock.advance(1_000);
  await waits.check(["t"], { owned: () => [PARENT] });
  await setImmediate();
  assert.deepEqual([childOffset(), waits.isHeld(CHILD)], [3, false]);
});
