import { type Clock, noOpMetrics } from "../../src/base/ports.ts";
import { systemClock } from "../../src/base/system-ports.ts";
import type { LogPosition } from "../../src/core/consensus/types.ts";
import { TailCache } from "../../src/core/storage/cache/tail-cache.ts";
import { RetryingFiles } from "../../src/core/storage/disk/retrying-files.ts";
import type { Files } from "../../src/core/storage/files.ts";
import type { LogSettings } from "../../src/core/storage/log.ts";
import { openSegmentedLog } from "../../src/core/storage/segments/open-segmented-log.ts";
import { OpenSegments } from "../../src/core/storage/segments/open-segments.ts";
import type { SegmentedLog, SegmentedLogOptions } from "../../src/core/storage/segments/segmented-log.ts";
import { wallTime } from "./wall-time.ts";

export interface TestLogOptions {
  readonly files: Files;
  readonly folder?: string;
  readonly settings?: Partial<LogSettings>;
  readonly clock?: Clock;
  readonly cacheBytes?: number;
  readonly isNew?: boolean;
  readonly bootId?: string;
  readonly journal?: SegmentedLogOptions["journal"];
  readonly endNote?: SegmentedLogOptions["endNote"];
  readonly small?: SegmentedLogOptions["small"];
}

export interface TestLog {
  readonly log: SegmentedLog;
  readonly synced: LogPosition[];
  readonly failures: Error[];
  readonly damages: Error[];
  /** Resolves when all appended entries are synced, or when the log has failed. */
  settled(): Promise<void>;
}

/** Opens a segmented log and records the calls of its callbacks. */
export async function openTestLog({
  files: disk,
  folder = "/data/log",
  settings,
  clock = systemClock,
  cacheBytes = 1e6,
  isNew = true,
  bootId = "boot",
  journal,
  endNote,
  small,
}: TestLogOptions): Promise<TestLog> {
  const synced: LogPosition[] = [];
  const failures: Error[] = [];
  const damages: Error[] = [];
  const files = new RetryingFiles(disk, clock);
  const wakes: (() => void)[] = [];
  const wake = (): void => {
    for (const each of wakes.splice(0)) each();
  };
  const log = await openSegmentedLog({
    files,
    folder,
    syncSeconds: noOpMetrics.histogram("quire_log_sync_duration_seconds", {}),
    clock,
    time: wallTime(clock),
    settings: { segmentBytes: 4_000, segmentAgeMs: 0, flush: "batch", flushIntervalMs: 20, ...settings },
    callbacks: {
      onSynced: (last) => {
        synced.push(last);
        wake();
      },
      onFailed: (error) => {
        failures.push(error);
        wake();
      },
      onDamaged: (error) => void damages.push(error),
    },
    tailCache: new TailCache(cacheBytes, clock),
    openSegments: new OpenSegments(files, 3),
    isNew,
    bootId,
    small,
    ...(journal && { journal }),
    ...(endNote && { endNote }),
  });
  const settled = async (): Promise<void> => {
    while (log.syncedIndex < log.lastIndex && failures.length === 0)
      await new Promise<void>((resolve) => wakes.push(resolve));
  };
  return { log, synced, failures, damages, settled };
}
