import type { NodeId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import { Pace } from "./pace.ts";
import type { PaceLimits } from "./pace-limits.ts";
import type { LocalReplica } from "./replica.ts";

export interface ElectionPaceOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly limits: PaceLimits;
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly isDown: (nodeId: NodeId) => boolean;
  /** Called when it is the turn of a replica that had to wait. */
  readonly start: (replica: LocalReplica) => void;
}

/**
 * Decides when a replica whose election timeout has passed may campaign. Thousands of simultaneous elections would
 * time out and begin again, and delay the few for which clients wait. Replica sets that are in use have a limit of
 * their own, so they never wait for idle ones. A waiting replica still votes.
 *
 * A replica set is in use if it was written a moment ago, or if a client waits for it (`ClusterView.seekLeader`). Only
 * a broker with a replica can act on a waiting client. An idle election counts until every connected member has
 * answered the new leader, so the slowest broker sets the pace.
 */
export class ElectionPace {
  readonly #options: ElectionPaceOptions;
  readonly #urgent: Pace<LocalReplica>;
  readonly #idle: Pace<LocalReplica>;

  constructor(options: ElectionPaceOptions) {
    const { clock, tickMs, electionTicks, limits, start } = options;
    const isElected = (replica: LocalReplica): boolean => replica.consensus.hasLiveLeader || !replica.ticking;
    // A leader sends heartbeats until all members have answered. Elections that outran the slowest broker would load it
    // with ever more of them.
    const isAnswered = (replica: LocalReplica): boolean => isElected(replica) && !replica.consensus.isProbing;
    const shared = { clock, tickMs, ticksMax: Math.ceil(electionTicks / 2), start };
    this.#options = options;
    this.#urgent = new Pace({ ...shared, isDone: isElected, runningMax: limits.urgentCampaignsMax });
    this.#idle = new Pace({ ...shared, isDone: isAnswered, runningMax: limits.idleCampaignsMax });
  }

  /** See `LocalReplicaManager.whileOpening`. */
  pauseIdle(isPaused: boolean): void {
    this.#idle.isPaused = isPaused;
  }

  /** Returns true if the replica may campaign now. Otherwise it waits for `start`. Another call updates its rank. */
  enter(replica: LocalReplica): boolean {
    if (this.#urgent.isRunning(replica) || this.#idle.isRunning(replica)) return true;
    const nowMs = this.#options.clock.monotonicMs();
    const isSought = this.#isRecent(replica.soughtMs, nowMs);
    const isWritten = this.#isRecent(replica.writtenMs, nowMs);
    const { blocksCandidate, campaignAttempts } = replica.consensus;
    if (isSought || isWritten || (blocksCandidate && (campaignAttempts === 0 || this.#idle.isPaused))) {
      this.#idle.leave(replica);
      return this.#urgent.enter(replica, isSought && isWritten ? 0 : campaignAttempts === 0 ? 1 : 2);
    }
    this.#urgent.leave(replica);
    // A repeated campaign probably lacks a quorum again.
    return this.#idle.enter(replica, campaignAttempts > 0 ? 2 : this.#isFirstChoice(replica) ? 0 : 1);
  }

  leave(replica: LocalReplica): void {
    this.#urgent.leave(replica);
    this.#idle.leave(replica);
  }

  /** Whether a replica has received entries, or a client has asked for its leader, a moment ago. */
  isInUse({ soughtMs, writtenMs }: LocalReplica, nowMs: number): boolean {
    return this.#isRecent(Math.max(soughtMs, writtenMs), nowMs);
  }

  stop(): void {
    this.#urgent.stop();
    this.#idle.stop();
  }

  /** The time includes the longest election timeout, which passes between the last entry and the campaign. */
  #isRecent(timeMs: number, nowMs: number): boolean {
    const { electionTicks, tickMs } = this.#options;
    return nowMs - timeMs < 3 * electionTicks * tickMs;
  }

  /**
   * Each broker begins with the replica sets in which it has the first voter that is up. The brokers thus share the
   * elections instead of competing in each, and after a restart of all the preferred leaders win.
   */
  #isFirstChoice({ configuration }: LocalReplica): boolean {
    const { self, isDown } = this.#options;
    return configuration.voters.find(({ nodeId }) => !isDown(nodeId))?.nodeId === self;
  }
}
