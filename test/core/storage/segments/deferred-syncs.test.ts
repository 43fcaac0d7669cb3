/** Logs with `flush: interval`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex } from "../../../../src/base/ids.ts";
import { FaultyFiles } from "../../../support/faulty-files.ts";
import { frames } from "../../../support/frames.ts";
import { openTestLog } from "../../../support/storage-log.ts";
import { turns } from "../journal/scene.ts";

test("with deferred syncs an entry is reported when it is written, and synced within the interval", async () => {
  const files = new FaultyFiles();
  let fire: (() => void) | undefined;
  let timers = 0;
  const clock = {
    wallMs: () => 0,
    monotonicMs: () => 0,
    soon: setImmediate,
    every: () => ({ cancel() {} }),
    after: (_: number, run: () => void) => {
      timers += 1;
      fire = run;
      return { cancel() {} };
    },
  };
  const settings = { flush: "interval" as const, flushIntervalMs: 50 };
  const { log, settled } = await openTestLog({ files, clock, settings });
  // The first entry of a segment is synced at once, because a checkpoint must name the segment before it counts.
  log.append(frames(1, 1));
  await settled();
  assert.deepEqual([log.syncs, timers], [1, 0]);
  log.append(frames(2, 3));
  await settled();
  log.append(frames(4, 4));
  await settled();
  assert.deepEqual([log.syncedIndex, log.syncs, timers], [4, 1, 1]);
  const lost = await openTestLog({ files: files.crash(() => 1), settings, isNew: false, bootId: "next boot" });
  assert.ok(lost.log.lastIndex < 4);
  assert.deepEqual(lost.log.doubt, { kind: "torn", from: lost.log.lastIndex + 1 });
  const samePower = await openTestLog({ files: files.restart(), settings, isNew: false });
  assert.deepEqual([samePower.log.lastIndex, samePower.log.doubt], [4, undefined]);
  fire?.();
  while (log.syncs === 1) await turns(1);
  assert.equal(timers, 1);
  const kept = await openTestLog({ files: files.crash(() => 1), settings, isNew: false, bootId: "next boot" });
  assert.equal(kept.log.lastIndex, 4);
});

test("with deferred syncs, no segment is dropped before the later entries are synced, even if appends never pause", async () => {
  const files = new FaultyFiles();
  const settings = { flush: "interval" as const, flushIntervalMs: 60_000, segmentBytes: 100_000 };
  const { log, settled } = await openTestLog({ files, settings });
  const appendNext = (bodyBytes = 10): void => log.append(frames(log.lastIndex + 1, log.lastIndex + 1, { bodyBytes }));
  for (const bodyBytes of [100_000, 10, 10]) {
    appendNext(bodyBytes);
    await settled();
  }
  let isDropped = false;
  const dropping = log.dropThrough(logIndex(1)).finally(() => {
    isDropped = true;
  });
  for (; !isDropped; await turns(1)) appendNext();
  assert.equal((await dropping).index, 1);
  const again = await openTestLog({ files: files.crash(() => 1), settings, isNew: false, bootId: "next boot" });
  assert.ok(again.log.lastIndex >= 3, `the log ends at ${again.log.lastIndex}`);
  await log.close();
});

test("a change to deferred syncs during a write loses no reported entry without a doubt", async () => {
  const files = new FaultyFiles();
  const { log, settled } = await openTestLog({ files });
  log.append(frames(1, 1));
  await settled();
  files.fault = (operation) => {
    if (operation === "write")
      log.configure({ segmentBytes: 4_000, segmentAgeMs: 0, flush: "interval", flushIntervalMs: 60_000 });
    return undefined;
  };
  log.append(frames(2, 2));
  await settled();
  const again = await openTestLog({ files: files.crash(() => 0), isNew: false, bootId: "next boot" });
  await log.close();
  assert.deepEqual([again.log.lastIndex, again.log.doubt], [2, undefined]);
});

test("after a change from deferred syncs to batch, a power cut leaves no doubt", async () => {
  const files = new FaultyFiles();
  const settings = { segmentBytes: 4_000, segmentAgeMs: 0, flush: "interval", flushIntervalMs: 60_000 } as const;
  const { log, settled } = await openTestLog({ files, settings });
  const afterPowerCut = async (): Promise<unknown[]> => {
    const again = await openTestLog({ files: files.crash(() => 0), isNew: false, bootId: "next boot" });
    return [again.log.lastIndex, again.log.doubt];
  };
  for (const index of [1, 2]) {
    log.append(frames(index, index));
    await settled();
  }
  log.configure({ ...settings, flush: "batch" });
  await turns(20);
  const inBatch = await afterPowerCut();
  log.configure(settings);
  log.append(frames(3, 3));
  await settled();
  const deferredAgain = await afterPowerCut();
  await log.close();
  assert.deepEqual(inBatch, [2, undefined]);
  assert.deepEqual(deferredAgain, [2, { kind: "torn", from: 3 }]);
});

test("a closed log with deferred syncs is whole after the next boot", async () => {
  const files = new FaultyFiles();
  const settings = { flush: "interval" as const };
  const { log } = await openTestLog({ files, settings });
  log.append(frames(1, 3));
  await log.close();
  const again = await openTestLog({ files: files.crash(() => 1), settings, isNew: false, bootId: "next boot" });
  assert.deepEqual([again.log.lastIndex, again.log.doubt], [3, undefined]);
});

test("a log with deferred syncs that the next process only opens and closes is whole after the next boot", async () => {
  const files = new FaultyFiles();
  const settings = { flush: "interval" as const };
  const { log, settled } = await openTestLog({ files, settings });
  log.append(frames(1, 3));
  await settled();
  const next = files.restart();
  await (await openTestLog({ files: next, settings, isNew: false })).log.close();
  const again = await openTestLog({ files: next.crash(() => 1), settings, isNew: false, bootId: "next boot" });
  assert.deepEqual([again.log.lastIndex, again.log.doubt], [3, undefined]);
});
