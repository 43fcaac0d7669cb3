/**
 * The port of the consensus core: events go in, effects come out, and messages travel between the replicas of a set.
 * The core does no IO: `step(event)` changes only the state of the core, and returns the effects in the order in which
 * they must be carried out. The core never reads a payload. The runner (`core/replica/core-runner.ts`) carries out the
 * effects.
 *
 * Persistence is asynchronous. An effect requests a write, and a later event reports that the data is on disk. Votes,
 * acknowledgements and the leader's own contribution to a commit wait for that event.
 *
 * The safety rules that the comments cite are in `docs/reference/safety.md`.
 */

import type { LogIndex, NodeId, ReplicaId, Term } from "../../base/ids.ts";
import type { EntryKindCode } from "../../base/records/entry-kind.ts";

export { EntryKind, type EntryKindCode } from "../../base/records/entry-kind.ts";

/** One entry of the replicated log. `P` is the type of its payload. */
export interface Entry<P = unknown> {
  readonly index: LogIndex;
  readonly term: Term;
  readonly kind: EntryKindCode;
  /** Null in a new no-op or configuration, because the core creates these entries itself. */
  readonly payload: P | null;
  /** Present exactly when `kind` is `configuration`. */
  readonly configuration?: Configuration;
}

export interface Member {
  readonly replicaId: ReplicaId;
  readonly nodeId: NodeId;
}

/**
 * A set of voters with its quorum sizes. W voters commit an entry; R voters elect a leader or confirm a read. The sizes
 * satisfy safety rule 1. The set is empty only in a replica that does not know its replica set yet.
 */
export interface QuorumSet {
  readonly voters: readonly Member[];
  readonly w: number;
  readonly r: number;
}

/**
 * The members of a replica set, with W and R. A configuration with `incoming` is joint: every decision needs the
 * quorums of both sets (Ongaro's dissertation, 4.3). After a joint configuration has committed, the leader proposes the
 * incoming set alone. Learners receive entries and count in no quorum.
 */
export interface Configuration extends QuorumSet {
  readonly learners: readonly Member[];
  readonly incoming?: QuorumSet;
  /**
   * The log index through which the leader had applied the cluster metadata when it chose this configuration. A leader
   * that has applied less must not replace the configuration. The core does not use this number.
   */
  readonly basis?: number;
}

/** The state of one member's log, compared with the leader's. */
export interface MemberProgress {
  /**
   * The log on the member's disk equals the leader's log through this index. Undefined while the leader still searches
   * for the last common entry.
   */
  readonly match: LogIndex | undefined;
  /** The best guess at `match`, also while that is unknown. Only for statistics. */
  readonly probableMatch: LogIndex;
  /** The member needs entries that the leader's log no longer contains, and receives a snapshot first. */
  readonly takesSnapshot: boolean;
  /** The member was in doubt at its last reply, and would not start an election (safety rule 10). */
  readonly isInDoubt: boolean;
  /** The member is a voter, and a reconfiguration in progress cannot change that. */
  readonly votes: boolean;
  /** The member takes more than an election timeout to get committed entries. */
  readonly isLagging?: true;
  readonly hasReaders?: true;
}

/**
 * The term and vote of a replica. They must be on disk before the replica sends a message that depends on them (safety
 * rule 2).
 */
export interface HardState {
  readonly term: Term;
  readonly votedFor: ReplicaId | null;
}

/**
 * Consecutive entries of one term, from `first` to the entry before the next term run. A list of term runs gives the
 * term of every entry in little space.
 */
export interface TermRun {
  readonly term: Term;
  readonly first: LogIndex;
}

/** A log index and the term of the entry there. Together they identify the entry and all entries before it. */
export interface LogPosition {
  readonly index: LogIndex;
  readonly term: Term;
}

/** The position of the last entry that a snapshot covers, and the configuration in force there. */
export interface SnapshotMeta extends LogPosition {
  readonly configuration: Configuration;
}

/**
 * The acknowledged entries that a log may have lost (safety rule 10). A replica in doubt stores entries, and
 * acknowledges those that match its leader's and are on its disk. It does not start elections, confirm reads, or vote
 * as if its log were whole. `doubt.ts` explains when the doubt ends, and why that is safe.
 */
export interface Doubt {
  /**
   * `torn`: a power loss that interrupted the last writes can explain the loss. `damaged`: synced data is missing or
   * unreadable.
   */
  readonly kind: "torn" | "damaged";
  /** The log index of the first entry that may be missing. */
  readonly from: LogIndex;
}

/** A replica's state on disk when the replica is opened, and the preferred leader of a new replica set. */
export interface InitialState {
  readonly replicaId: ReplicaId;
  readonly hardState: HardState;
  /** The position just before the first entry of the log; (0, 0) in a new log. */
  readonly logStart: LogPosition;
  /** The log index of the last entry; equals `logStart.index` if the log is empty. All entries are on disk. */
  readonly lastIndex: LogIndex;
  /** The terms of all entries, from `logStart.index + 1` to `lastIndex`. Empty if the log is empty. */
  readonly termRuns: readonly TermRun[];
  /** The log index of the newest snapshot. Entries through this index are known to be committed. */
  readonly commitIndex: LogIndex;
  /** The configuration in the newest snapshot and all later ones in the log, oldest first. The last one is in force. */
  readonly configurations: readonly { readonly index: LogIndex; readonly configuration: Configuration }[];
  readonly doubt?: Doubt;
  /**
   * The disk went back in time, so `hardState` and the log may be older than what this replica has told others (safety
   * rule 13). This implies a doubt of kind `damaged`, and must be repeated at each start until `doubt-lifted`.
   */
  readonly isForgetful?: boolean;
  /**
   * The replica that should become the first leader of a new replica set. It campaigns on its first tick. While its
   * broker is up, the other replicas wait several election timeouts longer. Without this preference, the leaders of
   * many new partitions would be spread unevenly over the brokers, and thousands of leadership transfers would follow.
   */
  readonly preferredLeader?: ReplicaId;
}

export interface CoreOptions {
  readonly heartbeatTicks: number;
  readonly electionTicks: number;
  readonly suspicionTicks: number;
  /** The idle ticks after which a busy replica set sleeps. */
  readonly quiesceTicks: number;
  /** The idle ticks after which a replica set sleeps if it has had only one request since it woke. */
  readonly quiesceTicksMin: number;
  /** The maximum number of append messages in flight to one follower. */
  readonly inflightMessagesMax: number;
  /**
   * The maximum size of the entries in flight to one follower, in bytes. The last message may raise the total above
   * this maximum.
   */
  readonly inflightBytesMax: number;
  /**
   * Whether the leader tells each member of a commit at once, and not with the next append or heartbeat. This costs two
   * messages per member and commit, and suits a log whose followers act on its entries.
   */
  readonly announcesCommits?: boolean;
  /**
   * Returns a uniformly distributed whole number `n` with `0 <= n < bound`. The core has no other source of randomness.
   */
  readonly random: (bound: number) => number;
}

export type Role = "follower" | "pre-candidate" | "candidate" | "leader" | "learner";

/**
 * A message between two replicas of one set. `term` is the sender's term, with two exceptions. A pre-vote, and a reply
 * that grants it, carry the term that the candidate wants to start. A tail query carries the lowest term in which the
 * receiver may reply.
 */
export type Message<P = unknown> =
  | { readonly kind: "pre-vote"; readonly term: Term; readonly last: LogPosition }
  | { readonly kind: "pre-vote-reply"; readonly term: Term; readonly granted: boolean }
  | { readonly kind: "vote"; readonly term: Term; readonly last: LogPosition; readonly transfer: boolean }
  | { readonly kind: "vote-reply"; readonly term: Term; readonly granted: boolean }
  | {
      readonly kind: "append";
      readonly term: Term;
      readonly previous: LogPosition;
      readonly commit: LogIndex;
      readonly entries: readonly Entry<P>[];
      /**
       * The number of the newest round of read confirmations. A reply with this number or a higher one confirms the
       * round.
       */
      readonly round: number;
    }
  | {
      readonly kind: "append-reply";
      readonly term: Term;
      /** The follower has the leader's entries through this index on disk. 0 in a rejection. */
      readonly match: LogIndex;
      /**
       * Present in a rejection: the `previous.index` of the rejected append, and the last position at which the logs
       * may match.
       */
      readonly rejected?: { readonly previous: LogIndex; readonly hint: LogPosition };
      readonly round: number;
      /** Clients read from the sender, so it wants to learn of each commit at once. */
      readonly hasReaders?: true;
    }
  | {
      readonly kind: "heartbeat";
      readonly term: Term;
      /**
       * The leader's commit index, limited to the entries that the follower has acknowledged. The follower's later
       * entries may differ from the leader's.
       */
      readonly commit: LogIndex;
      readonly round: number;
      /** The replica set is idle. A follower that has all entries on disk may then stop its ticks. */
      readonly quiesce: boolean;
      /** See `MemberProgress.isLagging`. Sent only to a member that has had readers; `commit` does not show it. */
      readonly isLagging?: true;
    }
  | { readonly kind: "heartbeat-reply"; readonly term: Term; readonly round: number; readonly hasReaders?: true }
  | { readonly kind: "snapshot"; readonly term: Term; readonly snapshot: SnapshotMeta; readonly state: P }
  | { readonly kind: "timeout-now"; readonly term: Term }
  /**
   * Asks for the end of the receiver's log. Sent by a replica in doubt (safety rule 10), and to wake a leader. Before
   * the receiver replies, it enters `term`, unless its own term is higher.
   */
  | { readonly kind: "tail-query"; readonly term: Term; readonly nonce: number }
  | {
      readonly kind: "tail-reply";
      readonly term: Term;
      /**
       * The nonce of the query, a whole number below 2^31. A reply with another nonce belongs to an earlier doubt and
       * is ignored.
       */
      readonly nonce: number;
      /** The position of the sender's last entry, on disk or not. */
      readonly last: LogPosition;
      /** The configuration in force at the sender. */
      readonly configuration: Configuration;
      /** `whole` unless the sender is in doubt itself. */
      readonly log: "whole" | Doubt["kind"];
      /**
       * The sender is the leader of `term`.
       */
      readonly leads: boolean;
    };

/**
 * Identifies a request to the core and the effect that answers it. Unique within one replica, and never sent to other
 * replicas.
 */
export type RequestId = number;

export type Event<P = unknown> =
  | { readonly kind: "message"; readonly from: Member; readonly message: Message<P> }
  | { readonly kind: "tick" }
  /** With `isFollowed`, another proposal comes at once, and followers get both entries in one message. */
  | {
      readonly kind: "propose";
      readonly id: RequestId;
      readonly entry: EntryKindCode;
      readonly payload: P;
      readonly isFollowed?: boolean | undefined;
    }
  /** Changes voters, W, R or learners. Uses a joint configuration unless only learners change. */
  | { readonly kind: "reconfigure"; readonly id: RequestId; readonly target: Omit<Configuration, "incoming"> }
  /**
   * Requests a linearizable read. R voters must confirm the leader in a round that begins after the request (safety
   * rule 9).
   */
  | { readonly kind: "read"; readonly id: RequestId }
  | { readonly kind: "transfer"; readonly id: RequestId; readonly to: ReplicaId }
  /**
   * The entries through `last` are synced or, with `flush: interval`, at least written. Truncated entries are not
   * reported.
   */
  | { readonly kind: "synced"; readonly last: LogPosition }
  | { readonly kind: "hard-state-saved"; readonly hardState: HardState }
  /**
   * The result of the `replicate` effect with the same `to` and `term`. `bytes` is the size of the sent entries, and
   * `through` is the log index of the last one. `through` is absent if nothing was sent.
   */
  | {
      readonly kind: "replicated";
      readonly to: ReplicaId;
      readonly term: Term;
      readonly through?: LogIndex;
      readonly bytes: number;
    }
  /**
   * The result of the `send-snapshot` effect with the same `to` and `term`. `snapshot` is absent if no snapshot was
   * sent.
   */
  | { readonly kind: "snapshot-sent"; readonly to: ReplicaId; readonly term: Term; readonly snapshot?: LogPosition }
  | { readonly kind: "snapshot-installed"; readonly snapshot: SnapshotMeta }
  /** Clients have begun to read from this replica as a follower, or have stopped. */
  | { readonly kind: "readers"; readonly hasReaders: boolean }
  /** The entries through `logStart` were dropped from the log. */
  | { readonly kind: "compacted"; readonly logStart: LogPosition }
  /**
   * The link to a broker broke or went silent (`peer-down`), or works again (`peer-up`). Safety does not depend on
   * these hints.
   */
  | { readonly kind: "peer-down"; readonly nodeId: NodeId }
  | { readonly kind: "peer-up"; readonly nodeId: NodeId }
  /**
   * The link to a broker works again, and that broker reports that it still leads this replica set in `term`. The
   * runner must report a later resignation like a broken link. Safety does not depend on this hint either.
   */
  | { readonly kind: "leader-up"; readonly nodeId: NodeId; readonly term: Term };

export type ProposalRefusal = "not-leader" | "transferring" | "reconfiguring" | "term-not-committed" | "invalid";

export type Effect<P = unknown> =
  /**
   * Save term and vote on disk, then report `hard-state-saved`. If several of these writes are in progress, only the
   * newest matters.
   */
  | { readonly kind: "save-hard-state"; readonly hardState: HardState }
  /**
   * Remove the entries from log index `from` on. They are not committed, and conflict with the leader's log. The
   * `append` effect with their replacements follows.
   */
  | { readonly kind: "truncate"; readonly from: LogIndex }
  /** Append the entries to the log in this order. Report `synced` after each write group is on disk. */
  | { readonly kind: "append"; readonly entries: readonly Entry<P>[] }
  | { readonly kind: "send"; readonly to: Member; readonly message: Message<P> }
  /**
   * Send `to` an append message with as many entries as fit, from `previous.index + 1` to `through`. Then report
   * `replicated`. Until then, the core requests no other entries and no snapshot for this follower in this term.
   */
  | {
      readonly kind: "replicate";
      readonly to: Member;
      readonly term: Term;
      readonly previous: LogPosition;
      readonly through: LogIndex;
      readonly commit: LogIndex;
      readonly round: number;
    }
  /** Send `to` a snapshot whose log index is at or after the log start, then report `snapshot-sent`. */
  | { readonly kind: "send-snapshot"; readonly to: Member; readonly term: Term }
  /** Replace the log and the state with the snapshot and sync both, then report `snapshot-installed`. */
  | { readonly kind: "install-snapshot"; readonly from: Member; readonly snapshot: SnapshotMeta; readonly state: P }
  /** Apply the committed entries through this index in log order, except those that were applied before. */
  | { readonly kind: "apply"; readonly through: LogIndex }
  | { readonly kind: "accepted"; readonly id: RequestId; readonly at: LogPosition }
  | { readonly kind: "refused"; readonly id: RequestId; readonly why: ProposalRefusal }
  /** The read may be answered from any state that includes the entries through `index`. */
  | { readonly kind: "read-ready"; readonly id: RequestId; readonly index: LogIndex }
  /**
   * With `isOverdue`, too few voters have confirmed the read in time. Otherwise this replica does not lead, or too many
   * reads wait.
   */
  | { readonly kind: "read-failed"; readonly id: RequestId; readonly isOverdue?: true }
  | { readonly kind: "transfer-ended"; readonly id: RequestId; readonly done: boolean }
  /** The role, term or leader may have changed. `leader` is null while unknown. */
  | { readonly kind: "role"; readonly role: Role; readonly term: Term; readonly leader: Member | null }
  /** Another configuration is in force, or the one in force has committed. */
  | { readonly kind: "configuration"; readonly configuration: Configuration; readonly committed: boolean }
  /** Start or stop sending `tick` events. An idle replica set needs none. */
  | { readonly kind: "ticking"; readonly needed: boolean }
  /** Delete the saved doubt, because the log is now known to be whole. */
  | { readonly kind: "doubt-lifted" };
