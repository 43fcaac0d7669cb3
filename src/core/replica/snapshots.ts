import { type LogIndex, logIndex, type Offset, type ReplicaSetId } from "../../base/ids.ts";
import type { LogPosition, SnapshotMeta } from "../consensus/types.ts";
import type { Log } from "../storage/log.ts";
import type { ReplicaStore, Snapshot } from "../storage/replica-store.ts";
import type { SnapshotPayload } from "./replica-ports.ts";
import { type CutPolicy, SnapshotPlan } from "./snapshot-plan.ts";

/**
 * Returns the key under which the store has a mark while the installation of a snapshot is unfinished.
 * `Snapshots.install` sets the mark. After a crash, `open-replica.ts` finishes the installation.
 */
export const installingKey = (replicaSetId: ReplicaSetId): string => `installing/${replicaSetId}`;

const FIRST_ENTRY = logIndex(1);

export interface SnapshotsOptions {
  readonly replicaSetId: ReplicaSetId;
  readonly log: Log;
  readonly store: ReplicaStore;
  readonly cutPolicy: CutPolicy;
  /** The log indexes of the snapshots on disk that match the log. */
  readonly kept: readonly LogIndex[];
  /** Called after entries were dropped and the new log start is on disk. */
  readonly compacted: (logStart: LogPosition) => void;
  readonly failed: (error: Error) => void;
}

/**
 * Saves, finds and installs the snapshots of one replica, and cuts the log where they allow it. These tasks run one at
 * a time, in the order of the calls, and no task runs after a failed one. Therefore the snapshot that a cut needs is on
 * disk before the cut begins.
 */
export class Snapshots {
  readonly #options: SnapshotsOptions;
  readonly #plan: SnapshotPlan;
  #lastTask: Promise<unknown> = Promise.resolve();
  /** The log index of a cut that waits until the log is synced beyond it. */
  #unsyncedCut: LogIndex | undefined;

  constructor(options: SnapshotsOptions) {
    const { log, kept, store, replicaSetId } = options;
    this.#options = options;
    this.#plan = new SnapshotPlan(log, kept, store.largestSnapshotBytes(replicaSetId));
  }

  isDue(index: LogIndex, bytes: number): boolean {
    return this.#plan.isDue(index, bytes, this.#options.cutPolicy);
  }

  isNews(index: LogIndex): boolean {
    return this.#plan.isNews(index);
  }

  covers(index: LogIndex): boolean {
    return this.#plan.covers(index);
  }

  /** If `state` is a function, it is called only for a snapshot that is not skipped. */
  save({ state, ...snapshot }: Omit<Snapshot, "state"> & { readonly state: Buffer | (() => Promise<Buffer>) }): void {
    const { store, replicaSetId, cutPolicy, failed } = this.#options;
    this.#plan.taken(snapshot.index, typeof state === "function" ? undefined : state.length);
    this.#enqueue(async () => {
      // With `state`, this snapshot is skipped if a newer one is waiting to be saved, so a slow disk has fewer
      // snapshots to write.
      if (cutPolicy === "state" && this.#plan.isOutdated(snapshot.index)) return;
      const bytes = typeof state === "function" ? await state() : state;
      if (typeof state === "function") this.#plan.noteSize(bytes.length);
      const kept = this.#plan.keptBeside(snapshot.index);
      if (kept === undefined) return;
      await store.saveSnapshot(replicaSetId, { ...snapshot, state: bytes }, kept);
      this.#plan.saved(snapshot.index, kept);
    }).catch(failed);
  }

  mark(index: LogIndex): void {
    this.#plan.mark(index);
  }

  /**
   * Notes that an object store has the entries through `index`. The core then takes the first entry for dropped, so
   * that an empty follower gets a snapshot. Only such a follower, or one behind the leader's log, skips to the end of
   * the store. Otherwise a rolling restart would empty every local log.
   */
  noteStored(index: LogIndex): void {
    const { log, compacted, failed } = this.#options;
    if (this.#plan.newStoredAt(index) === undefined) return;
    this.#enqueue(async () => {
      const term = this.#plan.noteStored(index) ? log.termAt(FIRST_ENTRY) : undefined;
      if (term !== undefined) compacted({ index: FIRST_ENTRY, term });
    }).catch(failed);
  }

  /** Resolves when all tasks that were added so far have ended, even if one has failed. */
  settled(): Promise<void> {
    return this.#lastTask.then(
      () => undefined,
      () => undefined,
    );
  }

  /** Returns the snapshot for a follower that needs dropped entries. */
  forFollower(): Promise<Snapshot | undefined> {
    const { store, replicaSetId, cutPolicy } = this.#options;
    return this.#enqueue(async () => {
      const at = this.#plan.forFollower(cutPolicy);
      const kept = await store.snapshots(replicaSetId, ({ index }) => index === at);
      return kept.find((snapshot) => snapshot.index === at);
    });
  }

  /**
   * Drops the segments that end by `through` and have no records at or after `start`, if the snapshots allow a cut
   * there. All replicas have the same `start`, but each one cuts at the ends of its own segments. Called after trims,
   * and also after snapshots, because segments may have no records at all: the offset commits of consumer groups must
   * not fill the disk of a partition that gets no records.
   */
  cutBefore(start: Offset, through: LogIndex): void {
    const last = this.#options.log
      .segments()
      .findLast((segment) => segment.endOffset <= start && segment.last.index <= through);
    if (last !== undefined) this.#cut(last.last.index);
  }

  /** Makes the waiting cut, if there is one and the log is now synced beyond it. */
  onSynced(index: LogIndex): void {
    if (this.#unsyncedCut !== undefined && index > this.#unsyncedCut) this.#cut(this.#unsyncedCut);
  }

  #cut(upTo: LogIndex): void {
    const { log, cutPolicy, compacted, failed } = this.#options;
    this.#unsyncedCut = log.syncedIndex > upTo ? undefined : upTo;
    this.#enqueue(async () => {
      const at = this.#plan.cutAt(cutPolicy, upTo);
      const before = log.logStart.index;
      const logStart = at === undefined ? log.logStart : await log.dropThrough(at);
      return logStart.index > before ? logStart : undefined;
    }).then((logStart) => {
      if (logStart !== undefined) compacted(logStart);
    }, failed);
  }

  /**
   * Replaces all snapshots and the log with a snapshot from the leader. After the snapshot is saved and before the log
   * is emptied, the two do not match. A mark in the store (`installingKey`) lets the next start detect this and finish
   * the installation.
   *
   * @param prepare runs before the first write
   */
  install(
    meta: SnapshotMeta,
    { nextOffset, state }: SnapshotPayload,
    prepare?: () => Promise<void> | undefined,
  ): Promise<void> {
    const { store, replicaSetId, log } = this.#options;
    const mark = installingKey(replicaSetId);
    const start: LogPosition = { index: meta.index, term: meta.term };
    return this.#enqueue(async () => {
      await prepare?.();
      await store.put(mark, Buffer.from(JSON.stringify({ ...start, nextOffset })));
      await store.saveSnapshot(replicaSetId, { ...meta, nextOffset, state }, []);
      await log.reset(start, nextOffset);
      await store.put(mark, Buffer.alloc(0));
      this.#plan.replaced(meta.index, state.length);
      this.#unsyncedCut = undefined;
    });
  }

  /**
   * Runs the task after all earlier ones. If one of them failed, the task does not run, and fails with the same error.
   */
  #enqueue<T>(task: () => Promise<T>): Promise<T> {
    const done = this.#lastTask.then(task);
    this.#lastTask = done;
    return done;
  }
}
