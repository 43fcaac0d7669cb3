/**
 * The ports of a replica. The data plane (`broker/`) and the control plane (`cluster/`) use `Replica` and implement
 * `StateMachine`. The control plane starts and removes replicas through `ReplicaManager`. `links/` implements `Peers`,
 * which sends messages to other brokers.
 */

import type { LogIndex, NodeId, Offset, ReplicaId, ReplicaSetId, Term } from "../../base/ids.ts";
import { KIB } from "../../base/limits.ts";
import type { BodyFormatCode } from "../../base/records/frame.ts";
import type { RecordBatchHeader, RecordIndex } from "../../base/records/record-batch.ts";
import type { Seed } from "../../base/topics/stored-topics.ts";
import type {
  Configuration,
  EntryKindCode,
  Member,
  MemberProgress,
  Message,
  QuorumSet,
  Role,
  SnapshotMeta,
} from "../consensus/types.ts";
import type { Frame, Log, LogSettings, ReadDetail } from "../storage/log.ts";
import type { Parking, ReplicaRecord } from "../storage/replica-store.ts";
import type { Leadership } from "./leadership.ts";

export type { LeaderState, Leadership } from "./leadership.ts";

/** The content of a new entry. `batch` is present exactly when `kind` is `records`. */
export interface Proposal {
  readonly kind: EntryKindCode;
  readonly batch?: RecordBatchHeader;
  readonly recordIndex?: RecordIndex | undefined;
  readonly isTransactional?: boolean | undefined;
  /** Set only for a Kafka batch. */
  readonly bodyFormat?: BodyFormatCode | undefined;
  /** The number of offsets that an entry of kind `gap` takes. */
  readonly offsetSpan?: number;
  readonly body: Buffer;
}

/** The position of a proposal in the log. */
export interface Placed {
  readonly index: LogIndex;
  readonly term: Term;
  readonly baseOffset: Offset;
}
export interface ProposeOptions {
  readonly placed?: (at: Placed) => void;
  readonly onDisk?: (at: Placed) => void;
  /** Whether the caller proposes another entry at once. Followers then get both in one message. */
  readonly isFollowed?: boolean;
}
export interface Committed extends Placed {
  /**
   * The number of voters that were known to have the entry on disk when it was applied. 0 if this replica had lost its
   * leadership by then.
   */
  readonly replicasOnDisk: number;
}

/**
 * Builds the state of a replica from its committed entries. Must be deterministic, because all replicas must reach the
 * same state from the same entries.
 */
export interface StateMachine {
  /** `outline` if `apply` does not need the bodies of record batches, otherwise `whole`. */
  readonly detail: ReadDetail;
  /** Applies a committed entry. Called once for each entry after the restored snapshot, in log order. */
  apply(frame: Frame): void;
  snapshot(): Buffer;
  /**
   * Like `snapshot`, for a large state. Captures the present state, and returns a function that encodes it without
   * blocking the event loop. Entries may be applied meanwhile. The function is called at most once. Returns undefined
   * if the state is small enough for `snapshot`.
   */
  snapshotLater?(): (() => Promise<Buffer>) | undefined;
  /** Returns a snapshot of the initial state, in which no entry is applied. Does not change the present state. */
  blank(): Buffer;
  /** Replaces the state with that of a snapshot. */
  restore(state: Buffer): void;
  /** Decodes a large snapshot without blocking the event loop, so that its `restore` is quick. Changes no state. */
  prepareRestore?(state: Buffer): Promise<void> | undefined;
  /**
   * Returns the first offset that no `trim` entry has removed. Only the state machine of a partition has this method.
   */
  logStartOffset?(): Offset;
  /**
   * Returns the first offset whose batch the log must keep. Earlier records are trimmed, or compaction has copied them
   * to later entries.
   */
  firstBatchOffset?(): Offset;
  /**
   * Returns the log index of the oldest entry without records that the state still refers to. The log keeps this entry.
   * Infinity if there is none.
   */
  oldestNeededIndex?(): number;
  /** Returns the log index through which an object store has all needed entries; 0 if it has none. */
  storedThrough?(): number;
}

/** Lets a replica do without the entries through `StateMachine.storedThrough`. */
export interface Offloading {
  /** Takes and keeps a snapshot at the applied entry, where a new follower can begin once the store has that entry. */
  checkpoint(): void;
  /** Lets new followers skip the stored entries, and drops the stored segments that end by `through`. */
  offload(through: LogIndex): void;
}

export interface LeaderHint {
  readonly nodeId: NodeId;
  readonly term: Term;
}

/** One replica of this broker. Requests to it fail only with QuireErrors. */
export interface Replica {
  readonly replicaSetId: ReplicaSetId;
  readonly replicaId: ReplicaId;
  readonly role: Role;
  readonly term: Term;
  /** This replica has voted in `term`. */
  readonly hasVoted?: boolean;
  readonly leader: LeaderHint | null;
  readonly configuration: Configuration;
  readonly isConfigurationCommitted: boolean;
  /** This replica leads, and has committed and applied an entry of its own term. Only then may it serve clients. */
  readonly serving: boolean;
  /**
   * The applied state includes every entry that the leader has reported as committed. False, for example, while no
   * leader is known, and while this replica catches up after a restart. The state may then lack recent changes.
   */
  readonly current: boolean;
  /**
   * This replica is a follower that has caught up since it was opened, and keeps up with a live leader. It is not in
   * doubt, and installs no snapshot. Clients may then read its applied state.
   */
  readonly isInStep: boolean;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  /** The offset after the last committed record that was applied here. Never decreases while the replica runs. */
  readonly highWatermark: Offset;
  /** The first offset that may be read. */
  readonly logStartOffset: Offset;
  readonly log: Pick<
    Log,
    | "logStart"
    | "startOffset"
    | "endOffset"
    | "bytes"
    | "lastIndex"
    | "syncedIndex"
    | "segments"
    | "isHeadOld"
    | "date"
    | "doubt"
    | "termAt"
    | "readCached"
    | "read"
    | "indexOfOffset"
    | "findTimestamp"
  >;
  /** The present term of this replica as the leader. It is closed if the replica does not lead. */
  readonly leadership: Leadership;
  /** The state machine that has applied the entries through `appliedIndex`. */
  readonly machine: StateMachine;
  /** Undefined after the replica has stopped. */
  readonly offloading?: Offloading | undefined;
  /**
   * The error that has stopped the replica permanently, for example a failed sync. Undefined while the replica works.
   */
  readonly failure: Error | undefined;

  /**
   * Proposes an entry. `done` is called exactly once: after the entry was committed and applied, or with an error.
   * WRITE_OUTCOME_UNKNOWN means that the entry may have been written. Every other error means that it was certainly not
   * written. `placed` is called when the entry gets its position in the log: before `propose` returns, or later if
   * `propose` was called from a callback of the same replica. `onDisk` is called when the leader's own disk has the
   * entry (`acks=leader`), but never after `done`.
   */
  propose(proposal: Proposal, done: (outcome: Committed | Error) => void, options?: ProposeOptions): void;

  /**
   * Returns a linearizable read point. Resolves when the state of this replica includes everything that was
   * acknowledged before the call.
   */
  readIndex(): Promise<LogIndex>;
  /**
   * Returns the log index through which the given replica is known to have the leader's log on disk. Undefined if this
   * replica does not lead, or if the given one is not a member.
   */
  matchOf(replica: ReplicaId): LogIndex | undefined;
  /**
   * Returns the state of the given replica's log, compared with the leader's. A leader knows this for all members,
   * other replicas only for themselves. Undefined if unknown.
   */
  progressOf(replica: ReplicaId): MemberProgress | undefined;
  reconfigure(target: Omit<Configuration, "incoming">): Promise<void>;
  transfer(to: ReplicaId): Promise<boolean>;
  /**
   * Calls `changed` whenever the high watermark, role, leader or log start may have changed, until the returned
   * function is called. `beforeTransfer` is called at the last moment at which entries can be proposed before a
   * transfer.
   */
  watch(changed: () => void, beforeTransfer?: () => void): () => void;
  /** Calls the `changed` functions of `watch`, after a change to the readable records that no entry has caused. */
  notifyWatchers(): void;
  /**
   * Notes that a client reads from this follower. For some time, the replica then learns of commits at once, and keeps
   * new records in memory. `watch` reports the end of that time, and of `isInStep`.
   */
  noteReader(): void;
  /** Notes a request for this replica, which postpones its parking. */
  noteUse?(): void;
}

export interface ParkedReplica extends ReplicaRecord {
  readonly parking: Parking;
}

/** The parked replicas of a broker. `ReplicaManager.get` and `all` lack them. */
export interface ParkedRows {
  readonly size: number;
  get(id: ReplicaSetId): ParkedReplica | undefined;
  all(): Iterable<ParkedReplica>;
  /** Calls `changed` when a replica is parked, and when it is opened again or removed. */
  watch(changed: (id: ReplicaSetId) => void): void;
}

export interface ReplicasWatcher {
  /** Called when a replica was opened, and at each change that `Replica.watch` reports. Must be cheap. */
  changed(replica: Replica): void;
  removed(replica: Replica): void;
}

/** The replicas of a broker, for jobs that visit only those that have changed. */
export interface WatchedReplicas extends Pick<ReplicaManager, "get" | "all" | "parked"> {
  watchAll(watcher: ReplicasWatcher): void;
}

export interface ReplicaManager {
  /** Absent if the manager parks no replicas. */
  readonly parked?: ParkedRows;
  get(id: ReplicaSetId): Replica | undefined;
  all(): Iterable<Replica>;
  /**
   * Opens the replica, or creates it with an empty log and the configuration `spec.initial`. Deletes an older replica
   * of the same set on this broker, but refuses to replace a newer one. Idempotent.
   */
  start(spec: ReplicaSpec): Promise<Replica>;
  update(id: ReplicaSetId, logSettings: LogSettings): void;
  /**
   * Ends the work of a replica whose data is not needed any more, at once and without IO. Its requests fail, and `get`
   * does not find it. `remove` must follow before the next `start` of this set.
   */
  halt(id: ReplicaSetId): void;
  /** Stops the replica and deletes its data. */
  remove(id: ReplicaSetId): Promise<void>;
}

export interface ReplicaSpec {
  readonly replicaSetId: ReplicaSetId;
  readonly replicaId: ReplicaId;
  /**
   * The configuration with which the replica set was created. Replicas that are added later begin with it too. It has
   * no voters if this broker does not know the configuration.
   */
  readonly initial: Configuration;
  /** The state with which a new replica begins, in place of an empty one. */
  readonly seed?: Seed;
  readonly logSettings: LogSettings;
}

/** Links to the other brokers. Sending never blocks. Messages may be lost; consensus repeats them. */
export interface Peers {
  /**
   * Sends a message. Returns false if the message was dropped immediately, because there is no link or its queue is
   * full.
   */
  send(to: NodeId, envelope: ReplicaEnvelope): boolean;
  /**
   * Returns the size, in bytes, of the messages with entries or snapshots that are queued for a broker, without large
   * entries. Infinity without a link, so that nothing is read from disk for that broker.
   */
  queuedBytes(to: NodeId): number;
  /**
   * Returns a function that tells whether the entries and snapshots sent to the broker so far may still be in transit.
   * If it is called repeatedly, its result becomes false soon after they have arrived or were lost.
   *
   * @param withLarge includes large entries, and after their arrival the time that a slow disk needs for one
   */
  trackTransit?(to: NodeId, withLarge?: boolean): (() => boolean) | undefined;
  /** Whether the given broker accepts records. False while its disk is full; it still accepts other entries. */
  takesRecords(to: NodeId): boolean;
}

export interface ReplicaEnvelope {
  readonly replicaSetId: ReplicaSetId;
  readonly from: ReplicaId;
  readonly to: ReplicaId;
  readonly message: Message<Payload>;
}
/**
 * The content of an entry or of a snapshot message. An entry contains a `Proposal` until its leader appends it, and a
 * `Frame` afterwards.
 */
export type Payload = Frame | SnapshotPayload | Proposal;
export interface SnapshotPayload {
  readonly nextOffset: Offset;
  readonly state: Buffer;
}

export interface PeerEvents {
  /** `position` is the number of envelopes before this one in the same message. */
  onMessage(from: NodeId, envelope: ReplicaEnvelope, position: number): void;
  /** Called when the link to the broker is up. `featureLevel` is the highest feature level that the broker supports. */
  onPeerUp(nodeId: NodeId, incarnation: string, featureLevel: number): void;
  /**
   * Called when the link to the broker is down. `closed`: the link broke or was closed, for example because the process
   * of the other broker ended. `silent`: no message arrived for an election timeout.
   */
  onPeerDown(nodeId: NodeId, why: "closed" | "silent"): void;
}

export { EntryKind } from "../consensus/types.ts";
/**
 * Exported again, because the import rules do not let all users of these ports import the files that define these
 * types.
 */
export type {
  Configuration,
  Frame,
  LogSettings,
  Member,
  MemberProgress,
  Parking,
  QuorumSet,
  ReadDetail,
  ReplicaRecord,
  SnapshotMeta,
};

/** A smaller snapshot is restored within a few milliseconds, and needs no `StateMachine.prepareRestore`. */
export const SLICED_SNAPSHOT_BYTES_MIN = 64 * KIB;
