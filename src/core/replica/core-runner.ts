import { Fifo } from "../../base/algorithms/fifo.ts";
import { unreachable } from "../../base/assert.ts";
import { QuireError } from "../../base/errors.ts";
import { type LogIndex, offset, type ReplicaId, type ReplicaSetId } from "../../base/ids.ts";
import type { Core } from "../consensus/core.ts";
import type {
  Effect,
  Entry,
  Event,
  HardState,
  LogPosition,
  Member,
  Message,
  RequestId,
  SnapshotMeta,
} from "../consensus/types.ts";
import type { Frame } from "../storage/log.ts";
import { AppliedState, type AppliedStateListener, type AppliedStateOptions } from "./applied-state.ts";
import { type FrameOptions, framesOf } from "./frames.ts";
import type { PendingRequests } from "./pending-requests.ts";
import { notLeader, proposalRefused, readOverdue, tooManyReads } from "./replica-errors.ts";
import type { LeaderHint, Payload, Peers, Placed, SnapshotPayload } from "./replica-ports.ts";
import type { ReplicationBudget } from "./replication-budget.ts";
import type { ReplicationDelays } from "./replication-delays.ts";
import { Replicator } from "./replicator.ts";
import type { UnsyncedShare } from "./unsynced-bytes.ts";
import type { WaitingProposals } from "./waiting-proposals.ts";

export interface CoreRunnerOptions extends AppliedStateOptions {
  readonly replicaSetId: ReplicaSetId;
  readonly replicaId: ReplicaId;
  readonly core: Core<Payload>;
  readonly peers: Peers;
  /**
   * Limits the memory for replication. All partition replicas of this broker share one budget, and the cluster metadata
   * has its own.
   */
  readonly budget: ReplicationBudget;
  readonly delays: ReplicationDelays;
  readonly frames: FrameOptions;
  /** Undefined for the cluster metadata, which is small and must not wait for records. */
  readonly unsynced: UnsyncedShare | undefined;
}

export interface RunnerRequests {
  readonly pending: PendingRequests;
  readonly waiting: WaitingProposals;
}

export type RoleChange = Extract<Effect, { kind: "role" }>;

export interface CoreRunnerListener {
  /** Called after the core has handled an event or entries were applied. */
  onStep(): void;
  onRole(change: RoleChange): void;
  /** Called when the core begins to need ticks, or no longer needs them. */
  onTicking(): void;
  /** Called when the high watermark or the log start may have changed. */
  onChange(): void;
  fail(error: Error, why?: { isLogDamaged: boolean }): void;
}

/**
 * Passes events to the consensus core of one replica, and carries out the effects in order. Sends only the messages
 * that the core requests, and reports `hard-state-saved` only after term and vote are on disk. Safety rule 2 depends on
 * both.
 */
export class CoreRunner implements AppliedStateListener {
  readonly state: AppliedState;
  readonly #options: CoreRunnerOptions;
  readonly #requests: RunnerRequests;
  readonly #listener: CoreRunnerListener;
  /** Created on first use, because most replicas never lead. */
  #replicator: Replicator | undefined;
  /** Events that arise while the effects of another event are carried out. They are handled afterwards, in order. */
  readonly #events = new Fifo<Event<Payload>>();
  #isStepping = false;
  #isStopped = false;
  #savingHardState: Promise<void> | undefined;
  #lastBaseOffset = offset(0);
  /** The commit index while committed entries wait for this broker's disk. See `#apply`. */
  #heldThrough: LogIndex | undefined;

  constructor(options: CoreRunnerOptions, requests: RunnerRequests, listener: CoreRunnerListener) {
    this.#options = options;
    this.#requests = requests;
    this.#listener = listener;
    this.state = new AppliedState(options, this);
  }

  #createReplicator(): Replicator {
    const { log, budget, delays, core, peers } = this.#options;
    return new Replicator({
      log,
      budget,
      inflightBytes: (to) => (this.#isStopped ? 0 : core.inflightBytes(to)),
      matchOf: (to) => (this.#isStopped ? undefined : core.matchOf(to)),
      isLearner: (to) => core.configuration.learners.some(({ replicaId }) => replicaId === to),
      delays,
      leads: (term) => !this.#isStopped && core.role === "leader" && core.term === term,
      send: (to, message) => this.#send(to, message),
      peers,
      snapshotForFollower: () => this.state.snapshotForFollower(),
      step: (event) => this.step(event),
      failed: (error) => this.fail(error),
    });
  }

  get leader(): LeaderHint | null {
    const { leader, term } = this.#options.core;
    return leader === null || this.#isStopped ? null : { nodeId: leader.nodeId, term };
  }

  /** Whether clients read from this replica. Otherwise it need not keep applied entries in memory. */
  #isRead(): boolean {
    const { core } = this.#options;
    return core.role === "leader" || core.hasReaders;
  }

  step(event: Event<Payload>): void {
    if (this.#isStopped) return;
    if (this.#isStepping) return this.#events.push(event);
    this.#isStepping = true;
    try {
      for (let next: Event<Payload> | undefined = event; next !== undefined; next = this.#events.shift()) {
        for (const effect of this.#options.core.step(next)) {
          if (this.#isStopped) return;
          this.#carryOut(effect);
        }
        if (next.kind === "synced") this.#options.unsynced?.update(this.#options.log);
        if (this.#heldThrough !== undefined) this.#apply(this.#heldThrough);
      }
    } finally {
      this.#isStepping = false;
      this.#events.clear();
    }
    this.#replicator?.updateBudget();
    this.#listener.onStep();
  }

  /** Stops handling events, applying entries and sending messages. */
  stop(): void {
    this.#isStopped = true;
    this.state.stop();
    this.#options.unsynced?.release();
    this.#replicator?.updateBudget();
  }

  /**
   * Waits until the writes of term, vote and snapshots have ended. With `withCheckpoint`, these may include a last
   * snapshot of the state.
   */
  async settle({ withCheckpoint }: { withCheckpoint: boolean }): Promise<void> {
    await Promise.all([this.#savingHardState, this.state.settle({ withCheckpoint })]);
  }

  fail(error: Error): void {
    this.#listener.fail(error);
  }

  onApplied({ index, term }: Frame): void {
    const { pending, waiting } = this.#requests;
    waiting.applied(index, term, (at) => this.#options.core.replicasOnDisk(at));
    pending.applied(index);
  }

  onAdvanced(): void {
    const { log } = this.#options;
    if (!this.#isRead()) log.release(this.state.appliedIndex);
    this.#listener.onStep();
    this.#listener.onChange();
  }

  onCompacted(logStart: LogPosition): void {
    this.step({ kind: "compacted", logStart });
  }

  #carryOut(effect: Effect<Payload>): void {
    const { log } = this.#options;
    const { pending, waiting } = this.#requests;
    switch (effect.kind) {
      case "save-hard-state":
        this.#saveHardState(effect.hardState);
        return;
      case "truncate":
        if (this.#changeLog(() => log.truncate(effect.from))) waiting.truncated(effect.from);
        this.#options.unsynced?.update(log);
        return;
      case "append":
        this.#append(effect.entries);
        return;
      case "send":
        this.#send(effect.to, effect.message);
        return;
      case "replicate":
        this.#replicator ??= this.#createReplicator();
        this.#replicator.replicate(effect);
        return;
      case "send-snapshot":
        this.#replicator ??= this.#createReplicator();
        this.#replicator.sendSnapshot(effect.to, effect.term);
        return;
      case "install-snapshot":
        this.#install(effect.snapshot, effect.state as SnapshotPayload).catch((error: Error) => this.fail(error));
        return;
      case "apply":
        this.#apply(effect.through);
        return;
      case "accepted":
        this.#onAccepted(effect.id, effect.at);
        return;
      case "refused":
        pending.takeProposal(effect.id)?.done(proposalRefused(effect.why, this.leader));
        return;
      case "read-ready":
        pending.readConfirmed(effect.id, effect.index, this.state.appliedIndex);
        return;
      case "read-failed":
        if (effect.isOverdue) pending.readFailed(effect.id, readOverdue());
        else
          pending.readFailed(effect.id, this.#options.core.role === "leader" ? tooManyReads() : notLeader(this.leader));
        return;
      case "transfer-ended":
        pending.transferEnded(effect.id, effect.done);
        return;
      case "role":
        this.#listener.onRole(effect);
        return;
      case "configuration":
        return;
      case "ticking":
        this.#listener.onTicking();
        return;
      case "doubt-lifted":
        log.clearDoubt().catch((error: Error) => this.fail(error));
        this.#listener.onChange();
        return;
      default:
        unreachable(effect);
    }
  }

  /**
   * Applies committed entries. While the broker has too many unsynced bytes, a serving leader applies only those on its
   * own disk. The others are not acknowledged yet, so the limits for batches in flight stop the producers of every
   * protocol. They are applied after their sync, or when the leadership has moved.
   */
  #apply(through: LogIndex): void {
    const { core, log, unsynced } = this.#options;
    const isServing = core.role === "leader" && this.state.appliedTerm === core.term;
    const mustWait = unsynced?.total.isFull === true && isServing && through > log.syncedIndex;
    this.#heldThrough = mustWait ? through : undefined;
    this.state.applyThrough(mustWait ? log.syncedIndex : through);
  }

  #saveHardState(hardState: HardState): void {
    const { store, replicaSetId } = this.#options;
    this.#savingHardState = store.saveHardState(replicaSetId, hardState).then(
      () => this.step({ kind: "hard-state-saved", hardState }),
      (error: Error) => this.fail(error),
    );
  }

  /**
   * Runs a change to the log. If it fails, for example because the log is damaged, stops the replica. Returns whether
   * the replica still runs.
   */
  #changeLog(change: () => void): boolean {
    try {
      change();
    } catch (error) {
      this.#listener.fail(error as Error, {
        isLogDamaged: error instanceof QuireError && error.reason === "LOG_CORRUPT",
      });
    }
    return !this.#isStopped;
  }

  #append(entries: readonly Entry<Payload>[]): void {
    const { log, machine, frames: options } = this.#options;
    const isAppended = this.#changeLog(() => {
      const frames = framesOf(entries, log.endOffset, options);
      log.append(frames);
      this.#options.unsynced?.appended(frames);
      // Until their commit, these bodies would push those of the logs that this broker leads out of memory.
      if (!this.#isRead() && machine.detail === "outline") log.releaseBodies(log.lastIndex);
      this.#lastBaseOffset = frames.at(-1)?.baseOffset ?? this.#lastBaseOffset;
    });
    if (isAppended) this.state.onAppended();
  }

  /**
   * Adds an accepted proposal to those that wait for their entry to commit. Its frame is the last one in the log,
   * because the core reports an accepted proposal right after the effect that appends it.
   */
  #onAccepted(id: RequestId, { index, term }: LogPosition): void {
    const { pending, waiting } = this.#requests;
    const request = pending.takeProposal(id);
    if (request === undefined) return;
    const at: Placed = { index, term, baseOffset: this.#lastBaseOffset };
    waiting.add({ at, done: request.done, onDisk: request.onDisk });
    request.placed?.(at);
  }

  async #install(meta: SnapshotMeta, payload: SnapshotPayload): Promise<void> {
    await this.state.install(meta, payload);
    if (this.#isStopped) return;
    const { pending, waiting } = this.#requests;
    this.#options.unsynced?.update(this.#options.log);
    waiting.installed(meta.index);
    this.state.restore(meta, payload);
    pending.applied(meta.index);
    this.step({ kind: "snapshot-installed", snapshot: meta });
    this.#listener.onChange();
  }

  #send(to: Member, message: Message<Payload>): boolean {
    const { peers, replicaSetId, replicaId } = this.#options;
    return !this.#isStopped && peers.send(to.nodeId, { replicaSetId, from: replicaId, to: to.replicaId, message });
  }
}
