/**
 * Damage is not absence: whatever happens to the bytes of a stopped log, each synced entry is read back or known to be
 * missing.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, offset, term } from "../../../../src/base/ids.ts";
import { frameBytes } from "../../../../src/base/records/frame-codec.ts";
import {
  CHECKPOINT_NAME,
  decodeCheckpoint,
  encodeCheckpoint,
} from "../../../../src/core/storage/segments/checkpoint.ts";
import { SEGMENT_HEADER_BYTES, segmentName } from "../../../../src/core/storage/segments/segment.ts";
import * as fc from "../../../support/fast-check.ts";
import { FaultyFiles } from "../../../support/faulty-files.ts";
import { type FrameVersions, frames } from "../../../support/frames.ts";
import { openTestLog, type TestLog } from "../../../support/storage-log.ts";

const FOLDER = "/data/log";
const path = (first: number): string => `${FOLDER}/${segmentName(logIndex(first))}`;

interface WrittenLog {
  readonly isClosed: boolean;
  readonly segmentBytes?: number;
  readonly versions?: FrameVersions;
}

/** The disk of a closed or killed log with `count` entries, one write group each. */
async function written(
  count: number,
  { isClosed, segmentBytes = 100_000, versions = "version 1" }: WrittenLog,
): Promise<FaultyFiles> {
  const files = new FaultyFiles();
  const { log, settled } = await openTestLog({ files, settings: { segmentBytes } });
  for (let index = 1; index <= count; index++) {
    log.append(frames(index, index, { bodyBytes: 100, versions }));
    await settled();
  }
  if (isClosed) await log.close();
  return files.restart();
}

const reopen = (files: FaultyFiles): Promise<TestLog> => openTestLog({ files, isNew: false });
const flip = (position: number) => (bytes: Buffer) => {
  bytes[position] = (bytes[position] ?? 0) ^ 0x10;
  return bytes;
};
/** The position of an entry in the first segment. */
const frameAt = (index: number, versions: FrameVersions = "version 1"): number =>
  frames(1, index - 1, { bodyBytes: 100, versions }).reduce(
    (sum, frame) => sum + frameBytes(frame),
    SEGMENT_HEADER_BYTES,
  );

for (const [name, versions, last] of [
  ["version 1", "version 1", 10],
  ["version 2", "mixed", 11],
  ["version 2 with a record index", "mixed", 12],
] as const) {
  const begin = frameAt(last, versions);
  const end = frameAt(last + 1, versions);
  for (const [what, change] of [
    ["a flipped bit in the header", flip(begin + 50)],
    ["a flipped bit at the end of the header", flip(begin + 99)],
    ["a flipped bit after the header of version 1", flip(begin + 130)],
    ["a flipped bit in the body", flip(end - 50)],
    ["only a part of the body", (bytes: Buffer) => bytes.subarray(0, end - 70)],
    ["only a part of the header", (bytes: Buffer) => bytes.subarray(0, begin + 30)],
    ["a header that ends where one of version 1 does", (bytes: Buffer) => bytes.subarray(0, begin + 100)],
    ["zeros", (bytes: Buffer) => Buffer.concat([bytes.subarray(0, begin), Buffer.alloc(5_000)])],
    ["a torn sector", (bytes: Buffer) => bytes.fill(0, begin + 80, begin + 120)],
  ] as const) {
    test(`bad bytes in the last write group are a torn end: ${what}, in a frame of ${name}`, async () => {
      const files = await written(last, { isClosed: false, versions });
      files.damage(path(1), change);
      const { log } = await reopen(files);
      assert.deepEqual([log.lastIndex, log.doubt], [last - 1, { kind: "torn", from: last }]);
      assert.deepEqual(
        await log.read(logIndex(1), logIndex(99), 100_000),
        frames(1, last - 1, { bodyBytes: 100, versions }),
      );
    });

    test(`the same bytes before a later write group are damage: ${what}, in a frame of ${name}`, async () => {
      const files = await written(last, { isClosed: false, versions });
      const later = await written(last + 1, { isClosed: false, versions });
      const rest: Buffer[] = [];
      later.damage(path(1), (bytes) => {
        rest.push(bytes.subarray(end));
        return bytes;
      });
      files.damage(path(1), (bytes) => Buffer.concat([change(bytes), ...rest]));
      const { log } = await reopen(files);
      assert.deepEqual([log.lastIndex, log.doubt], [last - 1, { kind: "damaged", from: last }]);
    });
  }
}

test("garbage after the end is a torn end, and later entries replace it", async () => {
  const files = await written(10, { isClosed: true });
  files.damage(path(1), (bytes) => Buffer.concat([bytes, Buffer.from("garbage QFRM garbage".repeat(40))]));
  const { log, settled } = await reopen(files);
  assert.deepEqual([log.lastIndex, log.doubt], [10, { kind: "torn", from: 11 }]);
  log.append(frames(11, 12, { bodyBytes: 100 }));
  await settled();
  await log.close();
  const second = files.restart();
  const again = await reopen(second);
  assert.deepEqual([again.log.lastIndex, again.log.doubt], [12, { kind: "torn", from: 11 }]);
  await again.log.clearDoubt();
  const third = await reopen(second.restart());
  assert.deepEqual([third.log.lastIndex, third.log.doubt], [12, undefined]);
});

test("a closed log that is shorter than it was is damaged", async () => {
  for (const [length, last] of [
    [frameAt(6), 5],
    [frameAt(6) + 10, 5],
    [70, 0],
    [10, 0],
  ] as const) {
    const files = await written(10, { isClosed: true });
    files.damage(path(1), (bytes) => bytes.subarray(0, length));
    const { log, settled } = await reopen(files);
    assert.deepEqual([log.lastIndex, log.doubt], [last, { kind: "damaged", from: last + 1 }]);
    log.append(frames(last + 1, last + 3));
    await settled();
  }
});

test("a missing segment is damage, and the entries before it are kept", async () => {
  const files = await written(30, { isClosed: true, segmentBytes: 1_500 });
  const names = files.paths().filter((name) => name.endsWith(".log"));
  assert.ok(names.length > 3);
  files.lose(names[2] ?? "");
  const first = Number(names[2]?.slice(-24, -4));
  const { log } = await reopen(files);
  assert.deepEqual([log.lastIndex, log.doubt], [first - 1, { kind: "damaged", from: first }]);
  assert.deepEqual(await log.read(logIndex(1), logIndex(99), 100_000), frames(1, first - 1, { bodyBytes: 100 }));
});

test("a lost log is damage unless the replica is new", async () => {
  const lost = await openTestLog({ files: new FaultyFiles(), isNew: false });
  assert.deepEqual(lost.log.doubt, { kind: "damaged", from: 1 });
  const fresh = await openTestLog({ files: new FaultyFiles(), isNew: true });
  assert.equal(fresh.log.doubt, undefined);
});

test("a log without its checkpoint is read as a whole and is in doubt as a whole", async () => {
  for (const change of [flip(30), (bytes: Buffer) => bytes.subarray(0, 40)]) {
    const files = await written(30, { isClosed: true, segmentBytes: 1_500 });
    files.damage(`${FOLDER}/${CHECKPOINT_NAME}`, change);
    const { log } = await reopen(files);
    assert.deepEqual([log.lastIndex, log.doubt], [30, { kind: "damaged", from: 1 }]);
    assert.deepEqual(await log.read(logIndex(1), logIndex(99), 100_000), frames(1, 30, { bodyBytes: 100 }));
  }
});

test("a log without its checkpoint is refused if it does not begin with entry 1, because its beginning is unknown", async () => {
  const files = new FaultyFiles();
  const first = await openTestLog({ files });
  await first.log.reset({ index: logIndex(50), term: term(3) }, offset(20));
  first.log.append(frames(51, 52, { term: 3, baseOffset: 20 }));
  await first.settled();
  files.lose(`${FOLDER}/${CHECKPOINT_NAME}`);
  await assert.rejects(reopen(files.restart()), { reason: "LOG_CORRUPT", message: /begins at entry 51/ });
  const others = await written(30, { isClosed: true, segmentBytes: 1_500 });
  others.lose(path(1));
  others.lose(`${FOLDER}/${CHECKPOINT_NAME}`);
  await assert.rejects(reopen(others), { reason: "LOG_CORRUPT" });
});

test("files of a newer release are refused with an error that names the folder", async () => {
  const files = await written(3, { isClosed: true });
  files.damage(`${FOLDER}/${CHECKPOINT_NAME}`, (bytes) => {
    const checkpoint = decodeCheckpoint(bytes);
    assert.ok(typeof checkpoint === "object");
    return encodeCheckpoint({ ...checkpoint, format: 2 });
  });
  await assert.rejects(reopen(files), { reason: "DATA_FOLDER_MISMATCH", message: /\/data\/log.*newer release/ });
});

test("damage before the checkpoint is reported by the read that meets it, and no entry is skipped", async () => {
  const files = await written(10, { isClosed: true });
  files.damage(path(1), flip(frameAt(5) + 150));
  const { log } = await reopen(files);
  assert.equal(log.doubt, undefined);
  assert.equal((await log.read(logIndex(1), logIndex(10), 100_000)).length, 4);
  await assert.rejects(log.read(logIndex(5), logIndex(10), 100_000), { reason: "LOG_CORRUPT" });
  assert.equal((await log.read(logIndex(6), logIndex(10), 100_000)).length, 5);
});

const damage = fc.record({
  file: fc.nat(),
  at: fc.nat(),
  how: fc.constantFrom("flip", "zero", "cut", "lose", "garbage"),
  bytes: fc.integer({ min: 1, max: 1_000 }),
});

test("whatever happens to one file of a closed log, each entry is read back, is in doubt, or its read fails", async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 40 }),
      damage,
      fc.constantFrom("version 1", "mixed"),
      async (count, { file, at, how, bytes: length }, versions) => {
        const files = await written(count, { isClosed: true, segmentBytes: 1_500, versions });
        const names = files.paths();
        const name = names[file % names.length] ?? "";
        if (how === "lose") files.lose(name);
        else
          files.damage(name, (bytes) => {
            const place = at % Math.max(1, bytes.length);
            if (how === "cut") return bytes.subarray(0, place);
            if (how === "zero") return bytes.fill(0, place, Math.min(bytes.length, place + length));
            if (how === "garbage") return Buffer.concat([bytes, Buffer.alloc(length, "garbage")]);
            return flip(place)(bytes);
          });
        const { log } = await reopen(files);
        const expected = frames(1, count, { bodyBytes: 100, versions });
        for (let index = 1; index <= count; index++) {
          if (log.doubt !== undefined && index >= log.doubt.from) break;
          assert.ok(index <= log.lastIndex, `entry ${index} is silently gone`);
          const found = await log.read(logIndex(index), logIndex(index), 0).catch((error: unknown) => error);
          if (found instanceof Error) assert.equal((found as { reason?: string }).reason, "LOG_CORRUPT");
          else assert.deepEqual(found, [expected[index - 1]]);
        }
        await log.close();
      },
    ),
    { numRuns: 150 },
  );
});

test("a recovery whose new checkpoint vanishes before its rename fails, and the next one has the same entries and doubt", async (context) => {
  const files = await written(10, { isClosed: false });
  files.damage(path(1), flip(frameAt(10) + 50));
  const rename = files.rename.bind(files);
  context.mock.method(files, "rename", (from: string, to: string) => files.remove(from).then(() => rename(from, to)), {
    times: 1,
  });
  await assert.rejects(reopen(files), { code: "ENOENT" });
  const { log } = await reopen(files.restart());
  assert.deepEqual([log.lastIndex, log.doubt], [9, { kind: "torn", from: 10 }]);
});
