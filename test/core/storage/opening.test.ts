/** The cost of opening a log, and of an idle one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, replicaId, replicaSetId, term } from "../../../src/base/ids.ts";
import { KIB, MIB } from "../../../src/base/limits.ts";
import { noOpMetrics } from "../../../src/base/ports.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import type { HardState } from "../../../src/core/consensus/types.ts";
import { SegmentedLogs } from "../../../src/core/storage/segmented-logs.ts";
import { FaultyFiles } from "../../support/faulty-files.ts";
import { frame, frames } from "../../support/frames.ts";
import { MemoryStore } from "../../support/memory-store.ts";
import { openTestLog } from "../../support/storage-log.ts";
import { wallTime } from "../../support/wall-time.ts";

const segmentBytes = 4 * MIB;

/** Fills a log with about this many bytes. Returns the last log index. */
async function filled(files: FaultyFiles, bytes: number, { isClosed }: { isClosed: boolean }): Promise<number> {
  const { log, settled } = await openTestLog({ files, settings: { segmentBytes }, cacheBytes: MIB });
  const body = Buffer.alloc(256 * KIB, 7);
  let index = 1;
  for (; log.bytes < bytes; index++) {
    log.append([frame({ index, baseOffset: index - 1, body })]);
    if (index % 4 === 0) await settled();
  }
  await settled();
  if (isClosed) await log.close();
  return index - 1;
}

test("a closed log of 40 MiB opens without reading an entry, and its end and middle can be read", async () => {
  const files = new FaultyFiles();
  const last = await filled(files, 40 * MIB, { isClosed: true });
  const again = files.restart();
  const { log } = await openTestLog({ files: again, settings: { segmentBytes }, isNew: false });
  assert.ok(again.calls < 25, `${again.calls} calls`);
  assert.equal(again.bytesRead, 0);
  assert.deepEqual([log.lastIndex, log.doubt], [last, undefined]);
  assert.equal((await log.read(logIndex(last), logIndex(last), 1))[0]?.index, last);
  assert.equal((await log.read(logIndex(33), logIndex(33), 1))[0]?.index, 33);
  assert.ok(again.bytesRead < 2 * MIB, `${again.bytesRead} bytes read for two entries`);
});

test("after a kill only the entries after the last checkpoint are read", async () => {
  const files = new FaultyFiles();
  const last = await filled(files, 40 * MIB, { isClosed: false });
  const again = files.restart();
  const { log } = await openTestLog({ files: again, settings: { segmentBytes }, isNew: false });
  assert.deepEqual([log.lastIndex, log.doubt], [last, undefined]);
  assert.ok(again.bytesRead <= 9 * MIB, `${again.bytesRead} bytes read`);
});

test("an idle log does nothing, and closing an unchanged log writes nothing", async () => {
  const files = new FaultyFiles();
  const { log, settled } = await openTestLog({ files });
  log.append(frames(1, 3));
  await settled();
  await log.close();
  const again = files.restart();
  const opened = await openTestLog({ files: again, isNew: false });
  const { calls } = again;
  for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
  assert.equal(again.calls, calls);
  await opened.log.close();
  assert.equal(again.calls, calls);
});

test("a missing log is lost, unless its replica was never in a term", async () => {
  const files = new FaultyFiles();
  await files.makeFolder("/data/logs");
  let hardState: HardState = { term: term(0), votedFor: null };
  const store = new MemoryStore();
  store.hardState = async () => hardState;
  const logs = new SegmentedLogs({
    files,
    clock: systemClock,
    time: wallTime(systemClock),
    metrics: noOpMetrics,
    folder: "/data/logs",
    store,
    cacheBytes: MIB,
  });
  const record = { replicaSetId: replicaSetId(3), replicaId: replicaId(8) };
  const settings = { segmentBytes, segmentAgeMs: 0, flush: "batch", flushIntervalMs: 1 } as const;
  const callbacks = { onSynced() {}, onFailed: assert.fail };
  const first = await logs.open(record, settings, callbacks);
  assert.equal(first.doubt, undefined);
  first.append(frames(1, 2));
  await first.close();
  const isOfLog = (path: string): boolean => path.startsWith("/data/logs/3-8/");
  assert.deepEqual(
    files.paths().filter((path) => !isOfLog(path)),
    ["/data/logs/ends"],
  );
  const second = await logs.open(record, settings, callbacks);
  assert.equal(second.lastIndex, 2);
  await second.close();
  await logs.delete(record);
  assert.deepEqual(files.paths().filter(isOfLog), []);
  hardState = { term: term(5), votedFor: null };
  assert.deepEqual((await logs.open(record, settings, callbacks)).doubt, { kind: "damaged", from: 1 });
});
