import { QuireError } from "../../base/errors.ts";
import {
  type LogIndex,
  logIndex,
  type Offset,
  offset,
  type ReplicaId,
  type ReplicaSetId,
  type Term,
} from "../../base/ids.ts";
import { EntryKind, type LogPosition, type SnapshotMeta } from "../consensus/types.ts";
import type { Frame, Log } from "../storage/log.ts";
import type { TrimmedEntries } from "../storage/log-verifier.ts";
import type { ReplicaStore, Snapshot } from "../storage/replica-store.ts";
import { Applier } from "./applier.ts";
import { LOST_ENTRIES_ADVICE } from "./frames.ts";
import type { Offloading, SnapshotPayload, StateMachine } from "./replica-ports.ts";
import type { ReplicationBudget } from "./replication-budget.ts";
import type { CutPolicy } from "./snapshot-plan.ts";
import { Snapshots } from "./snapshots.ts";

export interface AppliedStateOptions {
  readonly replicaSetId: ReplicaSetId;
  readonly log: Log;
  readonly store: ReplicaStore;
  readonly machine: StateMachine;
  readonly cutPolicy: CutPolicy;
  /** The snapshot from which `machine` was restored. Its state is omitted, because it need not stay in memory. */
  readonly restoredFrom: Pick<Snapshot, "index" | "nextOffset" | "configuration">;
  /** The log indexes of the snapshots on disk that match the log. */
  readonly snapshotsKept: readonly LogIndex[];
  /** Limits the concurrent reads from disk of all replicas that share this budget. */
  readonly budget: Pick<ReplicationBudget, "applyReads">;
}

export interface AppliedStateListener {
  onApplied(frame: Frame): void;
  /** Called after one or more entries were applied, once for all of them. */
  onAdvanced(): void;
  /** Called after entries were dropped and the new log start is on disk. */
  onCompacted(logStart: LogPosition): void;
  fail(error: Error): void;
}

/**
 * The applied state of one replica. Applies committed entries to the state machine, and saves snapshots of it, so that
 * the log can be cut.
 */
export class AppliedState implements Offloading {
  readonly #options: AppliedStateOptions;
  readonly #applier: Applier;
  readonly #snapshots: Snapshots;
  #soleVoter: ReplicaId | undefined;

  constructor(options: AppliedStateOptions, listener: AppliedStateListener) {
    const { replicaSetId, log, store, machine, cutPolicy, restoredFrom, snapshotsKept, budget } = options;
    const failed = (error: Error): void => listener.fail(error);
    this.#options = options;
    this.#soleVoter = soleVoterOf(restoredFrom.configuration);
    this.#snapshots = new Snapshots({
      replicaSetId,
      log,
      store,
      cutPolicy,
      kept: snapshotsKept,
      compacted: (logStart) => listener.onCompacted(logStart),
      failed,
    });
    this.#applier = new Applier({
      log,
      machine,
      reads: budget.applyReads,
      restoredFrom,
      applied: (frame) => {
        listener.onApplied(frame);
        this.#checkpointAfter(frame);
      },
      advanced: () => listener.onAdvanced(),
      failed,
    });
  }

  get appliedIndex(): LogIndex {
    return this.#applier.appliedIndex;
  }
  get appliedTerm(): Term | undefined {
    return this.#applier.appliedTerm;
  }
  /** The offset after the last applied record. */
  get nextOffset(): Offset {
    return this.#applier.nextOffset;
  }
  get logStartOffset(): Offset {
    const { log, machine } = this.#options;
    return log.startOffset > this.#firstBatchOffset() && !machine.storedThrough?.()
      ? log.startOffset
      : (machine.logStartOffset?.() ?? offset(0));
  }
  #firstBatchOffset(): Offset {
    const { machine } = this.#options;
    return machine.firstBatchOffset?.() ?? machine.logStartOffset?.() ?? offset(0);
  }

  applyThrough(index: LogIndex): void {
    this.#applier.applyThrough(index);
  }

  /**
   * Takes a snapshot if one is due. An append can make a snapshot due: when a new segment begins right after the last
   * applied entry, the end of the old segment needs a snapshot.
   */
  onAppended(): void {
    if (this.#snapshots.isDue(this.appliedIndex, 0)) this.#checkpoint();
  }

  onSynced(index: LogIndex): void {
    this.#snapshots.onSynced(index);
  }

  checkpoint(): void {
    this.#snapshots.mark(this.appliedIndex);
    if (this.#snapshots.isNews(this.appliedIndex)) this.#saveSnapshot();
  }

  offload(through: LogIndex): void {
    const { machine, log } = this.#options;
    const stored = logIndex(machine.storedThrough?.() ?? 0);
    this.#snapshots.noteStored(stored);
    this.#snapshots.cutBefore(log.endOffset, logIndex(Math.min(through, stored)));
  }

  /** See `VerifierHost.supersede`. */
  async supersede({ through, isBatch }: TrimmedEntries): Promise<boolean> {
    const needed = this.#options.machine.oldestNeededIndex?.() ?? Number.POSITIVE_INFINITY;
    if (through > this.appliedIndex || (!isBatch && through >= needed)) return false;
    if (this.#snapshots.covers(through)) return true;
    if (this.#snapshots.isNews(this.appliedIndex)) this.#saveSnapshot();
    await this.#snapshots.settled();
    return this.#snapshots.covers(through);
  }

  snapshotForFollower(): Promise<Snapshot | undefined> {
    return this.#snapshots.forFollower();
  }

  /**
   * Replaces the snapshots and the log on disk with the given snapshot. No entries are applied until `restore` is
   * called.
   *
   * @throws QuireError REPLICA_FAILED if the snapshot ends before the applied records. The disk is then left as it is,
   * because it may have the only copy of these records.
   */
  install(meta: SnapshotMeta, payload: SnapshotPayload): Promise<void> {
    const { nextOffset } = this;
    if (payload.nextOffset < nextOffset) {
      throw new QuireError(
        "REPLICA_FAILED",
        `the leader's snapshot at entry ${meta.index} ends at offset ${payload.nextOffset}, ` +
          `but this replica has committed records up to offset ${nextOffset}: ${LOST_ENTRIES_ADVICE}`,
        { details: { index: meta.index, term: meta.term, offset: payload.nextOffset, nextOffset } },
      );
    }
    this.#applier.pause();
    return this.#snapshots.install(meta, payload, () => this.#options.machine.prepareRestore?.(payload.state));
  }

  /** Restores the state from the installed snapshot, and continues to apply entries. */
  restore({ index, configuration }: SnapshotMeta, { nextOffset, state }: SnapshotPayload): void {
    this.#options.machine.restore(state);
    this.#soleVoter = soleVoterOf(configuration);
    this.#applier.restored(index, nextOffset, configuration);
  }

  stop(): void {
    this.#applier.stop();
  }

  /**
   * Waits until all tasks of `Snapshots` have ended. With `withCheckpoint`, also saves a snapshot of the present state
   * if all applied entries are synced. The next start then need not apply them again.
   */
  async settle({ withCheckpoint }: { withCheckpoint: boolean }): Promise<void> {
    await this.#snapshots.settled();
    if (
      !withCheckpoint ||
      this.appliedIndex > this.#options.log.syncedIndex ||
      !this.#snapshots.isNews(this.appliedIndex)
    )
      return;
    this.#saveSnapshot();
    await this.#snapshots.settled();
  }

  #checkpointAfter(frame: Frame): void {
    if (frame.kind === EntryKind.trim || frame.kind === EntryKind.compactionStep)
      this.#cutBefore(this.#firstBatchOffset());
    const isDue = this.#snapshots.isDue(frame.index, frame.omittedBytes ?? frame.body.length);
    if (this.#changesSoleVoter(frame) || isDue) this.#checkpoint();
  }

  /**
   * Such a change needs a snapshot. If the log is too damaged to be opened, the newest snapshot decides whether other
   * voters can replace it.
   */
  #changesSoleVoter({ kind, index }: Frame): boolean {
    if (kind !== EntryKind.configuration) return false;
    const before = this.#soleVoter;
    this.#soleVoter = soleVoterOf(this.#applier.configuration);
    return before !== this.#soleVoter && this.#snapshots.isNews(index);
  }

  #checkpoint(): void {
    this.#saveSnapshot();
    this.#cutBefore(this.#options.cutPolicy === "state" ? this.nextOffset : this.#firstBatchOffset());
  }

  #cutBefore(start: Offset): void {
    const needed = this.#options.machine.oldestNeededIndex?.() ?? Number.POSITIVE_INFINITY;
    // A log that begins after `start` continues a store. Even its segments without records wait for their upload,
    // because readers go from index to index.
    this.#snapshots.cutBefore(start, logIndex(Math.min(this.appliedIndex, needed - 1)));
  }

  #saveSnapshot(): void {
    const { log, machine } = this.#options;
    const { appliedIndex: index, configuration, nextOffset } = this.#applier;
    const term = log.termAt(index);
    if (term === undefined) return;
    const state = machine.snapshotLater?.() ?? machine.snapshot();
    this.#snapshots.save({ index, term, configuration, nextOffset, state });
  }
}

const soleVoterOf = ({ voters }: Snapshot["configuration"]): ReplicaId | undefined =>
  voters.length === 1 ? voters[0]?.replicaId : undefined;
