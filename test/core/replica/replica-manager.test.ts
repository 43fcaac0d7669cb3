import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, nodeId, replicaId, replicaSetId, term } from "../../../src/base/ids.ts";
import { KIB, MIB, timing } from "../../../src/base/limits.ts";
import { noOpMetrics, silentLogger } from "../../../src/base/ports.ts";
import { Scheduler } from "../../../src/base/scheduler/scheduler.ts";
import { PartitionState } from "../../../src/core/broker/partition/partition-state.ts";
import { entryOf } from "../../../src/core/replica/frames.ts";
import { LocalReplicaManager } from "../../../src/core/replica/replica-manager.ts";
import { EntryKind, type ReplicaSpec } from "../../../src/core/replica/replica-ports.ts";
import type { Frame } from "../../../src/core/storage/log.ts";
import type { ReplicaRecord } from "../../../src/core/storage/replica-store.ts";
import { installedModules } from "../../../src/installed/state.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";
import { frames } from "../../support/frames.ts";
import { MemoryStore } from "../../support/memory-store.ts";
import { wallTime } from "../../support/wall-time.ts";
import { MemoryLog } from "../storage/memory-log.ts";

const SET = replicaSetId(7);
const SELF = nodeId(1);
const nameOf = ({ replicaSetId: set, replicaId: replica }: ReplicaRecord): string => `${set}-${replica}`;
const specOf = (replica: number, set = SET): ReplicaSpec => ({
  replicaSetId: set,
  replicaId: replicaId(replica),
  initial: { voters: [{ replicaId: replicaId(replica), nodeId: SELF }], learners: [], w: 1, r: 1 },
  logSettings: { segmentBytes: 4 * KIB, segmentAgeMs: 0, flush: "batch", flushIntervalMs: 1 },
});

/** The replica manager of one broker. Its logs are in memory, and `events` lists what happens to them. */
class Fixture {
  readonly clock = new FakeClock();
  readonly store = new MemoryStore();
  readonly open = new Set<string>();
  readonly events: string[] = [];
  readonly sent: unknown[] = [];
  hasRoom = true;
  /** Run when a log is opened, deleted or closed. */
  onOpen: () => Promise<void> = async () => undefined;
  onDelete: () => Promise<void> = async () => undefined;
  onClose: (name: string) => void = () => undefined;
  readonly manager = new LocalReplicaManager({
    self: SELF,
    store: this.store,
    logs: {
      open: async (record, settings, callbacks) => {
        await this.onOpen();
        return this.#log(
          nameOf(record),
          new MemoryLog({ clock: this.clock, time: wallTime(this.clock), settings, callbacks }),
        );
      },
      setAside: async (record) => {
        assert.ok(!this.open.has(nameOf(record)), "a log that is open is not moved");
        this.events.push(`set aside ${nameOf(record)}`);
        return "";
      },
      delete: async (record) => {
        assert.ok(!this.open.has(nameOf(record)), "a log that is open is not removed");
        await this.onDelete();
        this.events.push(`delete ${nameOf(record)}`);
      },
    },
    peers: { send: (_to, { message }) => this.sent.push(message) > 0, queuedBytes: () => 0, takesRecords: () => true },
    clock: this.clock,
    lane: new Scheduler(this.clock).replication,
    random: { below: () => 0, uuid: () => "" },
    logger: silentLogger,
    metrics: noOpMetrics,
    tickMs: timing.tickMs,
    takesRecords: () => this.hasRoom,
    time: wallTime(this.clock),
    core: { ...timing, inflightMessagesMax: 16, inflightBytesMax: 64 * KIB },
    machineFor: () => ({ machine: new PartitionState(installedModules), cutPolicy: "records" }),
    leadershipChanged: () => undefined,
  });

  #log(name: string, log: MemoryLog): MemoryLog {
    assert.ok(!this.open.has(name), "a log is open once");
    this.open.add(name);
    this.events.push(`open ${name}`);
    const close = log.close.bind(log);
    log.close = async () => {
      this.onClose(name);
      await close();
      this.open.delete(name);
    };
    return log;
  }
}

test("`start` returns the replica that runs already, also for two calls at once", async () => {
  const { manager, events } = new Fixture();
  const [first, second] = await Promise.all([manager.start(specOf(1)), manager.start(specOf(1))]);
  assert.equal(first, second);
  assert.equal(await manager.start(specOf(1)), first);
  assert.deepEqual(events, ["open 7-1"]);
  await manager.stop();
});

test("a replica is not opened while it is being removed", async () => {
  const fixture = new Fixture();
  const { manager, events } = fixture;
  await manager.start(specOf(1));
  let removed: () => void = () => undefined;
  fixture.onDelete = () => new Promise((resolve) => (removed = resolve));
  const removal = manager.remove(SET);
  const start = manager.start(specOf(2));
  await settle();
  assert.equal(manager.get(SET), undefined);
  assert.deepEqual(events, ["open 7-1"]);
  removed();
  await removal;
  assert.equal((await start).replicaId, 2);
  assert.deepEqual(events, ["open 7-1", "delete 7-1", "open 7-2"]);
  await manager.stop();
});

test("a halted replica takes no requests, saves no snapshot, and is closed by its removal or by a stop", async (t) => {
  const { manager, store, open, events } = new Fixture();
  const sets = [SET, replicaSetId(8)];
  const replicas = await Promise.all(sets.map((set, at) => manager.start(specOf(at + 1, set))));
  await settle();
  const saves = t.mock.method(store, "saveSnapshot");
  for (const set of sets) manager.halt(set);
  assert.deepEqual([[...manager.all()], manager.awake, open.size], [[], 0, 2]);
  for (const replica of replicas) await assert.rejects(replica.readIndex(), { reason: "SHUTTING_DOWN" });
  await manager.remove(SET);
  assert.deepEqual([events.at(-1), open.size], ["delete 7-1", 1]);
  await manager.stop();
  assert.deepEqual([open.size, saves.mock.callCount()], [0, 0]);
});

test("a newer replica replaces an older one and its data, and an older one is refused", async () => {
  const { manager, store, events } = new Fixture();
  await manager.start(specOf(4));
  await manager.start(specOf(9));
  assert.deepEqual(events, ["open 7-4", "delete 7-4", "open 7-9"]);
  await assert.rejects(manager.start(specOf(4)), { reason: "CONFLICT" });
  assert.equal(manager.get(SET)?.replicaId, 9);
  assert.deepEqual(await store.replicas(), [{ replicaSetId: SET, replicaId: 9 }]);
  await manager.stop();
});

test("a replica that could not be opened leaves no log open, and can be started again or removed", async () => {
  const { manager, store, open, events } = new Fixture();
  const { snapshots } = store;
  store.snapshots = () => Promise.reject(new Error("EIO"));
  await assert.rejects(manager.start(specOf(1)), { message: "EIO" });
  assert.equal(open.size, 0);
  await assert.rejects(manager.start(specOf(1)), { message: "EIO" });
  store.snapshots = snapshots;
  await manager.remove(SET);
  assert.deepEqual(await store.replicas(), []);
  assert.equal(events.at(-1), "delete 7-1");
  assert.equal((await manager.start(specOf(2))).replicaId, 2);
  await manager.stop();
});

test("without room on the disk a follower accepts no records, but other entries", async () => {
  const fixture = new Fixture();
  const { manager } = fixture;
  const member = (id: number) => ({ replicaId: replicaId(id), nodeId: nodeId(id) });
  const replica = await manager.start({
    ...specOf(1),
    initial: { voters: [member(1), member(2)], learners: [], w: 2, r: 2 },
  });
  const append = (from: number, entries: readonly Frame[]): void => {
    const message = {
      kind: "append",
      term: term(5),
      previous: { index: logIndex(from), term: term(from === 0 ? 0 : 1) },
      commit: logIndex(0),
      round: 0,
    } as const;
    manager.receive(nodeId(2), {
      replicaSetId: SET,
      from: replicaId(2),
      to: replicaId(1),
      message: { ...message, entries: entries.map(entryOf) },
    });
  };
  const [first, ...records] = frames(1, 3, { bodyBytes: 10 });
  assert.ok(first !== undefined);
  const noOp = { ...first, kind: EntryKind.noOp };
  fixture.hasRoom = false;
  append(0, [noOp]);
  assert.equal(replica.log.lastIndex, 1);
  append(1, records);
  assert.equal(replica.log.lastIndex, 1);
  fixture.hasRoom = true;
  append(1, records);
  assert.equal(replica.log.lastIndex, 3);
  fixture.hasRoom = false;
  // Entries that are already in the log need no room.
  append(0, [noOp, ...records]);
  assert.equal(replica.term, 5);
  await manager.stop();
});

test("a message reaches only the replica that it names, once that is open", async () => {
  const fixture = new Fixture();
  const { manager } = fixture;
  const message = { kind: "heartbeat", term: term(50), commit: logIndex(0), round: 0, quiesce: false } as const;
  const envelopeTo = (to: number): Parameters<LocalReplicaManager["receive"]>[1] => ({
    replicaSetId: SET,
    from: replicaId(2),
    to: replicaId(to),
    message,
  });
  let opened: () => void = () => undefined;
  fixture.onOpen = () => new Promise((resolve) => (opened = resolve));
  const start = manager.start(specOf(3));
  await settle();
  manager.receive(nodeId(2), envelopeTo(3));
  opened();
  const replica = await start;
  manager.receive(nodeId(2), envelopeTo(1));
  assert.equal(replica.term, 0);
  manager.receive(nodeId(2), envelopeTo(3));
  assert.equal(replica.term, 50);
  await manager.stop();
});

test("an error of one replica does not keep the others from stopping, and no timer remains", async () => {
  const fixture = new Fixture();
  const { manager, open, clock } = fixture;
  for (const set of [1, 2, 3]) await manager.start(specOf(set, replicaSetId(set)));
  fixture.onClose = (name) => {
    if (name === "2-2") throw new Error("EIO");
  };
  await assert.rejects(manager.stop(), { message: "EIO" });
  assert.deepEqual([...open], ["2-2"]);
  assert.equal(clock.timers, 0);
  await assert.rejects(manager.start(specOf(5)), { reason: "SHUTTING_DOWN" });
});

test("`stop` waits for a replica that is being opened, and refuses later tasks", async () => {
  const fixture = new Fixture();
  const { manager, open } = fixture;
  let opened: () => void = () => undefined;
  fixture.onOpen = () => new Promise((resolve) => (opened = resolve));
  const start = manager.start(specOf(1));
  const after = manager.remove(SET);
  await settle();
  const stop = manager.stop();
  opened();
  await start;
  await assert.rejects(after, { reason: "SHUTTING_DOWN" });
  await stop;
  assert.equal(open.size, 0);
});

test("a first pre-vote that arrives while its replica opens is answered afterwards, unless the opening fails", async () => {
  const fixture = new Fixture();
  const { manager, sent } = fixture;
  const voters = [2, 1, 3].map((id) => ({ replicaId: replicaId(id), nodeId: nodeId(id) }));
  const start = (set: number) =>
    manager.start({ ...specOf(1, replicaSetId(set)), initial: { voters, learners: [], w: 2, r: 2 } });
  const message = { kind: "pre-vote", term: term(1), last: { index: logIndex(0), term: term(0) } } as const;
  const ask = (set: number) =>
    manager.receive(nodeId(2), { replicaSetId: replicaSetId(set), from: replicaId(2), to: replicaId(1), message });
  fixture.onOpen = async () => {
    ask(7);
    throw new Error("no disk");
  };
  await assert.rejects(start(7), /no disk/);
  fixture.onOpen = async () => ask(8);
  await start(7);
  assert.deepEqual(sent, []);
  await start(8);
  assert.deepEqual(sent, [{ kind: "pre-vote-reply", term: 1, granted: true }]);
  await manager.stop();
});

test("replicas with large snapshots open within a budget of bytes, and a small one passes those that wait", async (context) => {
  const { manager, store } = new Fixture();
  const small = replicaSetId(15);
  const reading = new Map<number, () => void>();
  const read = store.snapshots.bind(store);
  context.mock.method(store, "largestSnapshotBytes", (id: number) => (id === small ? 0 : 12 * MIB));
  context.mock.method(store, "snapshots", async (id: typeof SET) => {
    await new Promise<void>((resolve) => reading.set(id, resolve));
    reading.delete(id);
    if (id === 11) throw new Error("unreadable");
    return read(id);
  });
  const finish = async (...ids: number[]): Promise<number[]> => {
    for (const id of ids) reading.get(id)?.();
    await settle();
    return [...reading.keys()].sort();
  };

  const opened = Promise.allSettled([11, 12, 13, 14, small].map((id) => manager.start(specOf(1, replicaSetId(id)))));

  assert.deepEqual(await finish(), [11, 12, small]);
  assert.deepEqual(await finish(11, small), [12, 13]);
  assert.deepEqual(await finish(12, 13), [14]);
  await finish(14);
  assert.equal((await opened).filter(({ status }) => status === "fulfilled").length, 4);
});
