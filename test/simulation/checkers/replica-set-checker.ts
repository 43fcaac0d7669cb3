import { type LogIndex, logIndex, type ReplicaId, term } from "../../../src/base/ids.ts";
import type { Configuration, HardState, LogPosition, Message } from "../../../src/core/consensus/types.ts";
import { finalLogProblem, whyUnsettled } from "./final-agreement.ts";
import { appended, checkLogStart, dropped, snapshotInstalled, started, truncated } from "./log-rules.ts";
import { hardStateSaved, sent } from "./message-rules.ts";
import type { Acknowledgement, EntryFacts, FinalReplica, FoundReplica, ReplicaView } from "./observations.ts";
import { type RecordOptions, ReplicaSetRecord, show } from "./replica-set-record.ts";
import { checkMovedAway, observe } from "./replica-state-rules.ts";
import type { Violation } from "./violation.ts";

/**
 * Checks the invariants of one replica set during a run. It is called for each change of a log or disk and each
 * message, and for each replica after every event that may have changed it. The cost of a call depends only on the new
 * entries.
 *
 * `violation` keeps the first violation. It is not thrown, because the calls come from the code under test, which would
 * catch it. Later observations mean nothing.
 */
export class ReplicaSetChecker {
  readonly #record: ReplicaSetRecord;

  constructor(options: RecordOptions) {
    this.#record = new ReplicaSetRecord(options);
  }

  get violation(): Violation | undefined {
    return this.#record.violation;
  }
  /** Whether a loss that no broker could notice may explain a violation. */
  get isMisled(): boolean {
    return this.#record.isMisled;
  }
  /** The last committed entry. */
  get committed(): LogPosition {
    return this.#record.committed.last;
  }
  /** The configuration that has committed it. */
  get configuration(): Configuration | undefined {
    return this.#record.committingConfiguration;
  }
  /** The number of terms with a leader. */
  get elections(): number {
    return this.#record.leaders.size;
  }

  get movedReplicas(): number {
    return this.#record.movedAway.size;
  }

  /** A replica has started with the state that it found on its disk. */
  started(id: ReplicaId, found: FoundReplica): void {
    started(this.#record, id, found);
  }

  /** The process of a replica has ended. Its disk remains. */
  stopped(id: ReplicaId): void {
    const replica = this.#record.replicas.get(id);
    if (replica === undefined) return;
    this.#record.note(id, "stops");
    replica.state = undefined;
  }

  /**
   * A replica was removed from its broker. Commits that counted it stay valid. After an interrupted removal, it may
   * start once more without any data.
   */
  removed(id: ReplicaId): void {
    this.stopped(id);
    this.#record.removed.add(id);
  }

  /** A broker begins to delete a replica whose replica set goes on. */
  movedAway(id: ReplicaId): void {
    this.#record.note(id, "is deleted");
    this.#record.movedAway.add(id);
    checkMovedAway(this.#record);
  }

  /**
   * The disk of a replica was wiped or replaced. Nothing that it acknowledged is there any more, and its replica id
   * must not return.
   */
  diskLost(id: ReplicaId): void {
    const { replicas, lost } = this.#record;
    const acknowledged = replicas.get(id)?.acknowledged ?? lost.get(id) ?? { index: logIndex(0), term: term(0) };
    this.#record.note(id, "loses its disk; it had acknowledged {}", show(acknowledged));
    replicas.delete(id);
    lost.set(id, acknowledged);
    this.#record.forgetDropped();
  }

  /**
   * The disk of a replica was put back to an older state. Its next start may find an older log, term and vote.
   *
   * @param rollback `isWitnessed` if every other broker knows a later state of the disk
   */
  wentBack(id: ReplicaId, rollback: { readonly isWitnessed: boolean }): void {
    this.#record.note(id, "goes back in time");
    this.#record.wentBack.set(id, rollback);
  }

  appended(id: ReplicaId, entries: readonly EntryFacts[]): void {
    appended(this.#record, id, entries);
  }

  /** A log lost its entries from `from` on. `isLeader`: the replica was the leader at this moment. */
  truncated(id: ReplicaId, from: LogIndex, isLeader: boolean): void {
    truncated(this.#record, id, from, isLeader);
  }

  /**
   * A log dropped its first entries, up to `start`. Call `observe` first, because the same event may have applied these
   * entries.
   */
  dropped(id: ReplicaId, start: LogPosition): void {
    dropped(this.#record, id, start);
  }

  /** A snapshot replaced a log, which is now empty and begins after `start`. */
  snapshotInstalled(id: ReplicaId, start: LogPosition, isLeader: boolean): void {
    snapshotInstalled(this.#record, id, start, isLeader);
  }

  /** The disk of a replica has its log up to `through`, according to the disk and not to the log. */
  synced(id: ReplicaId, through: LogPosition): void {
    const replica = this.#record.replicas.get(id);
    if (replica === undefined || through.index <= replica.synced.index || !replica.log.holds(through)) return;
    replica.synced = through;
  }

  /** A hard state has reached the disk. */
  hardStateSaved(id: ReplicaId, hardState: HardState): void {
    hardStateSaved(this.#record, id, hardState);
  }

  /** The snapshots on a replica's disk have changed to these log indexes. */
  snapshotsSaved(id: ReplicaId, snapshots: readonly LogIndex[]): void {
    const replica = this.#record.replicas.get(id);
    if (replica !== undefined) replica.snapshots = snapshots;
  }

  /** A replica has sent a message to another one. */
  sent(id: ReplicaId, to: ReplicaId, message: Message): void {
    sent(this.#record, id, to, message);
  }

  /** The present state of a running replica. */
  observe(view: ReplicaView): void {
    observe(this.#record, view);
  }

  /** A producer got an acknowledgement for a batch with `acks=quorum`. Call `observe` for the leader first. */
  acknowledged(acknowledgement: Acknowledgement): void {
    const { committed, known, acknowledgements } = this.#record;
    const { baseOffset, term, bodyCrc32 } = acknowledgement;
    acknowledgements.push(acknowledgement);
    if (baseOffset < committed.trimmedBefore) return;
    const index = committed.indexOfOffset(baseOffset);
    const entry = index === undefined ? undefined : known.find({ index, term: committed.termAt(index) ?? term });
    if (entry !== undefined && entry.term === term && (bodyCrc32 === undefined || bodyCrc32 === entry.bodyCrc32))
      return;
    const actual =
      entry === undefined
        ? `no committed batch starts at this offset; the last committed entry is ${show(committed.last)}`
        : `${show(entry)} with body checksum ${entry.bodyCrc32}`;
    const expected = `a committed batch at offset ${baseOffset}, of term ${term}, with body checksum ${bodyCrc32 ?? "unknown"}`;
    this.#record.violated("an acknowledged batch is committed", expected, actual);
  }

  /**
   * Checks the replicas at the end of a run: all logs are identical and contain every acknowledged batch.
   * `openRequests` are the requests without an answer. Wait until `whyUnsettled` returns undefined first.
   */
  checkFinalState(replicas: readonly FinalReplica[], openRequests: readonly string[]): void {
    const { known, acknowledgements, committed } = this.#record;
    const unsettled = whyUnsettled(replicas);
    if (unsettled !== undefined)
      this.#record.violated("after the faults, all replicas follow a leader", "a settled replica set", unsettled);
    if (openRequests.length > 0)
      this.#record.violated(
        "every request gets an answer",
        "no open request",
        `${openRequests.length} open: ${openRequests.slice(0, 5).join(", ")}`,
      );
    const problem = finalLogProblem(replicas, { known, acknowledgements, trimmedBefore: committed.trimmedBefore });
    if (problem !== undefined) this.#record.violated(problem.invariant, problem.expected, problem.actual);
    for (const { replicaId } of replicas) checkLogStart(this.#record, replicaId);
  }
}
