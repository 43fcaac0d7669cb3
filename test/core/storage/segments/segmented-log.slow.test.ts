import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";
import { noOpMetrics } from "../../../../src/base/ports.ts";
import { Scheduler } from "../../../../src/base/scheduler/scheduler.ts";
import { systemClock } from "../../../../src/base/system-ports.ts";
import { TailCache } from "../../../../src/core/storage/cache/tail-cache.ts";
import { nodeFiles } from "../../../../src/core/storage/disk/node-files.ts";
import { JOURNAL_LIMITS, openJournal } from "../../../../src/core/storage/journal/journal.ts";
import { openSegmentedLog } from "../../../../src/core/storage/segments/open-segmented-log.ts";
import { OpenSegments } from "../../../../src/core/storage/segments/open-segments.ts";
import type { SegmentedLog } from "../../../../src/core/storage/segments/segmented-log.ts";
import { SharedFolder } from "../../../../src/core/storage/shared-folder.ts";
import { SmallLogs } from "../../../../src/core/storage/small/small-logs.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { recordOf } from "../../../support/journal-disk.ts";
import { MemoryStore } from "../../../support/memory-store.ts";
import { wallTime } from "../../../support/wall-time.ts";
import { logContract } from "../log-contract.ts";

const folder = await mkdtemp(join(tmpdir(), "quire-log-"));
const logs: SegmentedLog[] = [];
after(async () => {
  await Promise.all(logs.map((log) => log.close()));
  await journal.close();
  await rm(folder, { recursive: true });
});

const store = new MemoryStore();
const journalClock = new FakeClock();
const journal = await openJournal({
  files: nodeFiles,
  folder: join(folder, "journal"),
  store,
  clock: journalClock,
  metrics: noOpMetrics,
  limits: JOURNAL_LIMITS,
  lane: new Scheduler(journalClock).background("write-behind"),
});

/** Waits until all entries in the journal are in segments too. */
async function rest(): Promise<void> {
  while (journalClock.timers > 0) {
    journalClock.advance(1_000);
    await new Promise((resolve) => setImmediate(resolve));
  }
}

for (const [name, cacheBytes, hasJournal, logBytesMax] of [
  ["segmented log", 1_000_000, false, 0],
  ["segmented log without a cache", 0, false, 0],
  ["segmented log over a journal", 0, true, 0],
  ["small log", 0, false, 64_000],
  ["small log that moves to files, over a journal", 0, true, 3_000],
] as const) {
  const logsFolder = new SharedFolder(nodeFiles, folder);
  const files = new SmallLogs({ files: nodeFiles, folder, logsFolder, store: new MemoryStore(), logBytesMax });
  const shared = {
    files,
    tailCache: new TailCache(cacheBytes, journalClock),
    openSegments: new OpenSegments(files, 4),
    isNew: true,
    bootId: "",
  };
  logContract(name, async (callbacks, settings) => {
    let nowMs = 1_000_000;
    const log = await openSegmentedLog({
      ...shared,
      small: await files.create(String(logs.length)),
      folder: join(folder, String(logs.length)),
      syncSeconds: noOpMetrics.histogram("quire_log_sync_duration_seconds", {}),
      clock: systemClock,
      time: wallTime({ wallMs: () => nowMs }),
      settings,
      callbacks,
      ...(hasJournal && { journal: { journal, record: recordOf(logs.length) } }),
    });
    logs.push(log);
    return {
      log,
      advance: (ms) => {
        nowMs += ms;
      },
      ...(hasJournal && { rest }),
    };
  });
}
