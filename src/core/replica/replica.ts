import { InvariantError } from "../../base/assert.ts";
import { QuireError } from "../../base/errors.ts";
import type { LogIndex, Offset, ReplicaId, ReplicaSetId, Term } from "../../base/ids.ts";
import type { Clock, Counter, Logger } from "../../base/ports.ts";
import type { Core } from "../consensus/core.ts";
import type { Configuration, Event, LogPosition, MemberProgress, Role } from "../consensus/types.ts";
import type { Log } from "../storage/log.ts";
import type { TrimmedEntries } from "../storage/log-verifier.ts";
import { CoreRunner, type CoreRunnerListener, type CoreRunnerOptions, type RoleChange } from "./core-runner.ts";
import { Leadership } from "./leadership.ts";
import { PendingRequests } from "./pending-requests.ts";
import { notLeader, unknownOutcome } from "./replica-errors.ts";
import type {
  Committed,
  LeaderHint,
  Offloading,
  Payload,
  Proposal,
  ProposeOptions,
  Replica,
  StateMachine,
} from "./replica-ports.ts";
import { WaitingProposals } from "./waiting-proposals.ts";

/** The ticks for which a reader counts. They last 5 s by default, and do not pass while the replica sleeps. */
const READER_TICKS = 100;

export interface LocalReplicaOptions extends CoreRunnerOptions {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly logger: Logger;
  readonly electionsWon: Counter;
  readonly events: ReplicaEvents;
}

export interface ReplicaEvents {
  /** Called when the replica's need for ticks may have changed. */
  ticking(replica: Replica, needed: boolean): void;
  /**
   * Called when the replica's role, term, leader or `serving` may have changed, and when the replica is `current` for
   * the first time.
   */
  leadershipChanged(replica: Replica): void;
  /** Called at each change that `Replica.watch` reports. */
  changed?(replica: Replica): void;
  /** Called before a leadership transfer, which needs to know the members that are up. */
  transferring(replica: Replica): void;
  /** Called after a reconfiguration was proposed, which may have added members. */
  reconfigured(replica: Replica): void;
  /**
   * Called when an error has stopped the replica permanently. `isLogDamaged`: the log must be replaced if there are
   * other voters.
   */
  failed(replica: Replica, why: { isLogDamaged: boolean }): void;
}

/**
 * One replica of this broker. It accepts and answers requests, and reports changes; `CoreRunner` runs its consensus
 * core.
 */
export class LocalReplica implements Replica, CoreRunnerListener {
  readonly replicaSetId: ReplicaSetId;
  readonly replicaId: ReplicaId;
  readonly log: Log;
  readonly machine: StateMachine;
  /** The monotonic time at which entries of clients were last replicated. Kept by the manager, to rank elections. */
  writtenMs = Number.NEGATIVE_INFINITY;
  /** The monotonic time at which a client last asked for the leader in vain. Kept by the manager too. */
  soughtMs = Number.NEGATIVE_INFINITY;
  /** The ticks since this replica last slept. Kept by the ticker. */
  awakeTicks = 0;
  #usedMs: number;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #core: Core<Payload>;
  readonly #logger: Logger;
  readonly #electionsWon: Counter;
  readonly #events: ReplicaEvents;
  readonly #waiting = new WaitingProposals();
  readonly #pending = new PendingRequests();
  readonly #runner: CoreRunner;
  #watchers: Map<() => void, (() => void) | undefined> | undefined;
  #leadership: Leadership | undefined;
  #failure: Error | undefined;
  #isStopped = false;
  #stopping: Promise<void> | undefined;
  #wasServing = false;
  #wasCurrent = false;
  #readerTicks = 0;
  /** Whether a reader has found this replica in step, and must learn when that ends. */
  #wasRead = false;

  constructor(options: LocalReplicaOptions) {
    this.replicaSetId = options.replicaSetId;
    this.replicaId = options.replicaId;
    this.log = options.log;
    this.machine = options.machine;
    this.#clock = options.clock;
    this.#usedMs = options.clock.monotonicMs();
    this.#core = options.core;
    this.#logger = options.logger;
    this.#electionsWon = options.electionsWon;
    this.#events = options.events;
    this.#runner = new CoreRunner(options, { pending: this.#pending, waiting: this.#waiting }, this);
  }

  get role(): Role {
    return this.#core.role;
  }
  get term(): Term {
    return this.#core.term;
  }
  get leadership(): Leadership {
    const known = this.#leadership;
    if (known?.isPresent) return known;
    const leadership = new Leadership(this);
    this.#leadership = leadership;
    if (!this.#isRunning()) leadership.close(this.#refusal());
    known?.close();
    return leadership;
  }
  get hasVoted(): boolean {
    return this.#core.hardState.votedFor !== null;
  }
  get leader(): LeaderHint | null {
    return this.#runner.leader;
  }
  get configuration(): Configuration {
    return this.#core.configuration;
  }
  get isConfigurationCommitted(): boolean {
    return this.#core.isConfigurationCommitted;
  }
  /** What the manager needs to know to pace elections and probes. */
  get consensus(): Pick<
    Core,
    "isCampaignDue" | "campaignAttempts" | "blocksCandidate" | "hasLiveLeader" | "isProbing"
  > {
    return this.#core;
  }
  /** The monotonic time of the last request or entry, or else of the opening. */
  get usedMs(): number {
    return Math.max(this.#usedMs, this.writtenMs, this.soughtMs);
  }
  /** Whether the replica sleeps, and has synced and applied its whole log. */
  get isSettled(): boolean {
    const { lastIndex, syncedIndex, doubt } = this.log;
    if (!this.#isRunning() || this.#core.ticking || this.#waiting.size > 0 || doubt !== undefined) return false;
    return syncedIndex === lastIndex && this.appliedIndex === lastIndex;
  }
  get hasWaitingProposals(): boolean {
    return this.#waiting.size > 0;
  }
  get ticking(): boolean {
    return this.#isRunning() && this.#core.ticking;
  }
  /**
   * Whether this replica leads, and has committed and applied an entry of its own term. A committed entry is not
   * enough: after a restart, the state and the high watermark are old until the log has been applied again.
   */
  get serving(): boolean {
    return this.#isRunning() && this.#core.serving && this.#runner.state.appliedTerm === this.#core.term;
  }
  get current(): boolean {
    return this.#isRunning() && this.#core.current && this.appliedIndex >= this.#core.commitIndex;
  }
  get isInStep(): boolean {
    return this.#isRunning() && this.#wasCurrent && this.#core.isInStep;
  }
  get commitIndex(): LogIndex {
    return this.#core.commitIndex;
  }
  get appliedIndex(): LogIndex {
    return this.#runner.state.appliedIndex;
  }
  get highWatermark(): Offset {
    return this.#runner.state.nextOffset;
  }
  get logStartOffset(): Offset {
    return this.#runner.state.logStartOffset;
  }
  get offloading(): Offloading | undefined {
    return this.#isRunning() ? this.#runner.state : undefined;
  }
  get failure(): Error | undefined {
    return this.#failure;
  }

  matchOf(replica: ReplicaId): LogIndex | undefined {
    return this.#core.matchOf(replica);
  }

  progressOf(replica: ReplicaId): MemberProgress | undefined {
    return this.#core.progressOf(replica);
  }

  propose(
    proposal: Proposal,
    done: (outcome: Committed | Error) => void,
    { placed, onDisk, isFollowed }: ProposeOptions = {},
  ): void {
    const refusal = this.#refusal();
    if (refusal !== undefined) {
      done(refusal);
      return;
    }
    this.step({
      kind: "propose",
      id: this.#pending.addProposal({ done, placed, onDisk }),
      entry: proposal.kind,
      payload: proposal,
      isFollowed,
    });
  }

  reconfigure(target: Omit<Configuration, "incoming">): Promise<void> {
    const refusal = this.#refusal();
    if (refusal !== undefined) return Promise.reject(refusal);
    return new Promise((resolve, reject) => {
      const done = (outcome: Committed | Error): void => (outcome instanceof Error ? reject(outcome) : resolve());
      this.step({
        kind: "reconfigure",
        id: this.#pending.addProposal({ done, placed: undefined, onDisk: undefined }),
        target,
      });
      this.#events.reconfigured(this);
    });
  }

  readIndex(): Promise<LogIndex> {
    const refusal = this.#refusal();
    if (refusal !== undefined) return Promise.reject(refusal);
    return new Promise((resolve, reject) =>
      this.step({ kind: "read", id: this.#pending.addRead({ resolve, reject }) }),
    );
  }

  transfer(to: ReplicaId): Promise<boolean> {
    const refusal = this.#refusal();
    if (refusal !== undefined) return Promise.reject(refusal);
    this.#events.transferring(this);
    for (const beforeTransfer of this.#watchers?.values() ?? []) beforeTransfer?.();
    return new Promise((resolve) => this.step({ kind: "transfer", id: this.#pending.addTransfer(resolve), to }));
  }

  /** See `VerifierHost.supersede`. */
  async supersede(entries: TrimmedEntries): Promise<boolean> {
    return this.#isRunning() && (await this.#runner.state.supersede(entries));
  }

  watch(changed: () => void, beforeTransfer?: () => void): () => void {
    this.#watchers ??= new Map();
    this.#watchers.set(changed, beforeTransfer);
    return () => this.#watchers?.delete(changed);
  }

  notifyWatchers(): void {
    this.onChange();
  }

  noteUse(): void {
    this.#usedMs = this.#clock.monotonicMs();
  }

  noteReader(): void {
    this.noteUse();
    const isFirst = this.#readerTicks === 0;
    this.#readerTicks = READER_TICKS;
    this.#wasRead = true;
    if (isFirst) this.step({ kind: "readers", hasReaders: true });
  }

  step(event: Event<Payload>): void {
    this.#runner.step(event);
  }

  tick(): void {
    this.step({ kind: "tick" });
    this.#waiting.tick(this.role === "leader");
    if (!this.#core.ticking) this.onTicking();
    if (this.#readerTicks === 0 || --this.#readerTicks > 0) return;
    this.step({ kind: "readers", hasReaders: false });
    // Readers that wait for records check the replica again, and thereby count for another period.
    this.onChange();
  }

  onSynced(last: LogPosition): void {
    this.#runner.state.onSynced(last.index);
    this.#waiting.synced(last.index);
    this.step({ kind: "synced", last });
  }

  /**
   * Stops this replica permanently, for example after a failed write or sync (safety rule 11). An `InvariantError` is
   * thrown again instead, because it is a bug and must end the process.
   */
  fail(error: Error, { isLogDamaged = false } = {}): void {
    if (error instanceof InvariantError) throw error;
    if (!this.#isRunning()) return;
    this.#failure = error;
    const { replicaSetId, replicaId } = this;
    this.#logger.error({ replicaSetId, replicaId, error }, "a replica stopped because of an error");
    this.#end("this replica stopped");
    this.#events.failed(this, { isLogDamaged });
    this.onChange();
  }

  /** Stops this replica, waits until its writes have ended, and closes its log. Idempotent. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  /** The first half of `stop`, which needs no IO. The data will be deleted, so `stop` then saves no snapshot. */
  halt(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#end("this broker stopped");
    this.onChange();
  }

  async #stop(): Promise<void> {
    const isKept = !this.#isStopped;
    this.halt();
    // All writes must end before this method resolves, because the replica's data may then be deleted or opened again.
    // A late write would overwrite the term and vote of the next replica.
    await this.#runner.settle({ withCheckpoint: isKept && this.#failure === undefined });
    await this.log.close();
  }

  /**
   * Stops the runner and fails all requests. The outcome of proposals in the log is unknown; pending proposals were not
   * appended.
   */
  #end(why: string): void {
    this.#runner.stop();
    this.#leadership?.close(this.#refusal());
    this.#waiting.failAll((at) => unknownOutcome(at, why));
    this.#pending.failAll(this.#refusal() ?? notLeader(null));
  }

  #isRunning(): boolean {
    return this.#failure === undefined && !this.#isStopped;
  }

  #refusal(): QuireError | undefined {
    if (this.#failure !== undefined)
      return new QuireError("REPLICA_FAILED", `this broker's replica stopped: ${this.#failure.message}`, {
        cause: this.#failure,
      });
    if (this.#isStopped) return new QuireError("SHUTTING_DOWN", "this broker is stopping");
    if (this.#core.role !== "leader") return notLeader(this.leader);
    return undefined;
  }

  /**
   * Reports when `serving` changes, when this replica is `current` for the first time, and when a follower with readers
   * falls out of step. The core has no effects for these.
   */
  onStep(): void {
    if (this.#wasRead && !this.isInStep) {
      this.#wasRead = false;
      this.onChange();
    }
    const isServing = this.serving;
    const isCurrent = this.#wasCurrent || this.current;
    if (isServing === this.#wasServing && isCurrent === this.#wasCurrent) return;
    this.#wasServing = isServing;
    this.#wasCurrent = isCurrent;
    this.#events.leadershipChanged(this);
    this.onChange();
  }

  onRole({ role, term, leader }: RoleChange): void {
    this.#logger.debug({ replicaSetId: this.replicaSetId, role, term, leader: leader?.nodeId }, "role changed");
    if (role === "leader") this.#electionsWon.add();
    if (this.#leadership?.isPresent === false) this.#leadership.close();
    this.#events.leadershipChanged(this);
    this.onChange();
  }

  /**
   * Reports whether this replica needs ticks. After it has lost the leadership, its waiting proposals need ticks even
   * if the core does not, because they fail after a number of ticks.
   */
  onTicking(): void {
    this.#events.ticking(this, this.ticking || (this.#isRunning() && this.role !== "leader" && this.#waiting.size > 0));
  }

  onChange(): void {
    this.#events.changed?.(this);
    for (const changed of this.#watchers?.keys() ?? []) changed();
  }
}
