import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { logIndex, term } from "../../../src/base/ids.ts";
import { MIB } from "../../../src/base/limits.ts";
import { FillPace } from "../../../src/core/replica/fill-pace.ts";
import { EntryKind } from "../../../src/core/replica/replica-ports.ts";
import { ReplicationBudget } from "../../../src/core/replica/replication-budget.ts";
import type { Frame } from "../../../src/core/storage/log.ts";
import type { Snapshot } from "../../../src/core/storage/replica-store.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";
import { frames } from "../../support/frames.ts";
import { immediateLane } from "../../support/immediate-lane.ts";
import { at, Fixture, replicateFrom, to } from "./replicator-fixture.ts";

test("entries that the log has dropped, though the core does not know it yet, are not read", () => {
  const fixture = new Fixture();
  fixture.logStart = at(5);
  fixture.replicator.replicate(replicateFrom(3, 9));
  assert.ok(fixture.hasSentNothing);
  assert.deepEqual(fixture.failures, []);
});

test("entries that were read while the leadership was lost are not sent", async () => {
  const fixture = new Fixture();
  fixture.read = Promise.resolve(frames(4, 6));
  fixture.replicator.replicate(replicateFrom(3, 6));
  fixture.leads = false;
  await settle();
  assert.ok(fixture.hasSentNothing);
});

test("a snapshot that was found after the leadership was lost is not sent", async () => {
  const fixture = new Fixture();
  const configuration = { voters: [], learners: [], w: 1, r: 1 };
  fixture.snapshot = { ...at(3), configuration, nextOffset: 3 as Snapshot["nextOffset"], state: Buffer.alloc(0) };
  fixture.replicator.sendSnapshot(to, term(1));
  fixture.leads = false;
  await settle();
  assert.deepEqual(fixture.sent, []);
  assert.deepEqual(fixture.events, [{ kind: "snapshot-sent", to: to.replicaId, term: term(1) }]);
});

test("a follower with a full disk gets the entries before the next records, but no records", async () => {
  const fixture = new Fixture();
  fixture.takesRecords = false;
  const [first, second, third] = frames(4, 6, { bodyBytes: 10 });
  assert.ok(first !== undefined && second !== undefined && third !== undefined);
  fixture.read = Promise.resolve([{ ...first, kind: EntryKind.noOp }, second, third]);
  fixture.replicator.replicate(replicateFrom(3, 9));
  await settle();
  assert.deepEqual(
    fixture.sent.map((message) => message.kind === "append" && message.entries.map((entry) => entry.index)),
    [[4]],
  );
  const other = new Fixture();
  other.takesRecords = false;
  other.read = Promise.resolve([second, third]);
  other.replicator.replicate(replicateFrom(4, 9));
  await settle();
  assert.ok(other.hasSentNothing);
});

test("frames from disk are sent as entries, and the core learns the last one", async () => {
  const fixture = new Fixture();
  fixture.read = Promise.resolve(frames(4, 6, { bodyBytes: 10 }));
  fixture.replicator.replicate(replicateFrom(3, 9));
  await settle();
  const [message] = fixture.sent;
  assert.ok(message?.kind === "append");
  assert.deepEqual(
    message.entries.map((entry) => entry.index),
    [4, 5, 6],
  );
  assert.deepEqual(fixture.events, [{ kind: "replicated", to: to.replicaId, term: term(1), through: 6, bytes: 30 }]);
});

test("nothing is sent to a link whose queue is full", () => {
  const fixture = new Fixture();
  fixture.hasRoom = false;
  fixture.replicator.replicate(replicateFrom(3, 6));
  assert.ok(fixture.hasSentNothing);
});

test("a failed read stops the replica only if the entries are still part of the log", async () => {
  const fixture = new Fixture();
  fixture.read = Promise.reject(new QuireError("OFFSET_OUT_OF_RANGE", "dropped"));
  fixture.replicator.replicate(replicateFrom(3, 6));
  fixture.logStart = at(5);
  await settle();
  assert.deepEqual(fixture.failures, []);
  fixture.logStart = at(0);
  fixture.read = Promise.reject(new QuireError("LOG_CORRUPT", "damaged"));
  fixture.replicator.replicate(replicateFrom(3, 6));
  await settle();
  assert.equal(fixture.failures.length, 1);
});

test("at most 16 reads for followers run at a time, and a failed read frees its place too", async () => {
  const fixture = new Fixture(new ReplicationBudget(4 * 1024 * 1024));
  const waiting: { resolve: (read: Frame[]) => void; reject: (error: Error) => void }[] = [];
  for (let reads = 1; reads <= 16; reads++) {
    fixture.read = new Promise((resolve, reject) => waiting.push({ resolve, reject }));
    fixture.replicator.replicate(replicateFrom(3, 6, 10 + (reads % 4)));
  }
  assert.deepEqual(fixture.events, []);
  fixture.replicator.replicate(replicateFrom(3, 6, 3));
  assert.ok(fixture.hasSentNothing);
  waiting[0]?.resolve(frames(4, 6, { bodyBytes: 10 }));
  waiting[1]?.reject(new QuireError("LOG_CORRUPT", "rot"));
  await settle();
  assert.equal(fixture.sent.length, 1);
  assert.equal(fixture.failures.length, 1);
  fixture.read = Promise.resolve(frames(4, 6, { bodyBytes: 10 }));
  fixture.replicator.replicate(replicateFrom(3, 6));
  fixture.replicator.replicate(replicateFrom(3, 6));
  await settle();
  assert.equal(fixture.sent.length, 3);
});

test("bytes in flight to a broker are limited over all replica sets, and the others wait in order", async () => {
  const budget = new ReplicationBudget(8 * 1024 * 1024);
  const [first, second, third] = [new Fixture(budget), new Fixture(budget), new Fixture(budget)];
  first.read = Promise.resolve(frames(4, 7, { bodyBytes: 1024 * 1024 }));
  first.replicator.replicate(replicateFrom(3, 7));
  await settle();
  assert.equal(first.sent.length, 1);
  for (const late of [second, third]) {
    late.read = Promise.resolve(frames(4, 6, { bodyBytes: 10 }));
    late.replicator.replicate(replicateFrom(3, 6));
  }
  const elsewhere = new Fixture(budget);
  elsewhere.read = second.read;
  elsewhere.replicator.replicate(replicateFrom(3, 6, 3));
  await settle();
  assert.deepEqual(
    [second.sent.length, third.sent.length, elsewhere.sent.length],
    [0, 0, 1],
    "another broker has room",
  );
  third.leads = false;
  first.inflightBytes = 3 * 1024 * 1024;
  first.replicator.updateBudget();
  await settle();
  assert.equal(second.sent.length, 1);
  assert.ok(third.hasSentNothing, "it no longer leads");
});

test("a read in progress counts with the bytes that it may return, and sent bytes count until the core counts fewer", async () => {
  const budget = new ReplicationBudget(4 * 1024 * 1024);
  const [reader, late] = [new Fixture(budget), new Fixture(budget)];
  let finish: (read: Frame[]) => void = () => undefined;
  for (let reads = 1; reads <= 4; reads++) {
    reader.read = new Promise((resolve) => {
      finish = resolve;
    });
    reader.replicator.replicate(replicateFrom(3, 6));
  }
  late.read = Promise.resolve(frames(4, 6, { bodyBytes: 10 }));
  late.replicator.replicate(replicateFrom(3, 6));
  await settle();
  assert.equal(late.sent.length, 0);
  finish(frames(4, 6, { bodyBytes: 10 }));
  await settle();
  assert.equal(late.sent.length, 1);
});

test("cached entries do not wait behind catch-up, and a follower that has caught up moves to their budget", async () => {
  const budget = new ReplicationBudget(2 * 1024 * 1024);
  const [behind, tail, other] = [new Fixture(budget), new Fixture(budget), new Fixture(budget)];
  behind.read = Promise.resolve(frames(4, 6, { bodyBytes: 1024 * 1024 }));
  behind.replicator.replicate(replicateFrom(3, 6));
  await settle();
  assert.equal(behind.sent.length, 1);
  tail.cached = frames(4, 6, { bodyBytes: 10 });
  tail.replicator.replicate(replicateFrom(3, 6));
  other.read = Promise.resolve(frames(4, 6, { bodyBytes: 10 }));
  other.replicator.replicate(replicateFrom(3, 6));
  await settle();
  assert.deepEqual([tail.sent.length, other.sent.length], [1, 0]);
  // The next entry is cached, so all bytes in flight to this follower move to the other budget.
  behind.inflightBytes = 512 * 1024;
  behind.replicator.updateBudget();
  await settle();
  assert.equal(other.sent.length, 1, "there is room for catch-up");
  budget.catchUp.count(to.nodeId, 512 * 1024 - 40);
  behind.cached = frames(7, 7, { bodyBytes: 10 });
  behind.replicator.replicate(replicateFrom(6, 7));
  assert.equal(behind.sent.length, 2);
  budget.catchUp.count(to.nodeId, 512 * 1024);
  let wasServed = false;
  budget.catchUp.whenRoom(to.nodeId, () => {
    wasServed = true;
  });
  assert.ok(wasServed, "none of its bytes are left in the budget for catch-up");
});

test("the time until a follower has entries on its disk is measured by broker, one message at a time", () => {
  const fixture = new Fixture();
  const { replicator, clock, metrics } = fixture;
  const seconds = (): readonly number[] => metrics.recorded("quire_replication_delay_seconds", { broker: "2" });
  const send = (index: number, inflightBytes: number): void => {
    fixture.cached = frames(index, index, { bodyBytes: 10 });
    replicator.replicate(replicateFrom(index - 1, index));
    fixture.inflightBytes = inflightBytes;
    replicator.updateBudget();
  };
  const acknowledge = (match: number | undefined, inflightBytes: number): void => {
    fixture.match = match === undefined ? undefined : logIndex(match);
    fixture.inflightBytes = inflightBytes;
    replicator.updateBudget();
  };
  acknowledge(3, 0);
  send(4, 10);
  clock.advance(20);
  send(5, 20);
  clock.advance(5);
  acknowledge(4, 10);
  assert.deepEqual(seconds(), [0.025]);
  acknowledge(5, 0);
  assert.deepEqual(seconds(), [0.025], "the second message was sent during the measurement of the first");

  send(6, 10);
  clock.advance(400);
  acknowledge(5, 0);
  clock.advance(400);
  acknowledge(6, 0);
  assert.deepEqual(seconds(), [0.025, 0.8], "a message that is sent again counts from the first time");

  send(7, 10);
  acknowledge(0, 0);
  clock.advance(3_600_000);
  acknowledge(7, 0);
  send(8, 10);
  acknowledge(undefined, 0);
  assert.equal(seconds().length, 2, "the time while the broker is down, or another one leads, does not count");
});

/**
 * Asks for the next 100 kB of the log as soon as the last ones were sent, for ten seconds. Returns the kB that were
 * sent.
 */
async function fill(
  bytesPerSecond: number,
  prepare: (fixture: Fixture) => void,
  grownBytesPerSecond = 0,
): Promise<number> {
  const clock = new FakeClock();
  const fixture = new Fixture(new ReplicationBudget(2 ** 30, new FillPace(clock, immediateLane, () => bytesPerSecond)));
  prepare(fixture);
  fixture.read = Promise.resolve(frames(4, 4, { bodyBytes: 100_000 }));
  for (let asked = 0, step = 0; step < 1_000; step++) {
    if (asked === fixture.sent.length) {
      asked += 1;
      fixture.replicator.replicate(replicateFrom(3, 4));
    }
    fixture.logBytes += grownBytesPerSecond / 100;
    clock.advance(10);
    await settle();
  }
  return 100 * fixture.sent.length;
}

test("a learner is filled at the throttle plus the growth of the log, and a voter without a limit", async () => {
  const isAbout = (kilobytes: number, expected: number): void =>
    assert.ok(Math.abs(kilobytes - expected) <= expected / 20, `${kilobytes} kB`);
  isAbout(await fill(1_000_000, () => undefined), 10_000);
  isAbout(await fill(1_000_000, () => undefined, 2_000_000), 30_000);
  assert.equal(await fill(1_000_000, (fixture) => Object.assign(fixture, { isLearner: false })), 100_000);
  assert.equal(await fill(0, () => undefined), 100_000);
});

test("a large snapshot is repeated only when it is no longer in transit", async () => {
  const fixture = new Fixture();
  fixture.snapshot = { ...at(5), state: Buffer.alloc(100_000) } as unknown as Snapshot;
  const sentCounts: number[] = [];

  for (const isInTransit of [true, true, false]) {
    fixture.isInTransit = isInTransit;
    fixture.replicator.sendSnapshot(to, term(1));
    await settle();
    sentCounts.push(fixture.sent.length);
  }

  assert.deepEqual(sentCounts, [1, 1, 2]);
  assert.equal(fixture.events.length, 3);
});

test("the record batch that a full disk holds up is read only once", async () => {
  const fixture = new Fixture();
  const repeat = async (): Promise<void> => {
    fixture.replicator.replicate(replicateFrom(3, 9));
    await settle();
  };
  fixture.takesRecords = false;
  fixture.read = Promise.resolve(frames(4, 4));
  for (let i = 0; i < 3; i++) await repeat();
  assert.deepEqual([fixture.reads, fixture.sent.length, fixture.events.length], [1, 0, 3]);
  fixture.takesRecords = true;
  await repeat();
  assert.equal(fixture.sent.length, 1);
});

/** Starts to fill `count` learners on one broker, each with one frame. None of them acknowledges anything. */
function fillMany(
  count: number,
  bodyBytes: number,
  budget: ReplicationBudget,
): { learners: Fixture[]; filled: () => number } {
  const read = Promise.resolve(frames(4, 4, { bodyBytes }));
  const learners = Array.from({ length: count }, () => Object.assign(new Fixture(budget), { read }));
  for (const { replicator } of learners) replicator.replicate(replicateFrom(3, 4));
  return { learners, filled: () => learners.filter(({ sent }) => sent.length > 0).length };
}

async function pass(clock: FakeClock, ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 10) {
    clock.advance(10);
    await settle();
  }
}

test("learners that have waited for the throttle keep to the budget of their broker, and then to the throttle again", async () => {
  const clock = new FakeClock();
  const { learners, filled } = fillMany(
    40,
    MIB / 2,
    new ReplicationBudget(4 * MIB, new FillPace(clock, immediateLane, () => 10 * MIB)),
  );
  await pass(clock, 3_000);
  assert.equal(filled(), 4);
  for (let step = 0; step < 50; step++) {
    for (const { replicator } of learners) replicator.updateBudget();
    await pass(clock, 10);
  }
  assert.ok(Math.abs(filled() - 15) <= 1, `${filled()} learners`);
});

test("small partitions use only as much of the throttle as they have bytes", async () => {
  const clock = new FakeClock();
  const { filled } = fillMany(
    100,
    1_000,
    new ReplicationBudget(4 * MIB, new FillPace(clock, immediateLane, () => MIB)),
  );
  await pass(clock, 200);
  assert.equal(filled(), 100);
});
