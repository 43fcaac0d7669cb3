/** Reads one replica of a stopped broker: the extent of its log, and the state after its last entry. */

import { indexPlus, type LogIndex, type Offset, offset, type Term } from "../../base/ids.ts";
import { MIB } from "../../base/limits.ts";
import { EntryKind } from "../../base/records/entry-kind.ts";
import { endOffsetOf, type Frame } from "../../base/records/frame.ts";
import { findState } from "../../core/broker/partition/partition-state.ts";
import { localStartOf } from "../../core/broker/tiers/state/needs.ts";
import { TierState } from "../../core/broker/tiers/state/tier-state.ts";
import { membersOf } from "../../core/consensus/configuration.ts";
import type { Configuration, Doubt, LogPosition, TermRun } from "../../core/consensus/types.ts";
import { decodeConfiguration } from "../../core/replica/configuration-codec.ts";
import { finishInstallation } from "../../core/replica/open-replica.ts";
import type { StateMachine } from "../../core/replica/replica-ports.ts";
import { usableSnapshots } from "../../core/replica/snapshot-plan.ts";
import { isDamage, type Log, type LogSettings, type ReadDetail } from "../../core/storage/log.ts";
import type { ReplicaRecord, Snapshot } from "../../core/storage/replica-store.ts";
import type { Disk } from "../../node/disk.ts";

/** A replica on the disk of one broker. */
export interface ReplicaCopy extends ReplicaRecord {
  readonly term: Term;
  /** The offset up to which records are known to have been committed. A damaged log may end before it. */
  readonly committedOffset: number;
  /** Absent if the log cannot be used at all. */
  readonly log?: LogExtent;
  /** The description of bad bytes that a read has found. */
  readonly damage?: string;
}

export interface LogExtent {
  readonly start: LogPosition;
  /** The newest entry that is known to be committed. */
  readonly committed: LogPosition;
  /** The last entry that can be applied. */
  readonly last: LogPosition;
  readonly termRuns: readonly TermRun[];
  readonly startOffset: Offset;
  /** Present if earlier records are only in the object store. */
  readonly localStartOffset?: Offset;
  readonly endOffset: Offset;
  readonly bytes: number;
  /** The cluster time of the last entry; 0 if it is unknown. */
  readonly lastAcceptedMs: number;
  /** The newest configuration in the log, committed or not. */
  readonly configuration: Configuration;
  readonly doubt?: Doubt["kind"];
  /** The offset after the last segment in which a check of all checksums has found damage. */
  readonly damagedBefore?: Offset;
}

/** With these settings, an appended entry continues the newest segment. */
export const LOG_SETTINGS: LogSettings = {
  segmentBytes: Number.MAX_SAFE_INTEGER,
  segmentAgeMs: 0,
  flush: "batch",
  flushIntervalMs: 1_000,
};
const READ_BYTES_MAX = MIB;

/**
 * Opens a log as a starting broker does, and closes it after `use`.
 *
 * @throws QuireError LOG_CORRUPT; the error of a failed write
 */
export async function withLog<T>(
  { logs, folder: { store } }: Disk,
  { replicaSetId, replicaId }: ReplicaRecord,
  use: (log: Log) => Promise<T>,
): Promise<T> {
  const failures: Error[] = [];
  const log = await logs.open({ replicaSetId, replicaId }, LOG_SETTINGS, {
    onSynced: () => undefined,
    onFailed: (error) => failures.push(error),
  });
  let result: T;
  try {
    await finishInstallation({ spec: { replicaSetId }, store }, log);
    result = await use(log);
  } finally {
    await log.close();
  }
  if (failures.length > 0) throw failures[0];
  return result;
}

/**
 * Leaves `machine` in the state after the last entry. `disk` must be a `DiskCopy`, because a log is cut before the
 * first entry that cannot be read.
 *
 * @param isDeep whether to verify the checksums of all entries
 */
export async function readReplicaCopy(
  disk: Disk,
  record: ReplicaRecord,
  machine: StateMachine,
  isDeep: boolean,
): Promise<ReplicaCopy> {
  const { store } = disk.folder;
  const { term } = await store.hardState(record.replicaSetId);
  const snapshots = await store.snapshots(record.replicaSetId);
  const known = { ...record, term, committedOffset: Math.max(0, ...snapshots.map(({ nextOffset }) => nextOffset)) };
  try {
    return await withLog(disk, record, async (log) => {
      const [snapshot] = usableSnapshots(snapshots, log);
      if (snapshot === undefined) return { ...known, damage: "no snapshot matches the log" };
      const { damage: cutDamage, ...extent } = await replay(log, snapshot, machine);
      const found = isDeep ? await findDamage(log) : undefined;
      const damage = cutDamage ?? found?.damage;
      const isForgetful = disk.stamps.marks.isForgetful(record) && membersOf(extent.configuration).length > 1;
      return {
        ...known,
        log: {
          ...extent,
          ...(isForgetful && { doubt: "damaged" as const }),
          ...(found && { damagedBefore: found.before }),
        },
        ...(damage !== undefined && { damage }),
      };
    });
  } catch (thrown) {
    if (!isDamage(thrown)) throw thrown;
    return { ...known, damage: thrown.message };
  }
}

async function replay(
  log: Log,
  snapshot: Snapshot,
  machine: StateMachine,
): Promise<LogExtent & { readonly damage: string | undefined }> {
  machine.restore(snapshot.state);
  const committed = { index: snapshot.index, term: snapshot.term };
  let { configuration, nextOffset: endOffset } = snapshot;
  let last = committed;
  const damage = await visit(
    log,
    { from: indexPlus(snapshot.index, 1), through: log.lastIndex, detail: machine.detail },
    (frame) => {
      if (frame.kind === EntryKind.configuration) configuration = decodeConfiguration(frame.body);
      machine.apply(frame);
      last = { index: frame.index, term: frame.term };
      endOffset = endOffsetOf(frame);
    },
  );
  if (damage !== undefined) log.truncate(indexPlus(last.index, 1));
  let lastAcceptedMs = 0;
  if (last.index > log.logStart.index) {
    await visit(log, { from: last.index, through: last.index, detail: "outline" }, ({ acceptedTimeMs }) => {
      lastAcceptedMs = acceptedTimeMs;
    });
  }
  const doubt = damage === undefined ? log.doubt?.kind : "damaged";
  // Compaction keeps records in later entries, so a log may have records before its first batch. If damage has removed
  // these entries, the state still names the batches or chunks that they had replaced, which are dropped.
  const kept = beginningOf(log, machine);
  const lacksRecords =
    kept.startOffset > (machine.firstBatchOffset?.() ?? 0) ||
    (machine.oldestNeededIndex?.() ?? Number.POSITIVE_INFINITY) < kept.first;
  const startOffset = lacksRecords ? offset(kept.startOffset) : (machine.logStartOffset?.() ?? log.startOffset);
  const notes = {
    ...(doubt && { doubt }),
    ...(kept.first <= log.logStart.index && { localStartOffset: offset(localStartOf({ log, machine }).offset) }),
  };
  const { logStart: start, termRuns, bytes } = log;
  return {
    start,
    committed,
    last,
    termRuns: [...termRuns],
    startOffset,
    endOffset,
    bytes,
    lastAcceptedMs,
    configuration,
    ...notes,
    damage,
  };
}

/** Returns the first entry in either tier. The stored entries count only if they reach the local log. */
function beginningOf(
  { logStart, startOffset }: Log,
  machine: StateMachine,
): { readonly first: number; readonly startOffset: number } {
  const { parts } = findState({ machine }, TierState) ?? new TierState();
  const oldest = parts[0];
  const through = parts.at(-1)?.last ?? 0;
  return oldest !== undefined && oldest.first <= logStart.index && through >= logStart.index
    ? oldest
    : { first: logStart.index + 1, startOffset };
}

/** Reads all entries, and returns the last damage with the end of its segment. */
async function findDamage(log: Log): Promise<{ readonly damage: string; readonly before: Offset } | undefined> {
  const ends = [
    ...log.segments().map(({ last, endOffset }) => ({ through: last.index, endOffset })),
    { through: log.lastIndex, endOffset: log.endOffset },
  ];
  let found: { damage: string; before: Offset } | undefined;
  let from = indexPlus(log.logStart.index, 1);
  for (const { through, endOffset } of ends) {
    const damage = await visit(log, { from, through, detail: "whole" }, () => undefined);
    if (damage !== undefined) found = { damage, before: endOffset };
    from = indexPlus(through, 1);
  }
  return found;
}

interface Range {
  readonly from: LogIndex;
  readonly through: LogIndex;
  readonly detail: ReadDetail;
}

/**
 * Calls `onFrame` for each entry before the first damaged one. Returns the description of that damage, if there is any.
 */
async function visit(
  log: Log,
  { from, through, detail }: Range,
  onFrame: (frame: Frame) => void,
): Promise<string | undefined> {
  let isCareful = false;
  for (let next = from; next <= through;) {
    const frames: Frame[] | string = await log
      .read(next, isCareful ? next : through, READ_BYTES_MAX, detail)
      .catch((thrown: unknown) => {
        if (!isDamage(thrown)) throw thrown;
        return thrown.message;
      });
    if (typeof frames === "string") {
      if (isCareful) return frames;
      // A failed read does not return the intact entries before the damage, so they are read one at a time.
      isCareful = true;
      continue;
    }
    for (const frame of frames) onFrame(frame);
    next = indexPlus(frames.at(-1)?.index ?? through, 1);
  }
  return undefined;
}
