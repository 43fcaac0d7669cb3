/**
 * The contract of the log port. `segments/segmented-log.test.ts` and `memory-log.test.ts` run it for their adapters.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, offset, term } from "../../../src/base/ids.ts";
import type { Frame } from "../../../src/base/records/frame.ts";
import { frameBytes } from "../../../src/base/records/frame-codec.ts";
import type { LogPosition } from "../../../src/core/consensus/types.ts";
import type { Log, LogCallbacks, LogSettings } from "../../../src/core/storage/log.ts";
import { type FrameVersions, makerOf } from "../../support/frames.ts";

export const contractSettings: LogSettings = {
  segmentBytes: 2_000,
  segmentAgeMs: 0,
  flush: "batch",
  flushIntervalMs: 1_000,
};

export interface ContractLog {
  readonly log: Log;
  /** Advances the cluster time, which dates segments. */
  advance(ms: number): void;
  /** Waits until all synced entries can be dropped. Absent where they always can be. */
  rest?(): Promise<void>;
}
/** Opens an empty log. The adapter's test closes and removes it. */
export type OpenContractLog = (callbacks: LogCallbacks, settings: LogSettings) => Promise<ContractLog>;

interface Opened extends ContractLog {
  readonly synced: LogPosition[];
  /** Resolves when all appended entries are reported as synced. */
  settled(): Promise<void>;
}

async function open(openLog: OpenContractLog, settings: Partial<LogSettings> = {}): Promise<Opened> {
  const synced: LogPosition[] = [];
  let wake: (() => void) | undefined;
  const callbacks: LogCallbacks = {
    onSynced: (last) => {
      synced.push(last);
      wake?.();
    },
    onFailed: (error) => assert.fail(error),
  };
  const { log, advance, rest } = await openLog(callbacks, { ...contractSettings, ...settings });
  const settled = async (): Promise<void> => {
    while (log.syncedIndex < log.lastIndex) {
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
  };
  return { log, advance, ...(rest && { rest }), synced, settled };
}

const indexes = (read: readonly Frame[] | undefined): number[] | undefined => read?.map((each) => each.index);
const readAll = async (log: Log): Promise<Frame[]> => {
  const found: Frame[] = [];
  for (let next = log.logStart.index + 1; next <= log.lastIndex; next = (found.at(-1)?.index ?? next) + 1) {
    found.push(...(await log.read(logIndex(next), log.lastIndex, 1_000)));
  }
  return found;
};

interface Contract extends ReturnType<typeof makerOf> {
  readonly name: string;
  readonly openLog: OpenContractLog;
}

export function logContract(adapter: string, openLog: OpenContractLog): void {
  for (const versions of ["version 1", "mixed"] as const satisfies readonly FrameVersions[]) {
    const contract: Contract = {
      name: `${adapter}, frames of ${versions === "mixed" ? "both versions" : versions}`,
      openLog,
      ...makerOf(versions),
    };
    appending(contract);
    dividing(contract);
    reading(contract);
    finding(contract);
    truncating(contract);
    dropping(contract);
  }
}

function appending({ name, openLog, frames }: Contract): void {
  test(`${name}: an empty log begins at zero`, async () => {
    const { log } = await open(openLog);
    assert.deepEqual(
      [log.logStart, log.lastIndex, log.syncedIndex, log.startOffset, log.endOffset],
      [{ index: 0, term: 0 }, 0, 0, 0, 0],
    );
    assert.deepEqual(
      [log.termRuns, log.segments(), log.doubt, log.termAt(logIndex(0)), log.termAt(logIndex(1))],
      [[], [], undefined, 0, undefined],
    );
  });

  test(`${name}: appended entries are readable at once and reported as synced later, in order and to the last`, async () => {
    const { log, synced, settled } = await open(openLog);
    log.append(frames(1, 3));
    assert.deepEqual(indexes(log.readCached(logIndex(1), logIndex(3), 10_000)), [1, 2, 3]);
    assert.deepEqual([log.lastIndex, log.endOffset, log.syncedIndex, synced], [3, 3, 0, []]);
    log.append(frames(4, 5, { term: 2 }));
    await settled();
    assert.deepEqual(synced.at(-1), { index: 5, term: 2 });
    assert.deepEqual(
      synced.map((last) => last.index),
      synced.map((last) => last.index).sort((a, b) => a - b),
    );
    assert.deepEqual(await readAll(log), [...frames(1, 3), ...frames(4, 5, { term: 2 })]);
  });

  test(`${name}: an append with a gap, an older term or a wrong offset breaks an invariant`, async () => {
    const { log } = await open(openLog);
    log.append(frames(1, 2, { term: 3 }));
    assert.throws(() => log.append(frames(4, 4, { term: 3 })), { name: "InvariantError" });
    assert.throws(() => log.append(frames(3, 3, { term: 2 })), { name: "InvariantError" });
    assert.throws(() => log.append(frames(3, 3, { term: 3, baseOffset: 7 })), { name: "InvariantError" });
  });

  test(`${name}: the log knows the term of every entry and of its start`, async () => {
    const { log } = await open(openLog);
    log.append([...frames(1, 2), ...frames(3, 3, { term: 4 }), ...frames(4, 6, { term: 9 })]);
    assert.deepEqual(log.termRuns, [
      { term: 1, first: 1 },
      { term: 4, first: 3 },
      { term: 9, first: 4 },
    ]);
    assert.deepEqual(
      [0, 1, 2, 3, 4, 6, 7].map((index) => log.termAt(logIndex(index))),
      [0, 1, 1, 4, 9, 9, undefined],
    );
  });
}

function dividing({ name, openLog, frame, frames }: Contract): void {
  test(`${name}: a segment ends before the entry that does not fit, and is complete as soon as that entry is appended`, async () => {
    const { log } = await open(openLog, { segmentBytes: 1_000 });
    log.append(frames(1, 4, { bodyBytes: 150 }));
    assert.deepEqual(
      log.segments().map((segment) => [segment.last, segment.endOffset]),
      [[{ index: 3, term: 1 }, 3]],
    );
    log.append([frame({ index: 5, baseOffset: 4, body: Buffer.alloc(5_000) }), frame({ index: 6, baseOffset: 5 })]);
    assert.deepEqual(
      log.segments().map((segment) => segment.last.index),
      [3, 4, 5],
    );
  });

  test(`${name}: the next append begins a new segment when the last one is old`, async () => {
    const { log, advance } = await open(openLog, { segmentAgeMs: 500 });
    log.append(frames(1, 1));
    advance(499);
    log.append(frames(2, 2));
    advance(1);
    assert.deepEqual(log.segments(), []);
    log.append(frames(3, 3));
    assert.deepEqual(
      log.segments().map((segment) => segment.last.index),
      [2],
    );
  });

  test(`${name}: the age of a log without records counts from its first one`, async () => {
    const { log, advance } = await open(openLog, { segmentAgeMs: 500 });
    const entry = (index: number, baseOffset: number, records: number) => [frame({ index, baseOffset, records })];
    const ends = () => log.segments().map((segment) => segment.last.index);
    log.append(entry(1, 0, 0));
    advance(500);
    log.append(entry(2, 0, 1));
    advance(499);
    log.append(entry(3, 1, 1));
    assert.deepEqual(ends(), []);
    advance(1);
    log.append(entry(4, 2, 0));
    advance(500);
    log.append(entry(5, 2, 1));
    assert.deepEqual(ends(), [3, 4], "a later date would delay the expiry of the segment before it");
  });

  test(`${name}: a segment ended when the next one began, whatever the timestamps of its records, and a wrong clock is corrected`, async () => {
    const { log, advance } = await open(openLog, { segmentBytes: 100 });
    const ended = (): number[] => log.segments().map((segment) => segment.endedMs);
    log.append(frames(1, 1));
    for (const [index, ms] of [
      [2, 10],
      [3, 5_000],
      [4, -4_000],
    ] as const) {
      advance(ms);
      log.append(frames(index, index));
    }
    assert.deepEqual(ended(), [1_000_010, 1_005_010, 1_005_010]);
    const now = { earliestMs: 1_001_010, latestMs: 1_001_010 };
    log.date({ ...now, isCertain: false });
    assert.deepEqual(
      ended(),
      [1_000_010, 1_005_010, 1_005_010],
      "while the time is uncertain, the slow clock may be the wrong one",
    );
    log.date({ ...now, isCertain: true });
    assert.deepEqual(ended(), [1_000_010, 1_001_010, 1_001_010]);
  });

  test(`${name}: new settings apply from the next append on`, async () => {
    const { log } = await open(openLog);
    log.append(frames(1, 2));
    log.configure({ ...contractSettings, segmentBytes: 200 });
    log.append(frames(3, 4));
    assert.deepEqual(
      log.segments().map((segment) => segment.last.index),
      [2, 3],
    );
  });
}

function reading({ name, openLog, frames }: Contract): void {
  test(`${name}: a read returns the entries that fit into the limit, and at least one`, async () => {
    const { log, settled } = await open(openLog);
    const written = frames(1, 60, { bodyBytes: 100 });
    log.append(written);
    await settled();
    const bytes = written.slice(6, 9).reduce((sum, each) => sum + frameBytes(each), 0);
    assert.deepEqual(indexes(await log.read(logIndex(7), logIndex(60), bytes)), [7, 8, 9]);
    assert.deepEqual(indexes(await log.read(logIndex(7), logIndex(60), bytes - 1)), [7, 8]);
    assert.deepEqual(indexes(await log.read(logIndex(7), logIndex(60), 0)), [7]);
    assert.deepEqual(indexes(await log.read(logIndex(59), logIndex(99), 9_000)), [59, 60]);
    assert.deepEqual(indexes(await log.read(logIndex(5), logIndex(5), 9_000)), [5]);
    assert.deepEqual(indexes(await log.read(logIndex(61), logIndex(99), 9_000)), []);
    assert.deepEqual(await log.read(logIndex(1), logIndex(60), 100_000), written);
  });

  test(`${name}: an entry that is larger than the limit, at the end of a segment, is read alone`, async () => {
    const { log, settled } = await open(openLog);
    const written = frames(1, 3, { bodyBytes: 100_000 });
    log.append(written);
    await settled();
    assert.deepEqual(await log.read(logIndex(1), logIndex(3), 10), written.slice(0, 1));
    assert.deepEqual(await log.read(logIndex(2), logIndex(3), 150_000), written.slice(1, 2));
  });

  test(`${name}: entries can be read while later ones are being written`, async () => {
    const { log, settled } = await open(openLog);
    for (let index = 1; index <= 200; index += 2) {
      log.append(frames(index, index + 1));
      const from = Math.max(1, index - 30);
      assert.deepEqual(await log.read(logIndex(from), log.lastIndex, 100_000), frames(from, index + 1));
    }
    await settled();
    assert.deepEqual(await readAll(log), frames(1, 200));
  });
}

function finding({ name, openLog, frame }: Contract): void {
  const mixed = (): Frame[] => {
    const made: Frame[] = [];
    let at = 0;
    for (let index = 1; index <= 80; index++) {
      const records = index % 4 === 0 ? 0 : (index % 3) + 1;
      made.push(frame({ index, baseOffset: at, records, timestampMs: 1_000 + 10 * index - (index % 5) * 15 }));
      at += records;
    }
    return made;
  };

  test(`${name}: every offset is found in the entry that contains it`, async () => {
    const { log, settled } = await open(openLog);
    const written = mixed();
    log.append(written);
    await settled();
    for (let at = 0; at < log.endOffset; at++) {
      const holder = written.find((each) => each.baseOffset <= at && at < each.baseOffset + each.batch.recordCount);
      assert.equal(await log.indexOfOffset(offset(at)), holder?.index);
    }
    await assert.rejects(log.indexOfOffset(log.endOffset), { name: "InvariantError" });
  });

  test(`${name}: a timestamp finds the first batch with the same or a later timestamp, or nothing`, async () => {
    const { log, settled } = await open(openLog);
    const written = mixed();
    log.append(written.slice(0, 50));
    await settled();
    log.append(written.slice(50));
    for (let timestampMs = 950; timestampMs < 1_820; timestampMs += 7) {
      const first = written.find((each) => each.batch.recordCount > 0 && each.batch.maxTimestampMs >= timestampMs);
      assert.deepEqual(
        await log.findTimestamp(timestampMs, logIndex(1)),
        first && { index: first.index, baseOffset: first.baseOffset },
      );
    }
  });

  test(`${name}: a search by time ignores the entries before its start, which may be outside the log`, async () => {
    const { log, settled } = await open(openLog);
    const written = mixed();
    log.append(written.slice(0, 50));
    await settled();
    const start = await log.dropThrough(logIndex(30));
    log.append(written.slice(50));
    for (let from = written.length + 2; from >= 0; from--) {
      for (const timestampMs of [0, 990 + 10 * from, 1_600]) {
        const first = written
          .slice(Math.max(start.index, from - 1))
          .find((each) => each.batch.recordCount > 0 && each.batch.maxTimestampMs >= timestampMs);
        assert.deepEqual(
          await log.findTimestamp(timestampMs, logIndex(from)),
          first && { index: first.index, baseOffset: first.baseOffset },
        );
      }
    }
  });
}

function truncating({ name, openLog, frames }: Contract): void {
  test(`${name}: truncated entries disappear at once, and later appends take their place`, async () => {
    const { log, settled } = await open(openLog);
    log.append(frames(1, 40));
    await settled();
    log.truncate(logIndex(15));
    assert.deepEqual(
      [log.lastIndex, log.endOffset, log.syncedIndex, log.termAt(logIndex(15))],
      [14, 14, 14, undefined],
    );
    log.append(frames(15, 30, { term: 2 }));
    assert.deepEqual(await readAll(log), [...frames(1, 14), ...frames(15, 30, { term: 2 })]);
    await settled();
    assert.deepEqual(await readAll(log), [...frames(1, 14), ...frames(15, 30, { term: 2 })]);
    assert.deepEqual(log.termRuns, [
      { term: 1, first: 1 },
      { term: 2, first: 15 },
    ]);
    log.truncate(logIndex(31));
    assert.equal(log.lastIndex, 30);
  });

  test(`${name}: entries truncated before they were synced are never reported`, async () => {
    const { log, synced, settled } = await open(openLog);
    log.append(frames(1, 10));
    log.truncate(logIndex(4));
    log.append(frames(4, 5, { term: 7 }));
    log.truncate(logIndex(5));
    log.append(frames(5, 6, { term: 8 }));
    await settled();
    assert.equal(log.syncedIndex, 6);
    for (const last of synced) assert.equal(last.term, last.index >= 5 ? 8 : last.index === 4 ? 7 : 1);
    assert.deepEqual(await readAll(log), [...frames(1, 3), ...frames(4, 4, { term: 7 }), ...frames(5, 6, { term: 8 })]);
  });

  test(`${name}: a truncation of all entries leaves an empty log that accepts entries`, async () => {
    const { log, settled } = await open(openLog);
    log.append(frames(1, 30));
    await settled();
    log.truncate(logIndex(1));
    assert.deepEqual([log.lastIndex, log.endOffset, log.segments(), log.termRuns], [0, 0, [], []]);
    log.append(frames(1, 2, { term: 5 }));
    await settled();
    assert.deepEqual(await readAll(log), frames(1, 2, { term: 5 }));
    assert.throws(() => log.truncate(logIndex(0)), { name: "InvariantError" });
  });
}

function dropping({ name, openLog, frames }: Contract): void {
  test(`${name}: whole segments are dropped, and the log begins after them`, async () => {
    const { log, settled, rest } = await open(openLog, { segmentBytes: 600 });
    log.append([...frames(1, 9), ...frames(10, 30, { term: 2 })]);
    await settled();
    await rest?.();
    const ends = log.segments().map((segment) => segment.last.index);
    const end = ends[4] ?? assert.fail("five segments");
    const bytes = log.bytes;
    assert.deepEqual(await log.dropThrough(logIndex(end + 1)), { index: end, term: 2 });
    assert.deepEqual(
      [log.logStart, log.startOffset, log.termAt(end), log.termAt(logIndex(end - 1))],
      [{ index: end, term: 2 }, end, 2, undefined],
    );
    assert.ok(log.bytes < bytes);
    assert.deepEqual(log.termRuns, [{ term: 2, first: end + 1 }]);
    assert.deepEqual(await readAll(log), frames(end + 1, 30, { term: 2 }));
    await assert.rejects(async () => log.read(end, logIndex(30), 100), { reason: "OFFSET_OUT_OF_RANGE" });
    await assert.rejects(log.indexOfOffset(offset(log.startOffset - 1)), { reason: "OFFSET_OUT_OF_RANGE" });
    await log.dropThrough(logIndex(30));
    assert.ok(log.logStart.index < 30);
    assert.deepEqual(indexes(await readAll(log))?.at(-1), 30);
  });

  test(`${name}: after a reset the log begins at the given position`, async () => {
    const { log, settled } = await open(openLog);
    log.append(frames(1, 20));
    await log.reset({ index: logIndex(100), term: term(4) }, offset(70));
    assert.deepEqual(
      [log.logStart, log.lastIndex, log.syncedIndex, log.startOffset, log.endOffset],
      [{ index: 100, term: 4 }, 100, 100, 70, 70],
    );
    assert.equal(log.termAt(logIndex(100)), 4);
    log.append(frames(101, 130, { term: 4, baseOffset: 70 }));
    await settled();
    assert.deepEqual(await readAll(log), frames(101, 130, { term: 4, baseOffset: 70 }));
    assert.equal(await log.indexOfOffset(offset(75)), 106);
  });

  test(`${name}: a log can be closed twice, and accepts nothing afterwards`, async () => {
    const { log } = await open(openLog);
    log.append(frames(1, 3));
    await log.close();
    await log.close();
    assert.throws(() => log.append(frames(4, 4)), { reason: "SHUTTING_DOWN" });
  });
}
