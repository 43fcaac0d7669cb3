import { replayOf } from "../journal/replay.ts";
import { isDamage } from "../log.ts";
import { recoverLog } from "./recover-log.ts";
import { mergeDoubts } from "./recovery-rules.ts";
import { SegmentedLog, type SegmentedLogOptions } from "./segmented-log.ts";

/**
 * Opens a log in segment files, or creates it.
 *
 * @throws QuireError DATA_FOLDER_MISMATCH when a newer release wrote the log; LOG_CORRUPT, also reported to
 *   `onDamaged`, when the log cannot be recovered; REPLICA_FAILED when the log failed in this process and has entries
 *   that only the journal contains
 */
export async function openSegmentedLog(options: SegmentedLogOptions): Promise<SegmentedLog> {
  const { journal: journaled, callbacks, endNote } = options;
  const tail = journaled?.journal.tailOf(journaled.record);
  const recovered = await recoverLog({
    ...options,
    journalGroup: journaled?.journal.group ?? 0,
    noted: endNote?.last,
  }).catch((error: unknown) => {
    if (isDamage(error)) callbacks.onDamaged?.(error);
    throw error;
  });
  if (journaled === undefined || tail === undefined) return new SegmentedLog(options, recovered);
  const { journal, record } = journaled;
  const replay = recovered.isBegun ? undefined : replayOf(recovered.state, tail, recovered.voidThrough);
  const log = new SegmentedLog(options, { ...recovered, doubt: mergeDoubts(recovered.doubt, replay?.doubt) });
  try {
    if (replay !== undefined) await log.replay(replay, journal);
  } catch (error) {
    await log.close();
    throw error;
  }
  journal.release(record);
  return log;
}
