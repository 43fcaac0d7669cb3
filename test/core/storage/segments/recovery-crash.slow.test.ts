/**
 * Recovery with a disk that loses any part of the unsynced bytes, in sectors of 512 bytes, and a process that dies at
 * any call.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, offset, term } from "../../../../src/base/ids.ts";
import type { Frame } from "../../../../src/base/records/frame.ts";
import type { Doubt } from "../../../../src/core/consensus/types.ts";
import { NOTE_DELAY_MS } from "../../../../src/core/storage/note-file.ts";
import type { SegmentedLog } from "../../../../src/core/storage/segments/segmented-log.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import * as fc from "../../../support/fast-check.ts";
import { makerOf } from "../../../support/frames.ts";
import { entriesOf, JournalDisk } from "../../../support/journal-disk.ts";

const { frame } = makerOf("mixed");

type Step =
  | { readonly kind: "append"; readonly sizes: readonly number[]; readonly newTerm: boolean }
  | { readonly kind: "truncate"; readonly back: number }
  | { readonly kind: "settle" }
  | { readonly kind: "turns"; readonly count: number }
  | { readonly kind: "drop"; readonly back: number }
  | { readonly kind: "reset"; readonly ahead: number }
  | { readonly kind: "configure"; readonly flush: "batch" | "interval" }
  /** Another log of the broker appends. */
  | { readonly kind: "other"; readonly size: number };

const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant("append" as const),
      sizes: fc.array(fc.integer({ min: 0, max: 900 }), { minLength: 1, maxLength: 5 }),
      newTerm: fc.boolean(),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant("truncate" as const), back: fc.integer({ min: 0, max: 12 }) }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("settle" as const) }) },
  { weight: 6, arbitrary: fc.record({ kind: fc.constant("turns" as const), count: fc.integer({ min: 1, max: 6 }) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("drop" as const), back: fc.integer({ min: 0, max: 12 }) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("reset" as const), ahead: fc.integer({ min: 0, max: 5 }) }) },
  {
    weight: 1,
    arbitrary: fc.record({
      kind: fc.constant("configure" as const),
      flush: fc.constantFrom("batch" as const, "interval" as const),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("other" as const), size: fc.integer({ min: 0, max: 700 }) }) },
);

const life = fc.record({
  steps: fc.array(step, { minLength: 5, maxLength: 30, size: "max" }),
  diesAfter: fc.integer({ min: 10, max: 250 }),
  isPowerCut: fc.boolean(),
});

/** The history of a log: its former states, and the entries that were reported as synced. */
class Ledger {
  /** The expected entries, from entry 1 on. Removed ones may be undefined. */
  entries: (Frame | undefined)[] = [];
  /**
   * The states before truncations and resets that are not synced yet. A crash may bring back a prefix of any of them.
   */
  versions: (Frame | undefined)[][] = [];
  /** Entries through this index may be dropped, and are never truncated. */
  droppable = 0;
  /** `used`: the log has had `flush: interval` in this boot. `cut`: the power has failed since. */
  deferral: "none" | "used" | "cut" = "none";
  /** Entries through this index are synced. */
  acked = 0;
  term = 1;
  doubt: Doubt | undefined;
  /** The log in the current process. */
  log: SegmentedLog | undefined;

  append(sizes: readonly number[], newTerm: boolean): Frame[] {
    if (newTerm) this.term += 1;
    const made = sizes.map((size, i) => {
      const index = this.entries.length + 1 + i;
      return frame({
        index,
        term: this.term,
        baseOffset: index - 1,
        body: Buffer.alloc(size, `${this.term}/${index} `),
      });
    });
    this.entries = [...this.entries, ...made];
    return made;
  }

  /** The process has died. Entries that were reported before count. */
  stop(): void {
    this.acked = Math.max(this.acked, Math.min(this.log?.syncedIndex ?? 0, this.entries.length));
    this.log = undefined;
  }

  truncate(from: number): void {
    this.versions.push(this.entries);
    this.entries = this.entries.slice(0, from - 1);
    this.acked = Math.min(this.acked, from - 1);
    this.term += 1;
  }

  reset(start: number): void {
    this.stop();
    this.versions.push(this.entries);
    this.entries = Array.from({ length: start }, () => undefined);
    this.droppable = start;
    this.term += 1;
  }
}

/** Asserts that `found` is a possible log after a crash. */
function assertIsPrefixOfSome(found: readonly Frame[], ledger: Ledger): void {
  const isPrefixOf = (version: readonly (Frame | undefined)[]): boolean =>
    found.every((each) => {
      const known = version[each.index - 1];
      return known?.term === each.term && known.body.equals(each.body) && known.baseOffset === each.baseOffset;
    });
  assert.ok([ledger.entries, ...ledger.versions].some(isPrefixOf), "the log is a prefix of one of its former states");
}

/**
 * Returns a disk with two logs of one broker. The files and limits of the journal are small, so that it is always being
 * cleared.
 */
const diskOf = (hasJournal: boolean, smallLogBytesMax: number): JournalDisk =>
  new JournalDisk({
    limits: { partBytesMax: 1_500, fileBytes: 3_000, bytesMax: 6_000, ageMsMax: 5 },
    log: { cacheBytes: 2_000 },
    hasJournal,
    smallLogBytesMax,
  });

/** Changes the log while its writes are under way. */
async function change(log: SegmentedLog, ledger: Ledger, step: Step): Promise<void> {
  if (step.kind === "truncate" && log.lastIndex - step.back > ledger.droppable) {
    const from = log.lastIndex - step.back;
    log.truncate(logIndex(from));
    ledger.truncate(from);
  } else if (step.kind === "drop" && log.syncedIndex > step.back) {
    ledger.droppable = Math.max(ledger.droppable, log.syncedIndex - step.back);
    void log.dropThrough(logIndex(log.syncedIndex - step.back));
  } else if (step.kind === "reset") {
    const start = Math.max(log.lastIndex, ledger.droppable) + step.ahead;
    ledger.reset(start);
    await log.reset({ index: logIndex(start), term: term(ledger.term) }, offset(start));
    ledger.versions = [];
    ledger.log = log;
  } else if (step.kind === "configure") {
    if (step.flush === "interval") ledger.deferral = "used";
    log.configure({ segmentBytes: 2_000, segmentAgeMs: 0, flush: step.flush, flushIntervalMs: 100 });
  }
}

async function live(disk: JournalDisk, ledger: Ledger, steps: readonly Step[]): Promise<void> {
  const { files } = disk;
  const { logs, close } = await disk.open();
  const [one, other] = logs;
  assert.ok(one !== undefined && other !== undefined);
  const { log, settled, synced } = one;
  // Recovery has reported the entries that it took over from the journal.
  synced.splice(0);
  const found = await entriesOf(log);
  assertIsPrefixOfSome(found, ledger);
  const start = log.logStart.index;
  assert.ok(start <= ledger.droppable, "no entry is dropped unasked");
  if (ledger.deferral === "cut" && log.doubt !== undefined) ledger.acked = 0;
  for (let i = start; i < ledger.acked; i++) {
    const expected = ledger.entries[i] ?? ledger.versions.at(-1)?.[i];
    assert.deepEqual(
      found[i - start],
      expected,
      `entry ${i + 1} was synced and is gone or another, of ${ledger.acked}`,
    );
  }
  assert.notEqual(log.doubt?.kind, "damaged", "a crash alone causes no damage");
  if (ledger.doubt !== undefined)
    assert.ok(log.doubt !== undefined && log.doubt.from <= ledger.doubt.from, "a doubt is not forgotten");
  ledger.doubt = log.doubt;
  ledger.entries = [...Array.from({ length: start }, () => undefined), ...found];
  ledger.versions = [];
  ledger.acked = log.lastIndex;
  ledger.deferral = "none";
  ledger.term += 1;
  ledger.log = log;
  for (const each of steps) {
    // A dead process does nothing. Entries that were reported before its death count.
    if (files.calls > files.diesAfter) return;
    if (each.kind === "append") log.append(ledger.append(each.sizes, each.newTerm));
    else if (each.kind === "settle") await settled();
    else if (each.kind === "turns") for (let turn = 0; turn < each.count; turn++) await new Promise(setImmediate);
    else if (each.kind === "other")
      other.log.append([
        frame({
          index: other.log.lastIndex + 1,
          term: 1,
          baseOffset: other.log.endOffset,
          body: Buffer.alloc(each.size),
        }),
      ]);
    else await change(log, ledger, each);
    if (files.calls > files.diesAfter) return;
    ledger.acked = log.syncedIndex;
    for (const last of synced.splice(0)) assert.equal(ledger.entries[last.index - 1]?.term, last.term);
  }
  if (files.diesAfter === Number.POSITIVE_INFINITY) {
    await close();
    assert.deepEqual(disk.journalPaths(), [], "files that no log needs are removed");
    ledger.acked = ledger.entries.length;
  }
}

/** Runs until the process is done or dead. The calls of a dead process never end. */
async function liveUntilDeath(disk: JournalDisk, ledger: Ledger, steps: readonly Step[]): Promise<void> {
  const { files, clock } = disk;
  assert.ok(clock instanceof FakeClock);
  let isDone = false;
  const death = (async () => {
    while (!isDone && files.calls <= files.diesAfter) {
      await new Promise(setImmediate);
      // The notes of the ends are written as early as possible.
      clock.advance(NOTE_DELAY_MS);
    }
  })();
  let error: unknown;
  const run = live(disk, ledger, steps).catch((thrown: unknown) => {
    error = thrown;
  });
  await Promise.race([run, death]);
  isDone = true;
  ledger.stop();
  if (error !== undefined) throw error;
}

for (const [where, hasJournal, smallLogBytesMax] of [
  ["", false, 0],
  [", with a journal too", true, 0],
  [", in a small log and while it moves to files", true, 8_000],
] as const) {
  test(`after a crash at any call, synced entries are read back, no others appear, and the doubt of a torn end lasts${where}`, async () => {
    await fc.assert(
      fc.property(
        fc.array(life, { minLength: 1, maxLength: 4, size: "max" }),
        fc.iterator(fc.nat(), { minLength: Infinity }),
        async (lives, chance) => {
          const below = (bound: number): number => (chance.next().value as number) % bound;
          const ledger = new Ledger();
          const disk = diskOf(hasJournal, smallLogBytesMax);
          for (const { steps, diesAfter, isPowerCut } of lives) {
            disk.files.diesAfter = diesAfter;
            await liveUntilDeath(disk, ledger, steps);
            if (isPowerCut && ledger.deferral === "used") ledger.deferral = "cut";
            if (isPowerCut) disk.cutPower(below);
            else disk.kill();
          }
          await live(disk, ledger, []);
        },
      ),
      { numRuns: 200, endOnFailure: true },
    );
  });
}
