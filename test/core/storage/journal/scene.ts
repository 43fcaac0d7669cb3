/** Logs with a journal whose files are so small that it always begins a new one. Uses the real clock. */

import { systemClock } from "../../../../src/base/system-ports.ts";
import type { Journal, JournalLimits } from "../../../../src/core/storage/journal/journal.ts";
import type { LogSettings } from "../../../../src/core/storage/log.ts";
import { frame } from "../../../support/frames.ts";
import { JournalDisk, recordOf } from "../../../support/journal-disk.ts";
import type { TestLog } from "../../../support/storage-log.ts";

const LIMITS: JournalLimits = { partBytesMax: 1_500, fileBytes: 3_000, bytesMax: 1e6, ageMsMax: 60_000 };

/** Returns a disk with this many logs, numbered from 1. */
export const sceneOf = (logs: number): JournalDisk =>
  new JournalDisk({ logs: Array.from({ length: logs }, (_, i) => i + 1), limits: LIMITS, clock: systemClock });

export const openLog = (
  scene: JournalDisk,
  journal: Journal,
  log: number,
  settings?: Partial<LogSettings>,
): Promise<TestLog> => scene.openLog(recordOf(log), journal, settings && { settings });

/** Appends the next entry of a log. */
export function add({ log }: TestLog, term: number, size = 10): void {
  const index = log.lastIndex + 1;
  log.append([frame({ index, term, baseOffset: log.endOffset, body: Buffer.alloc(size, `${term}/${index} `) })]);
}

/** Appends entries, one write group each. */
export async function addSynced(opened: TestLog, term: number, count = 1, size = 10): Promise<void> {
  for (let i = 0; i < count; i++) {
    add(opened, term, size);
    await opened.settled();
  }
}

export const turns = async (count: number): Promise<void> => {
  for (let i = 0; i < count; i++) await new Promise((resolve) => setImmediate(resolve));
};

export const termsOf = ({ log }: TestLog): (number | undefined)[] =>
  Array.from({ length: log.lastIndex - log.logStart.index }, (_, i) =>
    log.termAt((log.logStart.index + 1 + i) as never),
  );
