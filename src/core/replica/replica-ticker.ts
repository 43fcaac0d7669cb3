import type { DiskHealth } from "../../base/cluster/disk-health.ts";
import { METADATA_REPLICA_SET, type NodeId } from "../../base/ids.ts";
import type { Clock, Timer } from "../../base/ports.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";
import type { CoreOptions } from "../consensus/types.ts";
import { ElectionPace } from "./election-pace.ts";
import type { PaceLimits } from "./pace-limits.ts";
import type { LocalReplica } from "./replica.ts";
import { SickCampaigns } from "./sick-campaigns.ts";

/** The number of ticks in a round above which replicas with a live leader skip rounds. */
const ROUND_TICKS_MAX = 256;
/** Even with skipped rounds, this many heartbeats fit into the election timeout of a follower that skips none. */
const HEARTBEATS_PER_TIMEOUT_MIN = 2.5;

export interface ReplicaTickerOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly lane: Lane;
  readonly limits: PaceLimits;
  readonly tickMs: number;
  readonly core: Pick<CoreOptions, "heartbeatTicks" | "electionTicks">;
  readonly isDown: (nodeId: NodeId) => boolean;
  readonly diskHealthOf?: (nodeId: NodeId) => DiskHealth;
  /** See `ReplicaManagerOptions`. */
  readonly awaitsWitnesses?: () => boolean;
}

/**
 * Calls `tick` on all replicas that need ticks, with one timer. The replicas of idle replica sets need no ticks.
 *
 * Replicas count time only in ticks, and missed ticks are never made up for. A round does not begin before the last
 * one has ended. The timeouts of a stalled or overloaded broker therefore grow, and it does not take its own delay for
 * the silence of others. The replica of the cluster metadata gets every tick, and campaigns without waiting.
 */
export class ReplicaTicker {
  readonly #options: ReplicaTickerOptions;
  readonly #elections: ElectionPace;
  readonly #sickCampaigns: SickCampaigns;
  readonly #awake = new Set<LocalReplica>();
  /** The replicas that get no ticks until `#elections` lets them campaign. */
  readonly #held = new Set<LocalReplica>();
  /** The metadata's replica while it is awake. It is not in `#awake`. */
  #metadata: LocalReplica | undefined;
  #rounds = 0;
  #isInRound = false;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: ReplicaTickerOptions) {
    this.#options = options;
    const { self, isDown, diskHealthOf = () => "healthy" } = options;
    this.#sickCampaigns = new SickCampaigns({ self, isDown, diskHealthOf, electionTicks: options.core.electionTicks });
    this.#elections = new ElectionPace({
      ...options,
      electionTicks: options.core.electionTicks,
      start: (replica) => this.#campaign(replica),
    });
  }

  /** The number of replicas that need ticks. */
  get awake(): number {
    return this.#awake.size + this.#held.size + (this.#metadata === undefined ? 0 : 1);
  }

  setTicking(replica: LocalReplica, isNeeded: boolean): void {
    if (this.#isStopped) return;
    if (this.#held.delete(replica)) this.#elections.leave(replica);
    if (!isNeeded) replica.awakeTicks = 0;
    if (replica.replicaSetId === METADATA_REPLICA_SET) this.#metadata = isNeeded ? replica : undefined;
    else if (isNeeded) this.#awake.add(replica);
    else this.#awake.delete(replica);
    if (this.#awake.size > 0 || this.#metadata !== undefined) {
      this.#timer ??= this.#options.clock.every(this.#options.tickMs, () => this.#beginRound());
    } else {
      this.#timer?.cancel();
      this.#timer = undefined;
    }
  }

  /** Must be called after an event or a request that may have ended the wait for a campaign, or made it urgent. */
  review(replica: LocalReplica): void {
    if (this.#held.size === 0 || !this.#held.has(replica)) return;
    if (!replica.consensus.isCampaignDue) this.setTicking(replica, true);
    else if (this.#elections.enter(replica)) this.#campaign(replica);
  }

  /** Lets the election timeout of a replica pass at once, because it has had no leader while it was parked. */
  skipTimeout(replica: LocalReplica): void {
    const waits = (): boolean => this.#awake.has(replica) && replica.role === "follower" && replica.leader === null;
    for (let left = 2 * this.#options.core.electionTicks; left > 0 && waits(); left--) this.#tick(replica);
  }

  /** See `ElectionPace.isInUse`. */
  isInUse(replica: LocalReplica, nowMs: number): boolean {
    return this.#elections.isInUse(replica, nowMs);
  }

  pauseIdleElections(isPaused: boolean): void {
    this.#elections.pauseIdle(isPaused);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#elections.stop();
    this.#awake.clear();
    this.#held.clear();
    this.#metadata = undefined;
  }

  #campaign(replica: LocalReplica): void {
    this.setTicking(replica, true);
    replica.tick();
  }

  #beginRound(): void {
    this.#tickMetadata();
    if (this.#isInRound) return;
    this.#rounds += 1;
    this.#isInRound = this.#awake.size > this.#options.limits.directMax;
    if (this.#isInRound) void this.#options.lane.each(this.#round(), (replica) => this.#tick(replica));
    else for (const replica of this.#awake) this.#tick(replica);
  }

  /** The partitions open after the witnesses have answered, and other voters of the metadata need messages to win. */
  #tickMetadata(): void {
    const replica = this.#metadata;
    if (replica === undefined || this.#sickCampaigns.skipsTick(replica)) return;
    if (replica.configuration.voters.length > 1 || this.#options.awaitsWitnesses?.() !== true) replica.tick();
  }

  *#round(): Iterable<LocalReplica> {
    const stride = this.#stride();
    const rounds = this.#rounds;
    for (const replica of [...this.#awake])
      if ((replica.replicaSetId + rounds) % stride === 0 || !replica.consensus.hasLiveLeader) yield replica;
    this.#isInRound = false;
  }

  /**
   * Returns the number of rounds in which a replica with a live leader gets one tick. Otherwise the heartbeats of
   * thousands of replica sets would slow down the requests that keep those sets awake. It is a power of two, so that no
   * replica waits longer when it changes.
   */
  #stride(): number {
    const { heartbeatTicks, electionTicks } = this.#options.core;
    const strideMax = electionTicks / (heartbeatTicks * HEARTBEATS_PER_TIMEOUT_MIN);
    let stride = 1;
    while (2 * stride <= strideMax && this.#awake.size > stride * ROUND_TICKS_MAX) stride *= 2;
    return stride;
  }

  #tick(replica: LocalReplica): void {
    if (!this.#awake.has(replica) || this.#sickCampaigns.skipsTick(replica)) return;
    this.#sickCampaigns.passOverSickLeader(replica);
    // The proposals of a former leader need ticks to fail in time.
    if (replica.consensus.isCampaignDue && !replica.hasWaitingProposals && !this.#elections.enter(replica)) {
      this.#awake.delete(replica);
      this.#held.add(replica);
      return;
    }
    replica.awakeTicks += 1;
    replica.tick();
  }
}
