import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, offset, term } from "../../../../src/base/ids.ts";
import { KIB, MIB } from "../../../../src/base/limits.ts";
import { FaultyFiles } from "../../../support/faulty-files.ts";
import { frame, frames } from "../../../support/frames.ts";
import { openTestLog } from "../../../support/storage-log.ts";

for (const bodyBytes of [KIB, 20 * KIB, 256 * KIB, 512 * KIB]) {
  test(`reading a log with bodies of ${bodyBytes} bytes fetches each byte about once, with one call for each read`, async (context) => {
    const files = new FaultyFiles();
    const { log, settled } = await openTestLog({ files, cacheBytes: 0, settings: { segmentBytes: 128 * MIB } });
    context.after(() => log.close());
    log.append(frames(1, Math.ceil((8 * MIB) / bodyBytes), { bodyBytes }));
    await settled();
    let [calls, reads] = [0, 0];
    files.bytesRead = 0;
    files.fault = (operation) => {
      if (operation === "read") calls += 1;
      return undefined;
    };
    for (let next = 1; next <= log.lastIndex; reads++)
      next += (await log.read(logIndex(next), log.lastIndex, MIB)).length;
    assert.ok(
      files.bytesRead < (bodyBytes < 512 * KIB ? 1.03 : 1.1) * log.bytes,
      `${files.bytesRead} bytes were read for ${log.bytes}`,
    );
    assert.equal(calls, reads);
  });
}

test("a read does not continue at the place of a truncated entry", async (context) => {
  const { log, settled } = await openTestLog({
    files: new FaultyFiles(),
    cacheBytes: 0,
    settings: { segmentBytes: MIB },
  });
  context.after(() => log.close());
  log.append(frames(1, 10, { bodyBytes: 100 }));
  await settled();
  await log.read(logIndex(1), logIndex(5), MIB);
  log.truncate(logIndex(3));
  const replacing = frames(3, 10, { bodyBytes: 333, term: 2 });
  log.append(replacing);
  await settled();
  assert.deepEqual(await log.read(logIndex(6), logIndex(10), MIB), replacing.slice(3));
});

test("a read continues where a search has ended, and a search where a read has ended", async (context) => {
  const files = new FaultyFiles();
  const { log, settled } = await openTestLog({ files, cacheBytes: 0, settings: { segmentBytes: 128 * MIB } });
  context.after(() => log.close());
  log.append(frames(1, 300, { bodyBytes: KIB }));
  await settled();
  const index = await log.indexOfOffset(offset(100));
  files.bytesRead = 0;
  assert.equal((await log.read(index, index, 0))[0]?.baseOffset, 100);
  assert.equal(await log.indexOfOffset(offset(101)), index + 1);
  assert.ok(files.bytesRead <= 64 * KIB, `${files.bytesRead} bytes were read`);
});

test("a search by time finds an entry that is written and released from memory during the search", async (context) => {
  for (let turns = 0; turns < 4; turns++) {
    const { log, settled } = await openTestLog({ files: new FaultyFiles(), settings: { segmentBytes: MIB } });
    context.after(() => log.close());
    log.append(frames(1, 300, { bodyBytes: 100 }));
    await settled();
    log.append(frames(301, 301));
    log.release(logIndex(301));
    for (let turn = 0; turn < turns; turn++) await new Promise(setImmediate);
    assert.deepEqual(await log.findTimestamp(1_301, logIndex(1)), { index: 301, baseOffset: 300 });
  }
});

test("a search by time begins near its start, and passes the rest of a segment with few read calls", async (context) => {
  const files = new FaultyFiles();
  const { log, settled } = await openTestLog({ files, cacheBytes: 0, settings: { segmentBytes: 16 * MIB } });
  context.after(() => log.close());
  log.append([frame({ index: 1, baseOffset: 0, timestampMs: 9_000 }), ...frames(2, 2_000, { bodyBytes: 4 * KIB })]);
  await settled();
  let calls = 0;
  files.fault = (operation) => {
    if (operation === "read") calls += 1;
    return undefined;
  };
  assert.equal((await log.findTimestamp(3_000, logIndex(1_999)))?.index, 2_000);
  assert.equal(calls, 1);
  assert.equal((await log.findTimestamp(3_000, logIndex(2)))?.index, 2_000);
  assert.ok(calls <= 14, `${calls} read calls for 8 MiB`);
});

test("a read during or after the closing of a log leaves no segment open, which would keep its space after a deletion", async () => {
  const files = new FaultyFiles();
  const { log, settled } = await openTestLog({ files, cacheBytes: 0, settings: { segmentBytes: 500 } });
  log.append(frames(1, 200));
  await settled();
  // The segment that the log writes to is open.
  let open = 1;
  files.fault = (operation, path) => {
    if (path.endsWith(".log")) open += Number(operation === "open") - Number(operation === "close");
    return undefined;
  };
  const during = assert.rejects(log.read(logIndex(1), logIndex(200), MIB), { reason: "SHUTTING_DOWN" });
  await log.close();
  await during;
  assert.equal(open, 0);
  await assert.rejects(log.read(logIndex(1), logIndex(1), MIB), { reason: "SHUTTING_DOWN" });
  await assert.rejects(log.indexOfOffset(offset(1)), { reason: "SHUTTING_DOWN" });
  assert.equal(open, 0);
});

/** Returns the paths of the segments that are opened from now on and not closed. Makes all later checkpoints fail. */
function watchSegments(files: FaultyFiles): string[] {
  const open: string[] = [];
  files.fault = (operation, path) => {
    if (operation === "open" && path.endsWith(".log") && files.paths().includes(path)) open.push(path);
    if (operation === "close" && open.includes(path)) open.splice(open.indexOf(path), 1);
    return path.endsWith("checkpoint.tmp") ? { code: "ENOSPC" } : undefined;
  };
  return open;
}

test("a search by time leaves no segment open that is dropped during the search", async () => {
  const files = new FaultyFiles();
  const { log, settled } = await openTestLog({ files, cacheBytes: 0, settings: { segmentBytes: 500 } });
  // The first segment keeps the timestamp of a truncated entry, so the search continues in the second one.
  log.append([...frames(1, 1), frame({ index: 2, baseOffset: 1, timestampMs: 9_000 })]);
  log.truncate(logIndex(2));
  log.append(frames(2, 12));
  await settled();
  const open = watchSegments(files);
  await Promise.all([log.findTimestamp(1_006, logIndex(1)), assert.rejects(log.dropThrough(logIndex(8)))]);
  await log.close();
  await new Promise(setImmediate);
  assert.deepEqual(open, []);
});

test("a log that fails while it removes segments leaves none of them open", async () => {
  for (const removal of ["drop", "truncate", "reset"]) {
    const files = new FaultyFiles();
    const { log, settled, failures } = await openTestLog({ files, cacheBytes: 0, settings: { segmentBytes: 500 } });
    log.append(frames(1, 12));
    await settled();
    const open = watchSegments(files);
    await log.read(logIndex(1), logIndex(12), MIB);
    if (removal === "truncate") log.truncate(logIndex(2));
    else
      await assert.rejects(
        removal === "drop"
          ? log.dropThrough(logIndex(8))
          : log.reset({ index: logIndex(20), term: term(2) }, offset(20)),
      );
    await log.close();
    await new Promise(setImmediate);
    assert.deepEqual([failures.length, open], [1, []], removal);
  }
});
