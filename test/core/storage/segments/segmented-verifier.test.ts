/** The verification of an open log: it finds all damage, repairs it in place, and never stops the log for it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { logIndex, offset, term } from "../../../../src/base/ids.ts";
import type { Frame } from "../../../../src/base/records/frame.ts";
import { frameBytes } from "../../../../src/base/records/frame-codec.ts";
import type { Damage, NoCopy, VerifierHost } from "../../../../src/core/storage/log-verifier.ts";
import { indexName, SEGMENT_HEADER_BYTES, segmentName } from "../../../../src/core/storage/segments/segment.ts";
import { FaultyFiles } from "../../../support/faulty-files.ts";
import { frames } from "../../../support/frames.ts";
import { openTestLog, type TestLog } from "../../../support/storage-log.ts";

const FOLDER = "/data/log";
const BLOCK_BYTES = 4_096;
const FIRST = `${FOLDER}/${segmentName(logIndex(1))}`;
const entries = (from: number, through: number, bodyBytes = 100): Frame[] =>
  frames(from, through, { bodyBytes, versions: "mixed" });
const ENTRIES = entries(1, 10);
const NO_COPY: NoCopy = { obstacle: "there is no other replica", droppedThrough: 0 };

interface Written extends TestLog {
  readonly files: FaultyFiles;
  readonly all: readonly Frame[];
}

/** A log whose entries are only on the disk. By default, it has three segments. */
async function written(all = ENTRIES, segmentBytes = 1_000): Promise<Written> {
  const files = new FaultyFiles();
  const opened = await openTestLog({ files, settings: { segmentBytes }, cacheBytes: 0 });
  for (const entry of all) {
    opened.log.append([entry]);
    await opened.settled();
  }
  opened.log.release(opened.log.lastIndex);
  return { ...opened, files, all };
}

async function verify({ log, all }: Written, changes: Partial<VerifierHost> = {}) {
  const host: VerifierHost = {
    pace: async () => undefined,
    copies: async ({ from, through }) => all.slice(from - 1, Math.min(through, from + 1)),
    hasRoom: () => true,
    logStartOffset: () => offset(0),
    supersede: async () => true,
    ...changes,
  };
  const verifier = log.verifier();
  assert.ok(verifier !== undefined);
  const found = [await verifier.verifyCheckpoint(host)];
  for (let next = logIndex(1); ;) {
    const segment = await verifier.verifySegment(next, host);
    if (segment === undefined) break;
    found.push(segment);
    next = segment.next;
  }
  return {
    repaired: found.flatMap(({ repaired }) => repaired),
    damage: found.flatMap(({ damage }): Damage[] => (damage === undefined ? [] : [damage])),
    hasObsoleteDamage: found.some(({ hasObsoleteDamage }) => hasObsoleteDamage),
  };
}

const INTACT = { repaired: [], damage: [], hasObsoleteDamage: false };
const nameOf = (path: string): string => path.slice(FOLDER.length + 1);
const flip = (position: number) => (bytes: Buffer) => bytes.fill((bytes[position] ?? 0) ^ 0x10, position, position + 1);
const positionOf = (index: number, all: readonly Frame[] = ENTRIES): number =>
  all.slice(0, index - 1).reduce((sum, frame) => sum + frameBytes(frame), SEGMENT_HEADER_BYTES);
const headOf = ({ files }: Written): string => files.paths().findLast((path) => path.endsWith(".log")) ?? "";

async function assertSurvivesPowerLoss(files: FaultyFiles, all: readonly Frame[]): Promise<void> {
  const { log } = await openTestLog({ files: files.crash(() => 0), isNew: false });
  assert.equal(log.doubt, undefined);
  assert.deepEqual(await log.read(logIndex(1), log.lastIndex, 1e9), all);
}

test("a flipped bit anywhere in a log's folder is found and repaired, and the log reports no damage", async () => {
  const log = await written();
  assert.deepEqual(await verify(log), INTACT);
  assert.deepEqual(
    log.files
      .paths()
      .map((path) => path.replace(/.*[./]/, ""))
      .sort(),
    [...["checkpoint", "index", "index", "log", "log", "log"]],
  );
  for (const path of log.files.paths()) {
    for (let position = 0; position < ((await log.files.size(path)) ?? 0); position += 13) {
      log.files.damage(path, flip(position));
      assert.deepEqual(await verify(log), { ...INTACT, repaired: [nameOf(path)] }, `${path} at ${position}`);
    }
  }
  assert.deepEqual(await verify(log), INTACT);
  assert.deepEqual([log.damages, log.failures], [[], []]);
  await assertSurvivesPowerLoss(log.files, ENTRIES);
});

for (const [what, damage] of Object.entries({
  lost: (files: FaultyFiles, path: string) => files.lose(path),
  "cut off": (files: FaultyFiles, path: string) => files.damage(path, (bytes) => bytes.subarray(0, 70)),
  "filled with zeros": (files: FaultyFiles, path: string) => files.damage(path, (bytes) => bytes.fill(0)),
})) {
  test(`segments that were ${what} are rebuilt, and later appends go to the new file`, async () => {
    const log = await written();
    const paths = [FIRST, headOf(log)];
    for (const path of paths) damage(log.files, path);
    assert.deepEqual(await verify(log), { ...INTACT, repaired: paths.map(nameOf) });
    log.log.append(entries(11, 11));
    await log.settled();
    await assertSurvivesPowerLoss(log.files, entries(1, 11));
  });
}

test("a repaired header after the checkpoint is not taken for a truncated entry at the next start", async () => {
  const log = await written(ENTRIES, 100_000);
  log.files.damage(FIRST, flip(positionOf(2) + 41));
  assert.deepEqual((await verify(log)).repaired, [nameOf(FIRST)]);
  await assertSurvivesPowerLoss(log.files, ENTRIES);
});

test("an entry that is larger than a read is verified to its last byte", async () => {
  const all = entries(1, 3, 700_000);
  const log = await written(all, 10_000_000);
  assert.deepEqual(await verify(log), INTACT);
  log.files.damage(FIRST, flip(positionOf(3, all) - 1));
  assert.deepEqual((await verify(log)).repaired, [nameOf(FIRST)]);
  await assertSurvivesPowerLoss(log.files, all);
});

/** Like a real disk: a block fails every read, and every write that does not replace all of it. */
function makeUnreadable(files: FaultyFiles, blocks: Set<number>): void {
  const blocksIn = (from: number, to: number): number[] =>
    [...blocks].filter((block) => block * BLOCK_BYTES < to && (block + 1) * BLOCK_BYTES > from);
  const open = files.open.bind(files);
  files.open = async (path, mode) => {
    const file = await open(path, mode);
    if (path !== FIRST) return file;
    const read = file.read.bind(file);
    const write = file.write.bind(file);
    file.read = (into, at, done) =>
      blocksIn(at, at + into.length).length > 0 ? done(new QuireError("LOG_CORRUPT", "EIO"), 0) : read(into, at, done);
    file.write = (chunks, at, done) => {
      const end = at + Buffer.concat(chunks).length;
      const touched = blocksIn(at, end);
      if (touched.some((block) => block * BLOCK_BYTES < at || (block + 1) * BLOCK_BYTES > end))
        return done(new Error("EIO"), 0);
      for (const block of touched) blocks.delete(block);
      write(chunks, at, done);
    };
    return file;
  };
}

for (const [what, { bodyBytes, count, unreadable }] of Object.entries({
  "a block with many entries": { bodyBytes: 300, count: 40, unreadable: [1] },
  "the first block": { bodyBytes: 300, count: 40, unreadable: [0] },
  "a block between two large entries": { bodyBytes: 100_000, count: 4, unreadable: [48] },
  "a long run of blocks": { bodyBytes: 9_000, count: 40, unreadable: Array.from({ length: 70 }, (_, at) => 3 + at) },
})) {
  test(`${what} that cannot be read is repaired from several answers, none of which is fetched twice`, async () => {
    const all = entries(1, count, bodyBytes);
    const log = await written(all, 10_000_000);
    const blocks = new Set(unreadable);
    makeUnreadable(log.files, blocks);
    const asked: number[] = [];
    const copies: VerifierHost["copies"] = async ({ from }) => {
      asked.push(from);
      return all.slice(from - 1, from);
    };
    assert.deepEqual(await verify(log, { copies }), { ...INTACT, repaired: [nameOf(FIRST)] });
    assert.equal(blocks.size, 0);
    assert.ok(asked.length > 1);
    assert.deepEqual(asked, [...new Set(asked)]);
    await assertSurvivesPowerLoss(log.files, all);
  });
}

test("the repair of an unreadable file ends at the next read after its log has closed", async () => {
  const log = await written(entries(1, 40, 300), 10_000_000);
  makeUnreadable(log.files, new Set([0, 1, 2, 3]));
  let closed: Promise<void> | undefined;
  let lateReads = 0;
  const copies: VerifierHost["copies"] = async ({ from }) => {
    closed ??= log.log.close();
    await closed;
    return log.all.slice(from - 1);
  };
  const pace = async (): Promise<void> => {
    if (closed !== undefined) lateReads += 1;
  };
  await assert.rejects(verify(log, { copies, pace }), /closed/);
  assert.equal(lateReads, 1);
});

test("the entries before one that no replica has are repaired", async () => {
  const log = await written();
  for (const next of [3, 4]) log.files.damage(FIRST, flip(positionOf(next) - 1));
  const { damage } = await verify(log, { copies: async ({ from }) => (from === 2 ? ENTRIES.slice(1, 2) : NO_COPY) });
  assert.deepEqual([damage[0]?.startOffset, damage[0]?.obstacle], [ENTRIES[2]?.baseOffset, NO_COPY.obstacle]);
});

test("damage without a copy is reported with its offsets, and changes nothing", async () => {
  const log = await written();
  log.files.damage(FIRST, flip(positionOf(3) - 1));
  const before = await log.files.readAll(FIRST);
  const [startOffset, endOffset] = [ENTRIES[1]?.baseOffset, ENTRIES[2]?.baseOffset];
  assert.deepEqual(await verify(log, { copies: async () => NO_COPY }), {
    ...INTACT,
    damage: [{ file: nameOf(FIRST), startOffset, endOffset, obstacle: NO_COPY.obstacle }],
  });
  await assert.rejects(log.log.readForRepair(logIndex(2), logIndex(2), 1e6), { reason: "LOG_CORRUPT" });
  assert.deepEqual([log.damages, log.failures], [[], []]);
  assert.deepEqual(await log.files.readAll(FIRST), before);
});

test("damage in entries that are trimmed, or that all others have dropped, needs no repair", async () => {
  const log = await written();
  log.files.damage(FIRST, flip(positionOf(3) - 1));
  const obsolete = { ...INTACT, hasObsoleteDamage: true };
  assert.deepEqual(await verify(log, { copies: async () => ({ ...NO_COPY, droppedThrough: 2 }) }), obsolete);
  assert.equal((await verify(log, { copies: async () => ({ ...NO_COPY, droppedThrough: 1 }) })).damage.length, 1);
  assert.deepEqual(await verify(log, { copies: async () => NO_COPY, logStartOffset: () => offset(99) }), obsolete);
  const isNeeded = { copies: async () => NO_COPY, logStartOffset: () => offset(99), supersede: async () => false };
  assert.equal((await verify(log, isNeeded)).damage.length, 1);
});

test("the entries after a header without a copy are still verified, from the next place in the index", async () => {
  const all = entries(1, 6, 20_000);
  const log = await written(all, 1_000_000);
  log.files.damage(FIRST, flip(positionOf(2, all) + 50));
  log.files.damage(FIRST, flip(positionOf(5, all) + 500));
  const { damage } = await verify(log, { copies: async ({ from }) => (from === 2 ? NO_COPY : all.slice(from - 1)) });
  assert.equal(damage[0]?.endOffset, all[2]?.baseOffset);
  assert.deepEqual(await log.log.read(logIndex(3), logIndex(6), 1e9), all.slice(2));
});

test("a copy of another entry is not written", async () => {
  const log = await written();
  log.files.damage(FIRST, flip(positionOf(3) - 1));
  const [own] = entries(2, 2) as [Frame];
  for (const copy of [
    { ...own, term: term(7) },
    ...entries(2, 2, 101),
    { ...own, batch: { ...own.batch, crc32: 1 } },
  ]) {
    const { damage } = await verify(log, { copies: async () => [copy] });
    assert.match(damage[0]?.obstacle ?? "", /a different entry/);
  }
});

test("a repair that the disk refuses leaves the log running, and succeeds later", async () => {
  const log = await written();
  log.files.damage(FIRST, flip(200));
  assert.equal((await verify(log, { hasRoom: () => false })).damage[0]?.obstacle, "the disk is full");
  log.files.fault = (operation, path) => (operation === "write" && path === FIRST ? { code: "EIO" } : undefined);
  assert.match((await verify(log)).damage[0]?.obstacle ?? "", /a write has failed/);
  log.files.fault = () => undefined;
  assert.deepEqual((await verify(log)).repaired, [nameOf(FIRST)]);
  assert.deepEqual(log.failures, []);
});

test("a power loss at any step of a repair damages no other entry", async () => {
  for (let calls = 0, isDone = false; !isDone; calls++) {
    const log = await written();
    log.files.damage(FIRST, flip(positionOf(3) - 1));
    log.files.diesAfter = log.files.calls + calls;
    void verify(log).then(() => {
      isDone = true;
    });
    while (!isDone && log.files.calls <= log.files.diesAfter) await new Promise(setImmediate);
    const { log: reopened } = await openTestLog({ files: log.files.crash((bound) => calls % bound), isNew: false });
    assert.equal(reopened.doubt, undefined);
    assert.deepEqual(await reopened.read(logIndex(1), logIndex(1), 1e9), ENTRIES.slice(0, 1));
    assert.deepEqual(await reopened.read(logIndex(3), logIndex(10), 1e9), ENTRIES.slice(2));
  }
});

for (const [what, change] of Object.entries<(log: TestLog["log"]) => unknown>({
  "a truncation": (log) => {
    log.truncate(logIndex(2));
    log.append(entries(2, 9, 150).map((entry) => ({ ...entry, term: term(2) })));
  },
  retention: (log) => log.dropThrough(logIndex(8)),
  "a snapshot": (log) => log.reset({ index: logIndex(20), term: term(1) }, offset(500)),
})) {
  test(`${what} at any step of a verification does not look like damage`, async () => {
    for (let step = 0; step < 6; step++) {
      const log = await written();
      let paces = 0;
      const pace = async (): Promise<void> => {
        if (paces++ !== step) return;
        await change(log.log);
        await log.settled();
      };
      assert.deepEqual(await verify(log, { pace }), INTACT);
      assert.ok(paces > step);
    }
  });
}

test("a copy that arrives after a truncation is not written", async () => {
  const log = await written();
  const later = entries(2, 9).map((entry) => ({ ...entry, term: term(2) }));
  log.files.damage(FIRST, flip(positionOf(3) - 1));
  const copies = async (): Promise<Frame[]> => {
    log.log.truncate(logIndex(2));
    log.log.append(later);
    await log.settled();
    return ENTRIES.slice(1);
  };
  assert.deepEqual(await verify(log, { copies }), INTACT);
  await assertSurvivesPowerLoss(log.files, [...ENTRIES.slice(0, 1), ...later]);
});

test("entries that go to a deleted segment during its repair are repaired too", async () => {
  const all = entries(1, 5);
  const log = await written(all.slice(0, 4), 100_000);
  log.files.lose(FIRST);
  const copies: VerifierHost["copies"] = async ({ from, through }) => {
    if (log.log.lastIndex === 4) log.log.append(all.slice(4));
    await log.settled();
    return all.slice(from - 1, through);
  };
  assert.deepEqual((await verify(log, { copies })).damage, []);
  assert.deepEqual(await verify(log), INTACT);
  await assertSurvivesPowerLoss(log.files, all);
});

test("a missing offset index is saved again, and does not count as damage", async () => {
  const log = await written();
  const path = `${FOLDER}/${indexName(logIndex(1))}`;
  const before = await log.files.readAll(path);
  log.files.lose(path);
  assert.deepEqual(await verify(log), INTACT);
  assert.deepEqual(await log.files.readAll(path), before);
});
