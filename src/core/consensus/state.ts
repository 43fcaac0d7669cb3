/**
 * The state of one replica's core in one object. The functions in the other files read and change this object, and keep
 * no state of their own. The runner carries out the `effects` of a step in order.
 */
import { assert } from "../../base/assert.ts";
import { indexPlus, type LogIndex, logIndex, type ReplicaId, type Term } from "../../base/ids.ts";
import { ConfigurationHistory } from "./configuration-history.ts";
import type { FollowerProgress } from "./follower-progress.ts";
import { LogView } from "./log-view.ts";
import type {
  CoreOptions,
  Doubt,
  Effect,
  HardState,
  InitialState,
  LogPosition,
  Member,
  Message,
  RequestId,
  Role,
  SnapshotMeta,
} from "./types.ts";

/** The state that a follower keeps about the leader of its term. */
export interface Following {
  /** Entries through this index are known to equal the leader's. Never below the commit index. */
  verified: LogIndex;
  /** The highest log index that was acknowledged to this leader. */
  acknowledged: LogIndex;
  /** An append or snapshot message from this leader has no reply yet. */
  isReplyDue: boolean;
  /** The highest round of read confirmations that this leader has requested. */
  round: number;
  /** The highest commit index in the append messages from this leader; undefined before the first message. */
  leaderCommit: LogIndex | undefined;
  /** Ticks since the leader's last message. */
  silentTicks: number;
  /**
   * The link to the leader's broker has broken since the leader's last message. The leader is then not protected from
   * elections.
   */
  isSuspect: boolean;
  /** This replica slept when its leader became suspect. Has no meaning while the leader is not suspect. */
  wasAsleep: boolean;
  /**
   * The snapshot that is being installed; undefined if there is none. The log accepts no entries during an
   * installation.
   */
  installing: SnapshotMeta | undefined;
  /** The leader's last heartbeat has said that this replica lags. */
  isLagging: boolean;
  /** Clients read from this replica. Unlike the other fields, this outlasts the leader. */
  hasReaders: boolean;
}

/** The election timer of this replica, and the replies to its own requests for votes. */
export interface Campaign {
  elapsedTicks: number;
  timeoutTicks: number;
  /**
   * The number of pre-votes and elections that this replica has started since it last followed a leader, or since
   * another broker became reachable. Each attempt raises the maximum pause before the next one, until the ordinary
   * election timeout applies.
   */
  attempts: number;
  /** Whether `extendForTransfer` has extended the running timeout. */
  isExtended: boolean;
  /** The replies to the current pre-vote or vote request, by replica. Undefined outside a campaign. */
  votes: Map<ReplicaId, boolean> | undefined;
  /**
   * Set until this candidate's vote for itself is on disk. The candidate then requests the votes of the others.
   * `isTransfer`: the election is part of a leadership transfer.
   */
  ownVotePending: { readonly isTransfer: boolean } | undefined;
  /**
   * The replica that should win the first election of a new replica set. While its broker is up, the other replicas
   * wait longer before they start an election.
   */
  preferredLeader: ReplicaId | undefined;
  /**
   * This replica's log is ahead of that of a candidate that has asked for its vote, and no leader has sent a message
   * since. It may then campaign, even as a learner. The candidate may count it as a voter because of a joint
   * configuration that never committed. Such a candidate cannot win without this vote if one voter is down, and refuses
   * the voters with shorter logs, so no voter could be elected.
   *
   * This is safe because an election is decided by the voters of the configuration in the candidate's log. No argument
   * needs the candidate to be one of them (Ongaro's dissertation, 4.2.2), and its own vote counts only if it is.
   */
  blocksCandidate: boolean;
}

export interface Reads {
  /** The reads that wait for the next round of confirmations. */
  waiting: RequestId[];
  /**
   * The current round of confirmations, the reads that it confirms, their read point (`index`), and its age. Undefined
   * between rounds.
   */
  confirming:
    | { readonly round: number; readonly index: LogIndex; readonly ids: readonly RequestId[]; ticks: number }
    | undefined;
}

export interface Transfer {
  readonly id: RequestId;
  readonly to: ReplicaId;
  ticks: number;
}

export interface Leadership {
  /** The progress of every member except the leader itself. */
  readonly progress: Map<ReplicaId, FollowerProgress>;
  /** The log index of the no-op with which the leader began its term. */
  readonly termStart: LogIndex;
  /**
   * The newest round of read confirmations. It begins at 1, so that only a replica in doubt replies to a heartbeat
   * with 0.
   */
  round: number;
  readonly reads: Reads;
  transfer: Transfer | undefined;
  heartbeatTicks: number;
  /** The end of the log at the previous tick; `termStart` before the first one. */
  lastIndexAtTick: LogIndex;
  idleTicks: number;
  /** The idle ticks after which the replica set sleeps. Each request adds one, up to `CoreOptions.quiesceTicks`. */
  idleTicksMax: number;
  /** The replica set sleeps: every member that is up has the whole log, and the leader gets no ticks. */
  isAsleep: boolean;
}

export type TailReply = Extract<Message, { kind: "tail-reply" }>;

/** A doubt, and the replies of the other replicas so far. `doubt.ts` explains how they end the doubt. */
export interface DoubtState extends Doubt {
  /**
   * The term of this replica when its log was opened. All entries that may be missing were acknowledged in this term or
   * an earlier one.
   */
  readonly bootTerm: Term;
  /** This replica has forgotten terms too, so `bootTerm` is not known yet (`forgotten-terms.ts`). */
  readonly isForgetful: boolean;
  /** The sender of the last message that this replica has ignored because it is forgetful. */
  caller: Member | undefined;
  /**
   * A random number that identifies this doubt, so that late replies to an earlier doubt are ignored. Undefined before
   * the first query.
   */
  nonce: number | undefined;
  /** The newest reply of each replica in a term above `bootTerm`. */
  readonly answers: Map<ReplicaId, TailReply>;
  /**
   * The log end that a candidate must reach to get this replica's vote. Every log that reaches it has all committed
   * entries that this log may have lost. Undefined while unknown.
   */
  floor: LogPosition | undefined;
  /** The end of the leader's log, as reported by the leader of `term`. */
  goal: { readonly term: Term; readonly index: LogIndex } | undefined;
  /** Ticks until the next query. */
  waitTicks: number;
}

export interface State<P> {
  readonly self: ReplicaId;
  readonly options: CoreOptions;
  readonly log: LogView;
  readonly membership: ConfigurationHistory;
  /** The current term and vote. They are on disk if `saved` equals them. */
  hardState: HardState;
  saved: HardState;
  /** The term and vote in the newest `save-hard-state` effect. */
  saving: HardState;
  role: Role;
  leader: Member | null;
  commit: LogIndex;
  ticking: boolean;
  readonly following: Following;
  readonly campaign: Campaign;
  /** The candidate that this replica has voted for, until the vote is on disk and is sent. */
  voteDue: Member | undefined;
  leadership: Leadership | undefined;
  doubt: DoubtState | undefined;
  effects: Effect<P>[];
}

export function createState<P>(initial: InitialState, options: CoreOptions): State<P> {
  assert(options.suspicionTicks >= 1 && options.heartbeatTicks >= 1, "suspicion and heartbeats take at least one tick");
  assert(options.electionTicks >= 3 * options.heartbeatTicks, "three heartbeats fit into an election timeout");
  assert(options.inflightMessagesMax >= 1 && options.inflightBytesMax >= 1, "a window holds at least one message");
  const log = new LogView({ start: initial.logStart, lastIndex: initial.lastIndex, runs: initial.termRuns });
  assert(
    initial.doubt !== undefined || initial.isForgetful === true || initial.commitIndex <= log.lastIndex,
    "a whole log holds every entry that is known to be committed",
  );
  const membership = new ConfigurationHistory(initial.configurations);
  assert(membership.index <= log.lastIndex, "the configuration in force is in the log");
  const commit = logIndex(Math.max(log.start.index, Math.min(initial.commitIndex, log.lastIndex)));
  // After a crash, the log may contain an entry of a term that was not saved. This replica has not voted in that term,
  // because it sends a vote only after the term is on disk.
  const isTermBehind = initial.hardState.term < log.lastTerm;
  const bootTerm = isTermBehind ? log.lastTerm : initial.hardState.term;
  return {
    self: initial.replicaId,
    options,
    log,
    membership,
    hardState: isTermBehind ? { term: log.lastTerm, votedFor: null } : initial.hardState,
    saved: initial.hardState,
    saving: initial.hardState,
    role: membership.isVoter(initial.replicaId) ? "follower" : "learner",
    leader: null,
    commit,
    ticking: true,
    following: {
      verified: commit,
      acknowledged: logIndex(0),
      isReplyDue: false,
      round: 0,
      leaderCommit: undefined,
      silentTicks: 0,
      isSuspect: false,
      wasAsleep: false,
      installing: undefined,
      isLagging: false,
      hasReaders: false,
    },
    campaign: {
      elapsedTicks: 0,
      timeoutTicks: 1,
      attempts: 0,
      isExtended: false,
      votes: undefined,
      ownVotePending: undefined,
      preferredLeader: initial.preferredLeader,
      blocksCandidate: false,
    },
    voteDue: undefined,
    leadership: undefined,
    doubt: initialDoubt(initial, bootTerm),
    effects: [],
  };
}

function initialDoubt({ doubt, isForgetful, lastIndex }: InitialState, bootTerm: Term): DoubtState | undefined {
  if (isForgetful !== true) return doubt && createDoubt(doubt, bootTerm);
  const from = doubt?.from ?? indexPlus(lastIndex, 1);
  return { ...createDoubt({ kind: "damaged", from }, bootTerm), isForgetful };
}

export const createDoubt = ({ kind, from }: Doubt, bootTerm: Term): DoubtState => ({
  kind,
  from,
  bootTerm,
  isForgetful: false,
  caller: undefined,
  nonce: undefined,
  answers: new Map(),
  floor: undefined,
  goal: undefined,
  waitTicks: 0,
});

export const termOf = <P>(state: State<P>): Term => state.hardState.term;

export function send<P>(state: State<P>, to: Member, message: Message<P>): void {
  assert(to.replicaId !== state.self, "a replica sends no messages to itself");
  state.effects.push({ kind: "send", to, message });
}

export function sendToVoters<P>(state: State<P>, message: Message<P>): void {
  const { membership, self } = state;
  for (const member of membership.members)
    if (member.replicaId !== self && membership.isVoter(member.replicaId)) send(state, member, message);
}

export function setTicking<P>(state: State<P>, needed: boolean): void {
  if (state.ticking === needed) return;
  state.ticking = needed;
  state.effects.push({ kind: "ticking", needed });
}

/**
 * Whether this replica may start an election: the configuration allows it or it is a member that blocks a candidate,
 * and the log is whole and not being replaced.
 */
export function isPromotable<P>(state: State<P>): boolean {
  const { membership, self, commit, campaign } = state;
  const mayCampaign =
    membership.mayCampaign(self, commit) || (campaign.blocksCandidate && membership.member(self) !== undefined);
  return mayCampaign && state.doubt === undefined && state.following.installing === undefined;
}

/** Whether this replica leads and has committed an entry of its own term (safety rule 3). */
export const isServing = <P>(state: State<P>): boolean =>
  state.leadership !== undefined && state.commit >= state.leadership.termStart;

/** Whether the current term and vote are on disk, so that messages may depend on them (safety rule 2). */
export const isSaved = <P>({ hardState, saved }: State<P>): boolean =>
  saved.term === hardState.term && saved.votedFor === hardState.votedFor;

/**
 * Whether this replica has committed an entry of its leader's term, and every entry that the leader has reported as
 * committed. Both conditions are necessary:
 * - Until a leader has committed an entry of its own term, its commit index may be lower than that of an earlier
 *   leader.
 * - After a restart, this replica's commit index is the log index of its newest snapshot. The last entry in the
 *   snapshot may be of the leader's term, although the leader has committed later entries.
 */
export function isCurrent<P>(state: State<P>): boolean {
  const { leader, leadership, following, commit, log } = state;
  if (leadership !== undefined) return isServing(state);
  return (
    leader !== null &&
    following.leaderCommit !== undefined &&
    commit >= following.leaderCommit &&
    log.termAt(commit) === termOf(state)
  );
}

/**
 * Whether this replica is a voter that keeps up with a live leader, as far as it knows. A sleeping follower stays in
 * step until its link to the leader breaks, or the leader's broker reports a resignation. Committed entries are safe to
 * read at any replica; this only limits how long a reader misses newer ones.
 */
export function isInStep<P>({ role, leader, following, doubt }: State<P>): boolean {
  if (role !== "follower" || leader === null || following.isSuspect) return false;
  return !following.isLagging && doubt === undefined && following.installing === undefined;
}

/** Raises the commit index to `index`, unless it is that high already. */
export function commitThrough<P>(state: State<P>, index: LogIndex): void {
  if (index <= state.commit) return;
  assert(index <= state.log.lastIndex, "a replica commits only entries of its log");
  const { membership } = state;
  const wasPending = membership.index > state.commit;
  state.commit = index;
  if (state.following.verified < index) state.following.verified = index;
  state.effects.push({ kind: "apply", through: index });
  if (wasPending && membership.index <= index) announceConfiguration(state);
}

/**
 * Reports that another configuration is in force, or that the one in force has committed. A follower that is no longer
 * a voter becomes a learner, and a learner that is now a voter becomes a follower.
 */
export function announceConfiguration<P>(state: State<P>): void {
  const { membership, commit } = state;
  state.effects.push({
    kind: "configuration",
    configuration: membership.current,
    committed: membership.index <= commit,
  });
  if (state.role !== "follower" && state.role !== "learner") return;
  const role = membership.isVoter(state.self) ? "follower" : "learner";
  if (role === state.role) return;
  state.role = role;
  announceRole(state);
}

export function announceRole<P>(state: State<P>): void {
  state.effects.push({ kind: "role", role: state.role, term: termOf(state), leader: state.leader });
}

export const nextIndex = <P>(state: State<P>): LogIndex => indexPlus(state.log.lastIndex, 1);
