/**
 * The rules for changes of a log: it grows without gaps, loses no committed entry at its end, and only trimmed ones at
 * its start.
 */
import { type LogIndex, logIndex, type ReplicaId, term } from "../../../src/base/ids.ts";
import type { LogPosition } from "../../../src/core/consensus/types.ts";
import { checkHardState, mayFollow } from "./message-rules.ts";
import type { EntryFacts, FoundReplica } from "./observations.ts";
import { type ReplicaSetRecord, show } from "./replica-set-record.ts";
import { TrackedReplica } from "./tracked-replica.ts";

const LEADER_APPENDS_ONLY = "a leader only appends to its log";
const KEEPS_COMMITTED = "no committed entry is truncated";
const SNAPSHOT_REACHES_LOG = "a snapshot reaches the start of the log";

export function started(record: ReplicaSetRecord, id: ReplicaId, found: FoundReplica): void {
  const former = record.removed.delete(id) ? undefined : record.replicas.get(id);
  const replica = new TrackedReplica(id, found);
  record.replicas.set(id, replica);
  replica.life = (former?.life ?? 0) + 1;
  const { log } = replica;
  record.note(
    id,
    "starts with a log from {} to {}, in doubt: {}",
    show(log.start),
    show(log.last),
    String(found.isInDoubt),
  );
  if (record.lost.has(id))
    record.violated(
      "a replica id is never reused",
      "a new id on a new disk",
      `replica ${id} lost its disk and starts again`,
    );
  for (const end of [log.start, ...log.runEnds()]) {
    if (end.index === 0 || end.index < record.known.first || record.known.find(end) !== undefined) continue;
    record.violated(
      "a log contains only entries that were appended",
      "entries of some log",
      `replica ${id} finds entry ${show(end)}, which was never appended`,
    );
  }
  if (former === undefined) replica.hardState = found.hardState;
  else restarted(record, former, replica, found);
}

function restarted(
  record: ReplicaSetRecord,
  former: TrackedReplica,
  replica: TrackedReplica,
  found: FoundReplica,
): void {
  const { id, log } = replica;
  replica.hardState = former.hardState;
  replica.acknowledged = former.acknowledged;
  replica.snapshots = found.snapshots ?? former.snapshots;
  const isComplete = replica.hasOnDisk(former.synced);
  replica.heldBeforeDamage = isComplete ? former.heldBeforeDamage : former.synced.index;
  replica.isUnaware = former.isUnaware;
  // A replica whose term went back to 0 takes an empty log for a new one, also after it has set its old log aside.
  const rollback = record.wentBack.get(id) ?? (former.hardState?.term === 0 ? former.rollback : undefined);
  record.wentBack.delete(id);
  replica.rollback = rollback;
  const isLossHidden = !found.isInDoubt && !isComplete;
  if (rollback !== undefined) {
    replica.hardState = found.hardState;
    const hasLostVote = found.hardState !== undefined && !mayFollow(former.hardState, found.hardState);
    replica.isUnaware ||= !rollback.isWitnessed && (isLossHidden || hasLostVote);
    return;
  }
  if (isLossHidden && found.mayHideLoss === true) replica.isUnaware = true;
  else if (isLossHidden)
    record.violated(
      "a log that lost synced entries is in doubt",
      `the synced entry ${show(former.synced)}, or a doubt`,
      `replica ${id} finds a log up to ${show(log.last)} without a doubt`,
    );
  if (found.hardState === undefined) return;
  checkHardState(record, id, former.hardState, found.hardState);
  replica.hardState = found.hardState;
}

export function appended(record: ReplicaSetRecord, id: ReplicaId, entries: readonly EntryFacts[]): void {
  const { log } = record.replica(id);
  for (const entry of entries) {
    const before = log.last;
    if (entry.index !== before.index + 1)
      record.violated(
        "a log has no gap",
        `entry ${before.index + 1}`,
        `replica ${id} appends ${show(entry)} after ${show(before)}`,
      );
    record.note(id, "appends {} after {}, digest {}", show(entry), show(before), entry.digest);
    const other = record.known.add(entry, before);
    if (other !== undefined) {
      const difference = other.digest === entry.digest ? "after other entries" : `with digest ${entry.digest}`;
      record.violated(
        "entries with the same index and term are identical, and so are all entries before them",
        `entry ${show(entry)} with digest ${other.digest}`,
        `replica ${id} appends it ${difference}`,
      );
    }
    log.append(entry);
  }
}

export function truncated(record: ReplicaSetRecord, id: ReplicaId, from: LogIndex, isLeader: boolean): void {
  const replica = record.replica(id);
  const { log, state } = replica;
  if (from > log.last.index) return;
  record.note(id, "truncates its log from {}", from);
  const actual = `replica ${id} truncates its log from ${from}`;
  if (isLeader) record.violated(LEADER_APPENDS_ONLY, "no truncation", actual);
  const kept = Math.max(log.start.index, state?.commit ?? 0);
  if (from <= kept) record.violated(KEEPS_COMMITTED, `the log up to ${kept}`, actual);
  const committedTerm = record.committed.termAt(from);
  if (committedTerm !== undefined && log.termAt(from) === committedTerm)
    record.violated(KEEPS_COMMITTED, `the committed entry ${from}/${committedTerm}`, actual);
  replica.truncate(from);
}

export function dropped(record: ReplicaSetRecord, id: ReplicaId, start: LogPosition): void {
  const replica = record.replica(id);
  const { log, state, synced } = replica;
  record.note(id, "drops its log up to {}", show(start));
  const actual = `replica ${id} drops its log up to ${show(start)}`;
  if (!log.holds(start))
    record.violated(
      "a log starts after one of its entries",
      `term ${log.termAt(start.index)} at ${start.index}`,
      actual,
    );
  if (state !== undefined && start.index > state.applied)
    record.violated("only applied entries are dropped", `at most ${state.applied}`, actual);
  if (start.index > synced.index) record.violated("only synced entries are dropped", `at most ${synced.index}`, actual);
  checkTrimmed(record, start, actual);
  log.dropThrough(start);
  checkSnapshots(record, replica);
  checkLogStart(record, id);
  record.forgetDropped();
}

export function snapshotInstalled(
  record: ReplicaSetRecord,
  id: ReplicaId,
  start: LogPosition,
  isLeader: boolean,
): void {
  const replica = record.replica(id);
  const { state, snapshots } = replica;
  record.note(id, "installs a snapshot at {}", show(start));
  const actual = `replica ${id} installs a snapshot at ${show(start)}`;
  if (isLeader) record.violated(LEADER_APPENDS_ONLY, "no snapshot", actual);
  if (state !== undefined && start.index < state.commit)
    record.violated(KEEPS_COMMITTED, `a snapshot at ${state.commit} or later`, actual);
  if (record.committed.termAt(start.index) !== start.term)
    record.violated(
      "a snapshot contains only committed entries",
      `term ${record.committed.termAt(start.index)} at ${start.index}; the last committed entry is ${show(record.committed.last)}`,
      actual,
    );
  checkTrimmed(record, start, actual);
  if (snapshots !== undefined && !snapshots.includes(start.index))
    record.violated(
      SNAPSHOT_REACHES_LOG,
      `a snapshot at ${start.index} on disk`,
      `replica ${id} has ${snapshots.join(", ") || "none"}`,
    );
  replica.log.reset(start);
  // The disk reports the new start later. If the process dies before that, it leaves either the old log or the new one.
  replica.synced = { index: logIndex(0), term: term(0) };
  record.forgetDropped();
}

function checkTrimmed(record: ReplicaSetRecord, start: LogPosition, change: string): void {
  const { trimmedBefore } = record.committed;
  const entry = record.known.find(start);
  if (record.options.cutPolicy === "records" && entry !== undefined && entry.endOffset > trimmedBefore)
    record.violated(
      "only trimmed records are dropped",
      `at most offsets below ${trimmedBefore}`,
      `${change}, offsets below ${entry.endOffset}`,
    );
}

/** The state up to the start of the log is in a snapshot, and the log has all later entries. */
function checkSnapshots(record: ReplicaSetRecord, { id, log, snapshots }: TrackedReplica): void {
  if (snapshots === undefined || snapshots.some((index) => index >= log.start.index && index <= log.last.index)) return;
  record.violated(
    SNAPSHOT_REACHES_LOG,
    `a snapshot between ${log.start.index} and ${log.last.index}`,
    `replica ${id} has ${snapshots.join(", ") || "none"}`,
  );
}

/**
 * Checks a replica after a drop and at the end of a run. A follower that needs entries before the start of the log gets
 * the snapshot at this start, and so misses no record.
 */
export function checkLogStart(record: ReplicaSetRecord, id: ReplicaId): void {
  const { log, snapshots } = record.replica(id);
  if (
    record.options.cutPolicy !== "records" ||
    snapshots === undefined ||
    log.start.index === 0 ||
    snapshots.includes(log.start.index)
  )
    return;
  record.violated(
    "there is a snapshot at the start of the log",
    `a snapshot at ${log.start.index}`,
    `replica ${id} has ${snapshots.join(", ") || "none"}`,
  );
}
