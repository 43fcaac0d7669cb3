import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, offset, replicaId } from "../../../src/base/ids.ts";
import type { Log, LogSettings } from "../../../src/core/storage/log.ts";
import { frames } from "../../support/frames.ts";
import { JournalDisk } from "../../support/journal-disk.ts";
import { at, ReplicaSetScript } from "./replica-set-script.ts";
import { watchLog } from "./watch-log.ts";

/** Returns a watched log whose first segment ends with entry 1, and the drops that its checker has learned of. */
async function watched(flush: LogSettings["flush"]): Promise<{ disk: JournalDisk; log: Log; drops: number[] }> {
  const disk = new JournalDisk({
    logs: [1],
    log: { settings: { flush, flushIntervalMs: 60_000, segmentBytes: 1_000 } },
  });
  const { log, settled } = (await disk.open()).logs[0] ?? assert.fail();
  const { checker } = new ReplicaSetScript();
  const drops: number[] = [];
  checker.dropped = (_, start) => void drops.push(start.index);
  watchLog(log, { id: replicaId(1), checker, isAlive: () => true, isLeader: () => false, observe: () => undefined });
  for (const bodyBytes of [1_000, 10, 10]) {
    log.append(frames(log.lastIndex + 1, log.lastIndex + 1, { bodyBytes }));
    await settled();
  }
  return { disk, log, drops };
}

for (const flush of ["batch", "interval"] as const) {
  test(`with flush: ${flush}, the checker learns once of a drop that waits for a sync, before a checkpoint contains it`, async () => {
    const { disk, log, drops } = await watched(flush);
    let dropsAtCheckpoint: number[] = [];
    disk.files.fault = (operation) => {
      if (operation === "rename") dropsAtCheckpoint = [...drops];
      return undefined;
    };
    const dropping = log.dropThrough(logIndex(1));
    assert.deepEqual(drops, []);
    await dropping;
    assert.deepEqual([dropsAtCheckpoint, drops], [[1], [1]]);
  });
}

test("a reset is not taken for a drop", async () => {
  const { log, drops } = await watched("batch");
  await log.reset(at(9, 1), offset(9));
  assert.deepEqual([log.logStart.index, drops], [9, []]);
});
