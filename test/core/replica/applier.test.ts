import assert from "node:assert/strict";
import { test } from "node:test";
import { Slots } from "../../../src/base/algorithms/slots.ts";
import { QuireError } from "../../../src/base/errors.ts";
import { type LogIndex, logIndex, offset } from "../../../src/base/ids.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import { Applier } from "../../../src/core/replica/applier.ts";
import type { Frame } from "../../../src/core/storage/log.ts";
import { settle } from "../../support/fake-clock.ts";
import { frames } from "../../support/frames.ts";

const configuration = { voters: [], learners: [], w: 1, r: 1 };

/** A log of 30 entries. Unless `cached` is true, they must be read from disk, and each read waits for the test. */
class Fixture {
  readonly applied: number[] = [];
  readonly failures: Error[] = [];
  readonly reads: { readonly resolve: () => void; readonly reject: (error: Error) => void }[] = [];
  advances = 0;
  cached = false;
  onApplied: () => void = () => undefined;
  onApply: (frame: Frame) => void = () => undefined;
  changed: (frame: Frame) => Frame = (frame) => frame;
  readonly applier = new Applier({
    log: {
      readCached: (from, through) => (this.cached ? this.#frames(from, through) : undefined),
      read: (from, through) =>
        new Promise((resolve, reject) =>
          this.reads.push({ resolve: () => resolve(this.#frames(from, through)), reject }),
        ),
    },
    machine: {
      detail: "outline",
      apply: (frame) => this.onApply(frame),
      snapshot: () => Buffer.alloc(0),
      blank: () => Buffer.alloc(0),
      restore: () => undefined,
    },
    reads: new Slots(1),
    restoredFrom: { index: logIndex(0), nextOffset: offset(0), configuration },
    applied: (frame) => {
      this.applied.push(frame.index);
      this.onApplied();
    },
    advanced: () => {
      this.advances += 1;
    },
    failed: (error) => this.failures.push(error),
  });

  #frames(from: LogIndex, through: LogIndex): Frame[] {
    return frames(from, Math.min(through, 30), { bodyBytes: 4 }).map((frame) => this.changed(frame));
  }
}

test("committed entries are applied in order, each once, from memory or from disk", async () => {
  const fixture = new Fixture();
  fixture.cached = true;
  fixture.applier.applyThrough(logIndex(3));
  assert.deepEqual(fixture.applied, [1, 2, 3]);
  assert.equal(fixture.advances, 1);
  fixture.cached = false;
  fixture.applier.applyThrough(logIndex(4));
  fixture.applier.applyThrough(logIndex(5));
  assert.equal(fixture.reads.length, 1);
  fixture.reads[0]?.resolve();
  await settle();
  fixture.reads[1]?.resolve();
  await settle();
  assert.deepEqual(fixture.applied, [1, 2, 3, 4, 5]);
  assert.equal(fixture.applier.nextOffset, 5);
});

test("entries that commit while others are applied are applied after them", () => {
  const fixture = new Fixture();
  fixture.cached = true;
  fixture.onApplied = () => fixture.applier.applyThrough(logIndex(6));
  fixture.applier.applyThrough(logIndex(3));
  assert.deepEqual(fixture.applied, [1, 2, 3, 4, 5, 6]);
});

test("the result of a read is ignored if a snapshot was installed during it, and later entries are applied", async () => {
  for (const outcome of ["resolve", "reject"] as const) {
    const fixture = new Fixture();
    fixture.applier.applyThrough(logIndex(5));
    fixture.applier.pause();
    fixture.applier.restored(logIndex(20), offset(20), configuration);
    fixture.applier.applyThrough(logIndex(22));
    fixture.reads[0]?.[outcome](new QuireError("OFFSET_OUT_OF_RANGE", "dropped"));
    await settle();
    assert.deepEqual(fixture.failures, []);
    fixture.reads[1]?.resolve();
    await settle();
    assert.deepEqual(fixture.applied, [21, 22]);
  }
});

test("while log and state are being replaced, no entry is applied and a failed read is no failure", async () => {
  const fixture = new Fixture();
  fixture.applier.applyThrough(logIndex(5));
  fixture.applier.pause();
  fixture.reads[0]?.reject(new QuireError("OFFSET_OUT_OF_RANGE", "dropped"));
  await settle();
  fixture.cached = true;
  fixture.applier.applyThrough(logIndex(6));
  assert.deepEqual([fixture.applied, fixture.failures], [[], []]);
});

test("the state never goes back to an older snapshot", () => {
  const fixture = new Fixture();
  fixture.cached = true;
  fixture.applier.applyThrough(logIndex(6));
  assert.throws(() => fixture.applier.restored(logIndex(5), offset(5), configuration), { name: "InvariantError" });
});

test("an entry that cannot be read or applied stops the replica once, and no later entry is applied", async () => {
  const unreadable = new Fixture();
  unreadable.applier.applyThrough(logIndex(5));
  unreadable.reads[0]?.reject(new QuireError("LOG_CORRUPT", "damaged"));
  await settle();
  assert.equal(unreadable.failures.length, 1);
  const unknown = new Fixture();
  unknown.cached = true;
  unknown.onApply = ({ index }) => {
    if (index === 3) throw new QuireError("UNSUPPORTED", "a newer kind");
  };
  unknown.applier.applyThrough(logIndex(5));
  unknown.applier.applyThrough(logIndex(6));
  assert.deepEqual(unknown.applied, [1, 2]);
  assert.equal(unknown.failures.length, 1);
});

test("a configuration of an unknown version stops the replica, not the process", () => {
  const fixture = new Fixture();
  fixture.cached = true;
  fixture.changed = (frame) =>
    frame.index < 3
      ? frame
      : {
          ...frame,
          kind: EntryKind.configuration,
          batch: { ...frame.batch, recordCount: 0 },
          body: Buffer.from('{"v":2}'),
        };
  fixture.applier.applyThrough(logIndex(5));
  assert.deepEqual(fixture.applied, [1, 2]);
  assert.equal(fixture.failures.length, 1);
});
