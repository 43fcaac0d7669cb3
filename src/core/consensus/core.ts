/**
 * The consensus core of one replica. `types.ts` defines its events and effects, and `README.md` lists the functions
 * that keep each safety rule.
 */
import { assert } from "../../base/assert.ts";
import type { LogIndex, ReplicaId, Term } from "../../base/ids.ts";
import { restartElectionTimer } from "./election-timer.ts";
import { agreedIndex } from "./follower.ts";
import { handleEvent } from "./handle-event.ts";
import { isCampaignDue } from "./leader-failure.ts";
import { countVoters } from "./quorum.ts";
import { matchOf } from "./replication.ts";
import { createState, isCurrent, isInStep, isServing, type State, termOf } from "./state.ts";
import type {
  Configuration,
  CoreOptions,
  Doubt,
  Effect,
  Event,
  HardState,
  InitialState,
  LogPosition,
  Member,
  MemberProgress,
  Role,
} from "./types.ts";

export interface Core<P = unknown> {
  /** Handles one event. Returns the effects, which must be carried out in the order given. */
  step(event: Event<P>): Effect<P>[];
  readonly role: Role;
  readonly term: Term;
  /** The current term and vote, on disk or not. */
  readonly hardState: HardState;
  readonly leader: Member | null;
  /** Entries through this index are known to be committed. Never decreases while the replica runs. */
  readonly commitIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly logStart: LogPosition;
  /** The configuration in force, committed or not. */
  readonly configuration: Configuration;
  readonly isConfigurationCommitted: boolean;
  /**
   * This replica leads and has committed an entry of its own term. Linearizable reads and reconfigurations require both
   * (safety rules 6 and 9).
   */
  readonly serving: boolean;
  /**
   * This replica has committed every entry that its leader has reported as committed, including one of the leader's own
   * term. For a leader, this equals `serving`.
   */
  readonly current: boolean;
  /** This replica is a voter that keeps up with a live leader, as far as it knows. */
  readonly isInStep: boolean;
  /** The value of the last event `readers`. */
  readonly hasReaders: boolean;
  /** Whether the core needs `tick` events. Initially true. */
  readonly ticking: boolean;
  /** The next tick starts a pre-vote. A runner paces elections by holding that tick back. */
  readonly isCampaignDue: boolean;
  /** The number of campaigns since this replica last followed a leader, or a broker became reachable. */
  readonly campaignAttempts: number;
  /** This replica has refused a candidate because its own log is ahead, and no leader has sent a message since. */
  readonly blocksCandidate: boolean;
  /** This replica leads, or follows a leader that it does not suspect. */
  readonly hasLiveLeader: boolean;
  /** This replica leads, and still searches for the last common entry with a member that is up. */
  readonly isProbing: boolean;
  /** The entries that this log may have lost; undefined if the log is whole. */
  readonly doubt: Doubt | undefined;
  /** Returns the term at `index`. Undefined before the log start and after the last entry. */
  termAt(index: LogIndex): Term | undefined;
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
  /**
   * Returns the size, in bytes, of the entries in flight to a member: sent, but neither acknowledged nor considered
   * lost. Probes do not count. 0 if this replica does not lead.
   */
  inflightBytes(to: ReplicaId): number;
  /**
   * Returns the number of voters that are known to have the entry at `index` on disk. 0 if this replica does not lead.
   */
  replicasOnDisk(index: LogIndex): number;
}

/**
 * Creates the core of a replica from its state on disk. The replica begins as a follower or learner without a known
 * leader.
 */
export function createCore<P = unknown>(initial: InitialState, options: CoreOptions): Core<P> {
  return new ReplicaCore<P>(initial, options);
}

class ReplicaCore<P> implements Core<P> {
  readonly #state: State<P>;

  constructor(initial: InitialState, options: CoreOptions) {
    this.#state = createState<P>(initial, options);
    restartElectionTimer(this.#state);
  }

  get role(): Role {
    return this.#state.role;
  }
  get term(): Term {
    return termOf(this.#state);
  }
  get hardState(): HardState {
    return this.#state.hardState;
  }
  get leader(): Member | null {
    return this.#state.leader;
  }
  get commitIndex(): LogIndex {
    return this.#state.commit;
  }
  get lastIndex(): LogIndex {
    return this.#state.log.lastIndex;
  }
  get logStart(): LogPosition {
    return this.#state.log.start;
  }
  get configuration(): Configuration {
    return this.#state.membership.current;
  }
  get isConfigurationCommitted(): boolean {
    return this.#state.membership.index <= this.#state.commit;
  }
  get serving(): boolean {
    return isServing(this.#state);
  }
  get current(): boolean {
    return isCurrent(this.#state);
  }
  get isInStep(): boolean {
    return isInStep(this.#state);
  }
  get hasReaders(): boolean {
    return this.#state.following.hasReaders;
  }
  get ticking(): boolean {
    return this.#state.ticking;
  }
  get isCampaignDue(): boolean {
    return isCampaignDue(this.#state);
  }
  get campaignAttempts(): number {
    return this.#state.campaign.attempts;
  }
  get blocksCandidate(): boolean {
    return this.#state.campaign.blocksCandidate;
  }
  get hasLiveLeader(): boolean {
    const { leadership, leader, following } = this.#state;
    return leadership !== undefined || (leader !== null && !following.isSuspect);
  }
  get isProbing(): boolean {
    for (const { isDown, flow } of this.#state.leadership?.progress.values() ?? [])
      if (!isDown && flow !== "replicate") return true;
    return false;
  }
  get doubt(): Doubt | undefined {
    return this.#state.doubt;
  }

  termAt(index: LogIndex): Term | undefined {
    return this.#state.log.termAt(index);
  }

  matchOf(replica: ReplicaId): LogIndex | undefined {
    const { leadership, membership } = this.#state;
    return leadership === undefined || membership.member(replica) === undefined
      ? undefined
      : matchOf(this.#state, replica);
  }

  progressOf(replica: ReplicaId): MemberProgress | undefined {
    const { self, leadership, membership, commit, doubt } = this.#state;
    const votes = membership.isSettledVoter(replica, commit);
    if (replica === self)
      return {
        match: agreedIndex(this.#state),
        probableMatch: this.lastIndex,
        takesSnapshot: false,
        isInDoubt: doubt !== undefined,
        votes,
      };
    const progress = leadership?.progress.get(replica);
    if (progress === undefined) return undefined;
    const { agreed: match, probableMatch, flow, isInDoubt, isLagging, hasReaders } = progress;
    return {
      match,
      probableMatch,
      takesSnapshot: flow === "snapshot",
      isInDoubt,
      votes,
      ...(isLagging && { isLagging }),
      ...(hasReaders && { hasReaders }),
    };
  }

  replicasOnDisk(index: LogIndex): number {
    const { leadership, membership } = this.#state;
    if (leadership === undefined) return 0;
    const { voters, incoming } = membership.current;
    const all =
      incoming === undefined ? voters : membership.members.filter((member) => membership.isVoter(member.replicaId));
    return countVoters({ voters: all, w: 1, r: 1 }, (id) => matchOf(this.#state, id) >= index);
  }

  inflightBytes(to: ReplicaId): number {
    return this.#state.leadership?.progress.get(to)?.inflightBytes ?? 0;
  }

  step(event: Event<P>): Effect<P>[] {
    const state = this.#state;
    const { commit } = state;
    if (state.effects.length === 0) state.effects = [];
    handleEvent(state, event);
    assert(
      state.commit >= commit && state.commit <= state.log.lastIndex,
      "the commit index never decreases and is within the log",
    );
    saveHardState(state);
    const { effects } = state;
    // An idle core must not keep the effects of its last step in memory, because they hold payloads. It must not keep
    // an empty array for the next step either: after V8 has moved such an array to its old space, all effects that are
    // added to the array stay in memory until V8 collects the whole heap.
    state.effects = NO_EFFECTS;
    return effects;
  }
}

/** The empty list of effects that all cores share between steps. */
const NO_EFFECTS = Object.freeze<never[]>([]) as never[];

/**
 * If the term or the vote has changed, adds the effect that saves both. This effect comes first, because votes and
 * acknowledgements wait for the write.
 */
function saveHardState<P>(state: State<P>): void {
  const { hardState, saving } = state;
  if (hardState.term === saving.term && hardState.votedFor === saving.votedFor) return;
  assert(
    hardState.term > saving.term || saving.votedFor === null,
    "the term never decreases, and the vote never changes within a term",
  );
  state.saving = hardState;
  state.effects.unshift({ kind: "save-hard-state", hardState });
}
