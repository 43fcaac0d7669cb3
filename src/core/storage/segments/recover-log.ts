import { dirname } from "node:path";
import { QuireError } from "../../../base/errors.ts";
import { indexPlus, type LogIndex, logIndex, offset, term } from "../../../base/ids.ts";
import type { Doubt } from "../../consensus/types.ts";
import { type Files, writeFile } from "../files.ts";
import { SharedFolder } from "../shared-folder.ts";
import {
  CHECKPOINT_FORMAT,
  CHECKPOINT_NAME,
  type Checkpoint,
  decodeCheckpoint,
  FAILED_NAME,
  UNSURE_NAME,
} from "./checkpoint.ts";
import type { LogEnd } from "./log-ends.ts";
import { LogScan, newerRelease } from "./log-scan.ts";
import type { Durable, LogState } from "./log-state.ts";
import { mergeDoubts } from "./recovery-rules.ts";
import { repairLog } from "./repair-log.ts";
import { firstIndexesOf } from "./segment.ts";

export interface RecoveredLog {
  readonly state: LogState;
  readonly durable: Durable;
  readonly doubt: Doubt | undefined;
  /** Whether the checkpoint on disk is up to date. */
  readonly isCheckpointed: boolean;
  /** See `Checkpoint.voidThrough`. */
  readonly voidThrough: number;
  /**
   * Whether there was no usable checkpoint. If so, the log's entries in the journal are ignored, because they may have
   * been truncated, or may belong to an earlier log of the same replica.
   */
  readonly isBegun: boolean;
}

export interface RecoverLogOptions {
  readonly files: Files;
  readonly folder: string;
  /** See `SegmentedLogOptions.logsFolder`. */
  readonly logsFolder?: Pick<SharedFolder, "change">;
  /** See `SegmentedLogOptions.isNew`. */
  readonly isNew: boolean;
  /** The id of the machine's current boot; empty if unknown. */
  readonly bootId: string;
  /** The highest number that a journal group may have had so far; 0 without a journal. */
  readonly journalGroup: number;
  /** The saved end of the log; see `LogEnds`. */
  readonly noted: LogEnd | undefined;
}

/** The checkpoint from which recovery begins, and the condition of the checkpoint files. */
interface Base {
  readonly checkpoint: Checkpoint;
  /** A doubt that follows from the state of the checkpoint files. */
  readonly doubt: Doubt | undefined;
  /** Whether a new checkpoint has to be written. */
  readonly isRepaired: boolean;
  /** Whether there was no usable checkpoint. If so, `checkpoint` is that of an empty log. */
  readonly isBegun: boolean;
  /** Whether a sync may have failed earlier. If so, the page cache may contain bytes that are not on disk. */
  readonly isUnsure: boolean;
}

/**
 * Recovers the log in a folder: reads and checks all entries after the checkpoint, syncs the valid ones, and removes
 * unusable bytes. A doubt is on disk before the bytes that caused it are removed.
 *
 * After a failed sync, the kernel may treat bytes that are not on disk as written, and the next sync then succeeds
 * without writing them. If recovery fails, it therefore leaves the file `unsure`, which makes the next attempt write
 * the bytes again before it syncs them (safety rule 11). That file needs no sync, because the page cache keeps it as
 * long as those bytes.
 *
 * @throws QuireError DATA_FOLDER_MISMATCH when a newer release wrote the log; LOG_CORRUPT when the log cannot be
 *   recovered
 */
export async function recoverLog(options: RecoverLogOptions): Promise<RecoveredLog> {
  try {
    return await recover(options);
  } catch (error) {
    const { files, folder } = options;
    await writeFile(files, `${folder}/${UNSURE_NAME}`, Buffer.alloc(0), { sync: false }).catch(() => undefined);
    throw error;
  }
}

async function recover(options: RecoverLogOptions): Promise<RecoveredLog> {
  const { files, folder, bootId } = options;
  const names = await listOrCreate(options);
  // The previous process may have ended between a rename and the sync of the folder. Without this sync, a power failure
  // could still undo the rename.
  if (names.length > 0) await files.syncFolder(folder);
  const base = await loadBase(options, names);
  const { checkpoint, isUnsure } = base;
  const scanOptions = { files, folder, checkpoint, names, isCheckpointLost: base.doubt?.kind === "damaged", isUnsure };
  const scan = new LogScan(scanOptions);
  if (await scan.checkKnownSegments()) await scan.scanTail();
  scan.checkEnd(options.noted);
  const { deferredIn, voidThrough = 0 } = checkpoint;
  const mayBeBehind = deferredIn !== undefined && (deferredIn === "" || deferredIn !== bootId);
  const behind: Doubt | undefined = mayBeBehind
    ? { kind: "torn", from: indexPlus(scan.state.lastIndex, 1) }
    : undefined;
  const doubt = mergeDoubts(mergeDoubts(checkpoint.doubt, base.doubt), mergeDoubts(scan.doubt, behind));
  const isUpToDate = await repairLog({ ...scanOptions, scan, doubt, isCheckpointDue: base.isRepaired || mayBeBehind });
  // A checkpoint that names a boot has to be replaced when the log is closed, even if nothing is appended.
  const isCheckpointed = isUpToDate && deferredIn === undefined;
  return { state: scan.state, durable: scan.durable, doubt, isCheckpointed, voidThrough, isBegun: base.isBegun };
}

/**
 * Returns the names in the log's folder, and creates the folder if it contains no log. An existing folder without a log
 * is created again, because the sync of its name may have failed, and a second sync would succeed without writing the
 * name (safety rule 11).
 */
async function listOrCreate({
  files,
  folder,
  logsFolder = new SharedFolder(files, dirname(folder)),
}: RecoverLogOptions): Promise<readonly string[]> {
  const names = await files.list(folder);
  if (
    names !== undefined &&
    (names.includes(CHECKPOINT_NAME) || names.includes(FAILED_NAME) || firstIndexesOf(names).length > 0)
  )
    return names;
  await logsFolder.change(async () => {
    if (names !== undefined) await files.removeFolder(folder);
    await files.makeFolder(folder);
  });
  return [];
}

/**
 * Loads the newer of the usable checkpoints in the files `checkpoint` and `failed`. If neither file is usable, recovery
 * begins with the checkpoint of an empty log and reads all segments.
 */
async function loadBase(
  { files, folder, isNew, journalGroup }: RecoverLogOptions,
  names: readonly string[],
): Promise<Base> {
  const checkpoint = await load(files, folder, names, CHECKPOINT_NAME);
  const failed = await load(files, folder, names, FAILED_NAME);
  // The file `failed` is written when a log fails. Even if its contents are damaged, the file therefore shows that a
  // sync may have failed.
  const isUnsure = names.includes(UNSURE_NAME) || failed === "damaged";
  if (
    failed !== undefined &&
    failed !== "damaged" &&
    (checkpoint === undefined || checkpoint === "damaged" || failed.group >= checkpoint.group)
  ) {
    // The new checkpoint gets a higher group number than `failed`. If this process ends before it removes `failed`, the
    // next one therefore knows that the file is outdated.
    return {
      checkpoint: { ...failed, group: failed.group + 1 },
      doubt: undefined,
      isRepaired: true,
      isBegun: false,
      isUnsure,
    };
  }
  if (checkpoint !== undefined && checkpoint !== "damaged") {
    const from = indexPlus(checkpoint.segments.at(-1)?.last ?? checkpoint.logStart.index, 1);
    return {
      checkpoint,
      doubt: failed === "damaged" ? { kind: "torn", from } : undefined,
      isRepaired: failed !== undefined,
      isBegun: false,
      isUnsure,
    };
  }
  const [first] = firstIndexesOf(names);
  if (first !== undefined && first > 1) throw beginningLost(folder, first);
  const logStart = { index: logIndex(0), term: term(0) };
  const empty: Checkpoint = {
    format: CHECKPOINT_FORMAT,
    logStart,
    startOffset: offset(0),
    segments: [],
    termRuns: [],
    group: 0,
    index: null,
    ...(journalGroup > 0 && { voidThrough: journalGroup }),
  };
  const isFresh = isNew && first === undefined && checkpoint === undefined;
  return {
    checkpoint: empty,
    doubt: isFresh ? undefined : { kind: "damaged", from: indexPlus(logStart.index, 1) },
    isRepaired: true,
    isBegun: true,
    isUnsure,
  };
}

/**
 * Returns the error for a log that has no usable checkpoint and does not begin with entry 1. Its earlier entries may
 * have been dropped or lost, and lost entries must not be treated as dropped.
 */
const beginningLost = (folder: string, first: LogIndex): QuireError =>
  new QuireError(
    "LOG_CORRUPT",
    `the log in ${folder} has no checkpoint, and its first segment begins at entry ${first}: ` +
      "it is unknown whether earlier entries were deleted or lost; other replicas may still have them",
    { details: { first } },
  );

async function load(
  files: Files,
  folder: string,
  names: readonly string[],
  name: string,
): Promise<Checkpoint | "damaged" | undefined> {
  const bytes = names.includes(name) ? await files.readAll(`${folder}/${name}`) : undefined;
  if (bytes === undefined) return undefined;
  const checkpoint = decodeCheckpoint(bytes);
  if (checkpoint === "newer") throw newerRelease(folder);
  return checkpoint ?? "damaged";
}
