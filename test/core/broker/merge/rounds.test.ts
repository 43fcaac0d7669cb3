import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { term } from "../../../../src/base/ids.ts";
import { limits } from "../../../../src/base/limits.ts";
import type { EndAppend } from "../../../../src/base/scheduler/append-window.ts";
import type { ClientLane } from "../../../../src/base/scheduler/scheduler.ts";
import type { ProduceRequest } from "../../../../src/core/broker/data-plane-port.ts";
import { PAUSE_MS_MAX } from "../../../../src/core/broker/merge/congestion.ts";
import { PacedRounds } from "../../../../src/core/broker/merge/paced-rounds.ts";
import { batchOf } from "../../../support/batches.ts";
import { settle } from "../../../support/fake-clock.ts";
import { FakeReplica } from "../../../support/fake-replica.ts";
import { fixture } from "../fixture.ts";

/** A broker that leads three topics with syncs and one without. Its clock stands still, so no timer fires. */
function leader() {
  const { clock, view, replicas, dataPlane } = fixture();
  const lead = (topic: string, flush = "batch") => {
    const info = view.addTopic(topic);
    Object.assign(info, { settings: { ...info.settings, flush } });
    const replica = new FakeReplica(info.assignments[0]?.replicaSetId ?? assert.fail());
    replica.commitsAtOnce = false;
    replicas.set(replica.replicaSetId, replica);
    const send = async (value = "x", changes: Partial<ProduceRequest> = {}): Promise<void> => {
      const batch = batchOf([value]);
      dataPlane.produce({ topic, partition: 0, acks: "quorum", timeoutMs: 10_000, batch, ...changes }, () => {});
      await settle();
    };
    return { replica, send };
  };
  const topics = { a: lead("a"), b: lead("b"), c: lead("c"), unsynced: lead("unsynced", "interval") };
  /** The number of records in each entry, by topic. */
  const entries = async (): Promise<number[][]> => {
    await settle();
    return Object.values(topics).map(({ replica }) => replica.frames.map(({ batch }) => batch.recordCount));
  };
  return { ...topics, clock, entries };
}

test("the batches of one turn become one entry for each partition, without a timer", async () => {
  const { a, b, entries } = leader();
  await Promise.all([a.send(), b.send(), a.send()]);
  assert.deepEqual(await entries(), [[2], [1], [], []]);
});

test("batches of all partitions wait until the round's entry is synced, committed or refused, or is overdue", async () => {
  const ends: ((scene: ReturnType<typeof leader>) => void)[] = [
    ({ a }) => a.replica.syncAll(),
    ({ a }) => a.replica.commitAll(),
    ({ a }) => a.replica.failAll(new QuireError("QUORUM_UNAVAILABLE", "no quorum")),
    ({ clock }) => clock.advance(100),
  ];
  for (const end of ends) {
    const scene = leader();
    const { a, b, c, entries } = scene;
    for (const topic of [a, b, c, b]) await topic.send();
    assert.deepEqual(await entries(), [[1], [], [], []]);
    end(scene);
    assert.deepEqual((await entries()).slice(1), [[2], [1], []], String(end));
  }
});

test("a slow log skips rounds, and its late sync does not end another round", async () => {
  const { a, b, entries } = leader();
  await Promise.all([a.send(), b.send()]);
  await Promise.all([a.send(), b.send()]);
  b.replica.syncAll();
  assert.deepEqual(await entries(), [[1], [1, 1], [], []]);
  a.replica.syncAll();
  await a.send();
  assert.deepEqual(await entries(), [[1], [1, 1], [], []]);
  b.replica.syncAll();
  assert.deepEqual(await entries(), [[1, 2], [1, 1], [], []]);
});

test("a large batch and a topic without syncs neither wait for a round nor hold one up", async () => {
  const { a, b, c, unsynced, entries } = leader();
  const large = "x".repeat(limits.mergedPartBytes);
  await Promise.all([a.send(), a.send(large), a.send()]);
  await b.send();
  await c.send(large);
  await unsynced.send();
  assert.deepEqual(await entries(), [[1, 1], [1], [1], [1]]);
});

test("a round whose batches are all refused holds up nothing", async () => {
  const { a, b, entries } = leader();
  const sent = a.send();
  a.replica.term = term(a.replica.term + 1);
  await sent;
  await b.send();
  assert.deepEqual(await entries(), [[], [1], [], []]);
});

test("a round has at most 32 partitions, and the others follow in the next turn without waiting for its sync", () => {
  const due: (() => void)[] = [];
  const rounds = new PacedRounds({ soon: (run) => due.push(run), after: () => assert.fail(), monotonicMs: () => 0 });
  let proposed = 0;
  for (let left = 40; left > 0; left--)
    rounds.join({ proposeInRound: (running) => void (++proposed && running.enter()) });
  due.shift()?.();
  assert.equal(proposed, 32);
  due.shift()?.();
  assert.deepEqual([proposed, due.length], [40, 0]);
});

/** Like `leader`, with `a` and `b` at the beginning of a pause. `ofA` and `ofB` are their numbers of entries. */
async function congestedLeader() {
  const { a, b, c, clock, entries } = leader();
  const counts = async (): Promise<number[]> => (await entries()).slice(0, 3).map(({ length }) => length);
  const sendMany = () => Promise.all([a, b].flatMap(({ send }) => Array.from({ length: 20 }, () => send())));
  for (const tookMs of [1, 200, 200, 200, 200]) {
    await sendMany();
    clock.advance(tookMs);
    for (const { replica } of [a, b]) replica.commitAll();
  }
  await sendMany();
  for (const { replica } of [a, b]) replica.commitAll();
  const [ofA = 0, ofB = 0] = await counts();
  return { a, b, c, clock, counts, ofA, ofB };
}

test("congested partitions propose together after a pause, and a quiet one does not wait for it", async () => {
  const { a, b, c, clock, counts, ofA, ofB } = await congestedLeader();

  for (const topic of [a, b, c, a]) await topic.send();
  assert.deepEqual(await counts(), [ofA, ofB, 1]);
  c.replica.commitAll();
  clock.advance(PAUSE_MS_MAX);

  assert.deepEqual(await counts(), [ofA + 1, ofB + 1, 1]);
  assert.equal(a.replica.frames.at(-1)?.batch.recordCount, 2);
});

test("slow commits do not delay a batch with acks=leader, and later batches pause again", async () => {
  const { a, counts, ofA, ofB } = await congestedLeader();

  await a.send();
  await a.send("x", { acks: "leader" });
  assert.deepEqual(await counts(), [ofA + 1, ofB, 0]);
  a.replica.syncAll();
  await a.send();

  assert.deepEqual(await counts(), [ofA + 1, ofB, 0]);
});

test("a congested partition pauses only if the window of appends had room for it", async () => {
  const { a, b, counts, ofA, ofB } = await congestedLeader();
  const waiting: ((end: EndAppend) => void)[] = [];
  const laneWith = (append: ClientLane["append"]) => ({ lane: { append } as ClientLane });
  const withRoom = laneWith((start) => start(() => {}));
  const withoutRoom = laneWith((start) => void waiting.push(start));

  await b.send("x", withRoom);
  await a.send("x", withoutRoom);
  assert.deepEqual(await counts(), [ofA, ofB, 0]);
  waiting.shift()?.(() => {});

  assert.deepEqual(await counts(), [ofA + 1, ofB, 0]);
});
