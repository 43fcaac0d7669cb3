import { countdown, ownCall } from "../../base/call-context.ts";
import { METADATA_REPLICA_SET, type NodeId, type ReplicaSetId } from "../../base/ids.ts";
import type { Counter, Timer } from "../../base/ports.ts";
import type { LocalDataPlane } from "../../core/broker/data-plane.ts";
import { parkedLagsOf } from "../../core/broker/group-offsets/parked-offsets.ts";
import { encodeSummary } from "../../core/broker/partition/parked-summary.ts";
import { PartitionState } from "../../core/broker/partition/partition-state.ts";
import { reportsOfPartition } from "../../core/broker/queues/queue-report.ts";
import { earliestOffset } from "../../core/broker/readable-range.ts";
import { retentionIdleUntilMs } from "../../core/broker/retention/retention-job.ts";
import { isFit } from "../../core/cluster/is-avoided.ts";
import type { TargetConfiguration } from "../../core/cluster/metadata/metadata-state.ts";
import { ownsTopic } from "../../core/cluster/queue-info.ts";
import { planConfiguration } from "../../core/cluster/reconcile-plan.ts";
import type { LocalReplica } from "../../core/replica/replica.ts";
import type { Parking } from "../../core/replica/replica-ports.ts";
import { brokersOnly } from "../routing/needs.ts";
import type { AskBroker } from "../routing/peers/peer-call.ts";
import { Bursts } from "./bursts.ts";
import { Comebacks } from "./comebacks.ts";
import { basisOf } from "./parking-basis.ts";
import { LEAD_MS, type ParkingParts } from "./parking-parts.ts";

export interface ParkerOptions extends ParkingParts {
  readonly dataPlane: Pick<LocalDataPlane, "isWatched" | "queues" | "leaderships">;
  readonly targetOf: (id: ReplicaSetId) => TargetConfiguration | undefined;
  readonly settings: { readonly openReplicasMax: number; readonly idleMs: number };
}

interface Proposal {
  readonly id: ReplicaSetId;
  readonly parking: Parking;
}

const ROUND_MS_MAX = 1_000;
const REQUEST_MS = 5_000;
/** With the largest summaries, a request stays far below the limit of a message. */
const PARTITIONS_PER_REQUEST = 128;
/** With this many partitions waiting, parking gets as much time as the clients that open them. */
const WAITING_AT_FULL_DEBT = 500;
const SUMMARY_BYTES_MAX = 8_192;
/** After this many idle times, a partition is parked although there is room for it, which shortens the next start. */
const LONG_IDLE_TIMES = 100;
/** A partition that could not be parked is left alone for this many idle times. */
const RETRY_IDLE_TIMES = 10;
/** A partition that is needed again within this many idle times is cheaper open than parked. */
const COMEBACK_IDLE_TIMES = 20;
/** Such partitions stay open until the broker has this many times `openReplicasMax`. */
const COMEBACK_FACTOR = 10;
/** During a burst, parking waits until this many times `openReplicasMax` are open, which fits the largest topic. */
const BURST_FACTOR = 5;

/**
 * Parks the partitions that this broker leads, beginning with those that have been idle for longest, while it has too
 * many open replicas. The followers are parked first, with the leader's row. A broker with few replicas has no timer.
 */
export class Parker {
  readonly #options: ParkerOptions;
  readonly #askToPark: AskBroker<{ readonly proposals: readonly Proposal[] }, readonly ReplicaSetId[]>;
  readonly #retryMs = new WeakMap<LocalReplica, number>();
  readonly #comebacks = new Comebacks();
  readonly #bursts = new Bursts();
  readonly #parkings: Counter;
  #parkedCount = 0;
  #timer: Timer | undefined;
  #state: "new" | "running" | "stopped" = "new";

  constructor(options: ParkerOptions) {
    this.#options = options;
    this.#parkings = options.metrics.counter("quire_replicas_parked_total", {});
    this.#askToPark = options.peers.defineForBrokers({
      kind: "park",
      writes: true,
      needs: brokersOnly,
      answer: ({ proposals }) => proposals.flatMap((proposal) => (this.#parkFollower(proposal) ? proposal.id : [])),
    });
  }

  start(): void {
    this.#state = "running";
    this.#options.replicas.watchAll({ changed: () => this.#planRound(), removed: () => undefined });
    this.#options.view.watch(() => this.#planRound());
    this.#planRound();
  }

  stop(): void {
    this.#state = "stopped";
    this.#timer?.cancel();
  }

  /** The replica of the cluster metadata does not count. */
  get #excess(): number {
    return this.#options.replicas.size - 1 - this.#options.settings.openReplicasMax;
  }

  #planRound(): void {
    const { clock, settings, replicas } = this.#options;
    if (this.#timer !== undefined || this.#excess + replicas.parked.size <= 0 || this.#state !== "running") return;
    this.#timer = clock.after(Math.min(ROUND_MS_MAX, settings.idleMs), () => void this.#runRound());
  }

  async #runRound(): Promise<void> {
    await this.#round();
    this.#timer = undefined;
    this.#planRound();
  }

  async #round(): Promise<void> {
    const { replicas, lane, clock, settings } = this.#options;
    if (!this.#mayPark() || this.#yieldsToBurst()) return;
    this.#comebacks.forgetBefore(clock.monotonicMs() - COMEBACK_IDLE_TIMES * settings.idleMs);
    let led = 0;
    const idle: LocalReplica[] = [];
    await lane.each([...replicas.all()], (replica) => {
      if (!replica.serving || replica.replicaSetId === METADATA_REPLICA_SET) return;
      led += 1;
      this.#comebacks.noteOpen(replica);
      if (this.#isIdle(replica) && !this.#isLeftAlone(replica)) idle.push(replica);
    });
    // The leaders on other brokers remove their share of the excess.
    const shareOf = (excess: number): number => Math.ceil((excess * led) / Math.max(1, replicas.size - 1));
    const share = shareOf(this.#excess);
    const forcedShare = shareOf(this.#excess - (COMEBACK_FACTOR - 1) * settings.openReplicasMax);
    const cameBack = (replica: LocalReplica): boolean => this.#comebacks.has(replica);
    const longAgoMs = clock.monotonicMs() - LONG_IDLE_TIMES * settings.idleMs;
    const chosen = idle
      .sort((a, b) => Number(cameBack(a)) - Number(cameBack(b)) || a.usedMs - b.usedMs)
      .filter((replica, at) => at < (cameBack(replica) ? forcedShare : share) || replica.usedMs < longAgoMs);
    while (chosen.length > 0 && this.#mayPark() && !this.#yieldsToBurst()) {
      lane.owe(chosen.length / WAITING_AT_FULL_DEBT);
      await this.#parkAll(chosen.splice(0, PARTITIONS_PER_REQUEST));
    }
    lane.owe(0);
  }

  #yieldsToBurst(): boolean {
    const { replicas, clock, settings } = this.#options;
    const now = { openings: replicas.size + this.#parkedCount, atMs: clock.monotonicMs() };
    return this.#bursts.observe(now, settings) && this.#excess < (BURST_FACTOR - 1) * settings.openReplicasMax;
  }

  #mayPark(): boolean {
    const { view } = this.#options;
    const isCurrent = view.ready && view.controller !== undefined;
    return this.#state === "running" && isCurrent && isFit(view, view.self);
  }

  #isIdle(replica: LocalReplica): boolean {
    const { clock, settings, dataPlane } = this.#options;
    const isUnused = clock.monotonicMs() - replica.usedMs >= settings.idleMs;
    return isUnused && replica.isSettled && !dataPlane.isWatched(replica.replicaSetId);
  }

  #isLeftAlone(replica: LocalReplica): boolean {
    return this.#options.clock.monotonicMs() < (this.#retryMs.get(replica) ?? 0);
  }

  async #parkAll(leaders: readonly LocalReplica[]): Promise<void> {
    const { view, clock, lane, settings } = this.#options;
    const planned: { readonly leader: LocalReplica; readonly parking: Parking }[] = [];
    for (const leader of leaders) {
      await lane.turn();
      this.#retryMs.set(leader, clock.monotonicMs() + RETRY_IDLE_TIMES * settings.idleMs);
      const parking = await this.#rowOf(leader);
      if (parking !== undefined) planned.push({ leader, parking });
    }
    const asked = planned.flatMap(({ leader, parking }) =>
      leader.configuration.voters.flatMap(({ nodeId }) =>
        nodeId === view.self ? [] : { nodeId, proposal: { id: leader.replicaSetId, parking } },
      ),
    );
    const refusals = await Promise.all(
      [...Map.groupBy(asked, ({ nodeId }) => nodeId)].map(([nodeId, own]) =>
        this.#refusedAt(
          nodeId,
          own.map(({ proposal }) => proposal),
        ),
      ),
    );
    const refused = new Set(refusals.flat());
    const atMs = clock.monotonicMs();
    // If the leader stays, its next message opens the followers again.
    const closing = planned.map(({ leader, parking }) => {
      const isSame = this.#idleUntilMs(leader) >= (parking.dueMs ?? Number.POSITIVE_INFINITY);
      const closed = isSame && !refused.has(leader.replicaSetId) ? this.#park(leader, parking) : undefined;
      if (closed !== undefined)
        this.#comebacks.noteParked(leader.replicaSetId, { atMs, wasEmpty: parking.endOffset === 0 });
      return closed;
    });
    await Promise.all(closing);
  }

  async #refusedAt(nodeId: NodeId, proposals: readonly Proposal[]): Promise<ReplicaSetId[]> {
    const call = ownCall(countdown(this.#options.clock, REQUEST_MS));
    const parked = new Set(await this.#askToPark(nodeId, { proposals }, call).catch(() => []));
    return proposals.flatMap(({ id }) => (parked.has(id) ? [] : id));
  }

  /**
   * Returns undefined if the partition must stay open. The leader computes the row, because only it has the dispatchers
   * that count jobs, and a second way to count could differ.
   */
  async #rowOf(leader: LocalReplica): Promise<Parking | undefined> {
    const { dataPlane, clock, time, settings } = this.#options;
    const basis = basisOf(this.#options, leader.replicaSetId);
    if (basis === undefined || !leader.serving) return undefined;
    const groups = dataPlane.queues.reconciled(leader);
    const dueMs = this.#idleUntilMs(leader);
    if (dueMs < time.now().latestMs + LEAD_MS + 2 * settings.idleMs) return undefined;
    const { term, log, highWatermark: endOffset } = leader;
    const row = { term, lastIndex: log.lastIndex, startOffset: earliestOffset(leader), endOffset, logBytes: log.bytes };
    const atMs = clock.wallMs();
    // After a failed read, the partition stays open, where its damage is handled.
    const counted = await Promise.all([
      parkedLagsOf(dataPlane.leaderships, leader, atMs),
      groups && reportsOfPartition(groups),
    ]).catch(() => undefined);
    if (counted === undefined) return undefined;
    const [ofConsumers, queues = []] = counted;
    const summary = encodeSummary({ atMs, lags: ofConsumers, queues });
    if ((summary?.length ?? 0) > SUMMARY_BYTES_MAX) return undefined;
    return { ...row, basis, dueMs: Number.isFinite(dueMs) ? dueMs : undefined, summary };
  }

  /** Returns the cluster time before which a partition needs no leader; 0 if it needs one now. */
  #idleUntilMs(leader: LocalReplica): number {
    const { view, queues, targetOf, time } = this.#options;
    const { replicaSetId: id, replicaId, configuration, machine, log } = leader;
    const topic = view.partitionOf(id)?.topic;
    const target = targetOf(id);
    if (topic === undefined || target === undefined || !leader.serving || !this.#isIdle(leader)) return 0;
    if (!(machine instanceof PartitionState && machine.mayPark) || configuration.learners.length > 0) return 0;
    if (planConfiguration(configuration, target, () => false).kind !== "done") return 0;
    // Producers that have cached this leader must find their stand-in there.
    const standIn = target.voters.find(({ nodeId }) => view.broker(nodeId)?.state === undefined) ?? target.voters[0];
    if (standIn?.replicaId !== replicaId) return 0;
    const followers = configuration.voters.filter((voter) => voter.replicaId !== replicaId);
    if (!followers.every((each) => isFit(view, each.nodeId) && leader.matchOf(each.replicaId) === log.lastIndex))
      return 0;
    const retained = {
      replica: leader,
      settings: topic.settings,
      isQueue: queues().groupsOf(topic.name).some(ownsTopic),
    };
    return Math.min(leader.leadership.idleUntilMs(), retentionIdleUntilMs(retained, time.now()));
  }

  #parkFollower({ id, parking }: Proposal): boolean {
    const { replicas } = this.#options;
    const known = replicas.parked.get(id)?.parking;
    if (known !== undefined) return known.term === parking.term && known.lastIndex === parking.lastIndex;
    const replica = replicas.get(id);
    if (replica?.role !== "follower" || !this.#mayPark() || !this.#isIdle(replica)) return false;
    return this.#park(replica, { ...parking, logBytes: replica.log.bytes }) !== undefined;
  }

  /** Returns undefined if the replica or the metadata differs from the row. */
  #park(replica: LocalReplica, parking: Parking): Promise<void> | undefined {
    const { replicas, logger } = this.#options;
    const { replicaSetId, term, log } = replica;
    if (term !== parking.term || log.lastIndex !== parking.lastIndex || this.#state !== "running") return undefined;
    if (basisOf(this.#options, replicaSetId) !== parking.basis) return undefined;
    const closed = replicas.park(replica, parking);
    if (closed === undefined) return undefined;
    this.#parkings.add();
    this.#parkedCount += 1;
    return closed.catch((error: unknown) => {
      logger.warn({ replicaSetId, error }, "could not park a replica; it is opened again");
      replicas.parked.onNeeded(replicaSetId);
    });
  }
}
