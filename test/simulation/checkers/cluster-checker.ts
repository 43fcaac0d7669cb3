import { type LogIndex, logIndex, type NodeId, type ReplicaSetId, term } from "../../../src/base/ids.ts";
import type { HardState, LogPosition } from "../../../src/core/consensus/types.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import type { ReplicaEnvelope } from "../../../src/core/replica/replica-ports.ts";
import type { Acknowledgement } from "./observations.ts";
import { ReplicaSetChecker } from "./replica-set-checker.ts";
import type { RecordOptions } from "./replica-set-record.ts";
import type { Violation } from "./violation.ts";
import { watchLog } from "./watch-log.ts";

export interface ClusterCheckerOptions {
  readonly now: () => number;
  readonly replicaSet: (id: ReplicaSetId) => Omit<RecordOptions, "now">;
  /** The source of what is on disk: the log under test, or a disk that calls `synced`. */
  readonly syncedBy: "log" | "disk";
  /** Whether `hardStateSaved` is called for every hard state that reaches a disk. */
  readonly observesHardStates: boolean;
}

/** A replica that runs on a broker, or was the last one of its set there. */
interface Watched {
  readonly replica: LocalReplica;
  readonly checker: ReplicaSetChecker;
  syncedIndex: LogIndex;
  isUp: boolean;
}

const keyOf = (nodeId: NodeId, replicaSetId: ReplicaSetId): string => `${nodeId}/${replicaSetId}`;

/**
 * Checks all replica sets of a cluster of real replicas. It learns of changes of logs by itself. The test calls
 * `observe` after each event for the replicas that may have changed, and the other methods for what a replica does not
 * show: messages, hard states, snapshots, deaths, and acknowledgements to producers.
 */
export class ClusterChecker {
  readonly checkers = new Map<ReplicaSetId, ReplicaSetChecker>();
  readonly #options: ClusterCheckerOptions;
  readonly #watched = new Map<string, Watched>();

  constructor(options: ClusterCheckerOptions) {
    this.#options = options;
  }

  /** The first violation in any replica set. */
  get violation(): Violation | undefined {
    for (const { violation } of this.checkers.values()) if (violation !== undefined) return violation;
    return undefined;
  }

  /** Checks the present state of a broker's replica. A new `LocalReplica` counts as a start of the replica. */
  observe(nodeId: NodeId, replica: LocalReplica): void {
    const key = keyOf(nodeId, replica.replicaSetId);
    const known = this.#watched.get(key);
    if (known?.replica === replica) {
      this.#observe(known);
      return;
    }
    if (known !== undefined) known.isUp = false;
    if (known !== undefined && known.replica.replicaId !== replica.replicaId)
      known.checker.diskLost(known.replica.replicaId);
    const watched: Watched = {
      replica,
      checker: this.#checkerOf(replica.replicaSetId),
      syncedIndex: logIndex(0),
      isUp: true,
    };
    this.#watched.set(key, watched);
    this.#start(watched, known === undefined);
    this.#observe(watched);
  }

  /** The process of a broker has ended. */
  stopped(nodeId: NodeId): void {
    for (const watched of this.#of(nodeId)) {
      watched.isUp = false;
      watched.checker.stopped(watched.replica.replicaId);
    }
  }

  /** The disk of a broker, or its replica of one set, was wiped or replaced. */
  diskLost(nodeId: NodeId, replicaSetId?: ReplicaSetId): void {
    for (const [key, { replica, checker }] of [...this.#watched]) {
      if (!key.startsWith(`${nodeId}/`) || (replicaSetId !== undefined && replica.replicaSetId !== replicaSetId))
        continue;
      this.#watched.delete(key);
      checker.diskLost(replica.replicaId);
    }
  }

  /** A replica on a broker has sent a message. */
  sent(nodeId: NodeId, envelope: ReplicaEnvelope): void {
    const watched = this.#watched.get(keyOf(nodeId, envelope.replicaSetId));
    if (watched === undefined || watched.replica.replicaId !== envelope.from) return;
    this.#updateSynced(watched);
    watched.checker.sent(envelope.from, envelope.to, envelope.message);
  }

  /** A hard state has reached the disk of a broker, whose process may have died. */
  hardStateSaved(nodeId: NodeId, replicaSetId: ReplicaSetId, hardState: HardState): void {
    const watched = this.#watched.get(keyOf(nodeId, replicaSetId));
    watched?.checker.hardStateSaved(watched.replica.replicaId, hardState);
  }

  /** The disk of a broker has a log up to `through`. */
  synced(nodeId: NodeId, replicaSetId: ReplicaSetId, through: LogPosition): void {
    const watched = this.#watched.get(keyOf(nodeId, replicaSetId));
    watched?.checker.synced(watched.replica.replicaId, through);
  }

  /** The snapshots on the disk of a broker have changed to these log indexes. */
  snapshotsSaved(nodeId: NodeId, replicaSetId: ReplicaSetId, snapshots: readonly LogIndex[]): void {
    const watched = this.#watched.get(keyOf(nodeId, replicaSetId));
    watched?.checker.snapshotsSaved(watched.replica.replicaId, snapshots);
  }

  /** A producer got an acknowledgement with `acks=quorum`. */
  acknowledged(replicaSetId: ReplicaSetId, acknowledgement: Acknowledgement): void {
    this.#observeAll(replicaSetId);
    this.#checkerOf(replicaSetId).acknowledged(acknowledgement);
  }

  #start(watched: Watched, isFirst: boolean): void {
    const { replica, checker } = watched;
    const { replicaId: id, log } = replica;
    const isNew = isFirst && this.#options.observesHardStates && replica.term === 0;
    checker.started(id, {
      start: log.logStart,
      lastIndex: log.lastIndex,
      termRuns: log.termRuns,
      isInDoubt: log.doubt !== undefined,
      ...(isNew && { hardState: { term: term(0), votedFor: null } }),
    });
    watchLog(log, {
      id,
      checker,
      isAlive: () => watched.isUp,
      isLeader: () => replica.role === "leader",
      observe: () => this.#observeAll(replica.replicaSetId),
    });
  }

  #observe(watched: Watched): void {
    if (!watched.isUp) return;
    this.#updateSynced(watched);
    watched.checker.observe(watched.replica);
  }

  #updateSynced(watched: Watched): void {
    const { log, replicaId } = watched.replica;
    const { syncedIndex } = log;
    if (this.#options.syncedBy === "disk" || syncedIndex === watched.syncedIndex) return;
    watched.syncedIndex = syncedIndex;
    watched.checker.synced(replicaId, { index: syncedIndex, term: log.termAt(syncedIndex) ?? term(0) });
  }

  #observeAll(replicaSetId: ReplicaSetId): void {
    for (const watched of this.#watched.values())
      if (watched.replica.replicaSetId === replicaSetId) this.#observe(watched);
  }

  *#of(nodeId: NodeId): Iterable<Watched> {
    for (const [key, watched] of this.#watched) if (key.startsWith(`${nodeId}/`)) yield watched;
  }

  #checkerOf(id: ReplicaSetId): ReplicaSetChecker {
    return this.checkers.getOrInsertComputed(
      id,
      () => new ReplicaSetChecker({ ...this.#options.replicaSet(id), now: this.#options.now }),
    );
  }
}
