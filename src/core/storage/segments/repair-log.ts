import { assert } from "../../../base/assert.ts";
import { KIB } from "../../../base/limits.ts";
import type { Doubt } from "../../consensus/types.ts";
import { DIRECT_BYTES_MIN } from "../disk/direct-write.ts";
import { type OpenFile, readFully, replaceFile, syncFile, withFile, writeFully } from "../files.ts";
import {
  CHECKPOINT_FORMAT,
  CHECKPOINT_NAME,
  type Checkpoint,
  encodeCheckpoint,
  FAILED_NAME,
  UNSURE_NAME,
} from "./checkpoint.ts";
import type { LogScan, LogScanOptions } from "./log-scan.ts";
import { indexName, segmentName, strayIndexesOf } from "./segment.ts";

/**
 * The size of a write in `rewrite`, in bytes. It must be small enough to go through the page cache. A direct write
 * would drop the cached pages around it. After a failed sync, these pages may be the only copy of bytes that are not
 * rewritten yet.
 */
const REWRITE_BYTES = 64 * KIB;
assert(REWRITE_BYTES < DIRECT_BYTES_MIN, "bytes that are written again go through the page cache");
const MARKS = [FAILED_NAME, UNSURE_NAME];

interface RepairOptions extends LogScanOptions {
  readonly scan: LogScan;
  readonly doubt: Doubt | undefined;
  /** Whether the checkpoint on disk is missing or out of date. */
  readonly isCheckpointDue: boolean;
}

/**
 * Changes the files of a log to match the result of the scan. First, the valid entries after the checkpoint are synced,
 * because the previous process may have ended before their sync. Then a new checkpoint is written if necessary, for
 * example to save a doubt. Unusable bytes are removed last.
 *
 * @returns whether the checkpoint on disk is up to date
 */
export async function repairLog(options: RepairOptions): Promise<boolean> {
  const { files, folder, names, scan, doubt, isCheckpointDue } = options;
  if (scan.isTailUnsynced) await syncTail(options);
  // A crash during the removal of a segment can leave its offset index. No sync is needed, because the next recovery
  // would remove the file again.
  for (const name of strayIndexesOf(names)) await files.remove(`${folder}/${name}`);
  const hasGarbage = scan.isTailCut || scan.removed.size > 0 || MARKS.some((name) => names.includes(name));
  if (!isCheckpointDue && !hasGarbage && scan.doubt === undefined && !scan.isHeadUnnamed) return !scan.isTailUnsynced;
  await replaceFile(files, folder, CHECKPOINT_NAME, encodeCheckpoint(checkpointOf(options, doubt)));
  if (hasGarbage) await removeGarbage(options);
  return true;
}

async function syncTail({ files, folder, checkpoint, isUnsure, scan }: RepairOptions): Promise<void> {
  const { head } = scan.state;
  if (head === undefined) return;
  const knownBytes = scan.isHeadUnnamed ? 0 : (checkpoint.segments.at(-1)?.bytes ?? 0);
  await withFile(files, `${folder}/${segmentName(head.first)}`, "write", async (file) => {
    if (isUnsure) await rewrite(file, { from: knownBytes, to: head.bytes });
    await syncFile(file);
  });
  await files.syncFolder(folder);
}

/**
 * Reads bytes and writes them again. After a failed sync, the kernel may treat them as already written, and the next
 * sync would then omit them.
 */
async function rewrite(file: OpenFile, { from, to }: { from: number; to: number }): Promise<void> {
  for (let at = from; at < to; at += REWRITE_BYTES) {
    const bytes = await readFully(file, Buffer.allocUnsafe(Math.min(REWRITE_BYTES, to - at)), at);
    await new Promise<void>((resolve, reject) =>
      writeFully(file, [bytes], at, (error) => (error === null ? resolve() : reject(error))),
    );
  }
}

async function removeGarbage({ files, folder, scan }: RepairOptions): Promise<void> {
  const { head } = scan.state;
  for (const first of scan.removed) {
    await files.remove(`${folder}/${segmentName(first)}`);
    await files.remove(`${folder}/${indexName(first)}`);
  }
  if (scan.isTailCut && head !== undefined) {
    await withFile(files, `${folder}/${segmentName(head.first)}`, "write", (file) => file.truncate(head.bytes));
    await files.remove(`${folder}/${indexName(head.first)}`);
  }
  for (const name of MARKS) await files.remove(`${folder}/${name}`);
  await files.syncFolder(folder);
}

function checkpointOf({ scan, checkpoint }: RepairOptions, doubt: Doubt | undefined): Checkpoint {
  const { state, durable } = scan;
  return {
    format: CHECKPOINT_FORMAT,
    ...state.imageThrough(state.lastIndex, state.end),
    group: durable.group,
    index: state.head?.index?.numbers ?? null,
    ...(doubt && { doubt }),
    ...(checkpoint.voidThrough !== undefined && { voidThrough: checkpoint.voidThrough }),
  };
}
