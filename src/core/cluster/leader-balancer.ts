import { toQuireError } from "../../base/errors.ts";
import type { NodeId, ReplicaSetId } from "../../base/ids.ts";
import type { Clock, Logger, Timer } from "../../base/ports.ts";
import { isFit } from "./is-avoided.ts";
import type { LocalView } from "./local-view.ts";
import type { TopicPartition } from "./view.ts";

export interface BalancerSettings {
  /** The time between two checks while a partition is not led by its preferred broker. */
  readonly periodMs: number;
  /**
   * The minimum time for which the present leader must have led, and the preferred broker must have been connected,
   * before a leadership is moved.
   */
  readonly stableMs: number;
  /** The maximum number of transfers in one check. They run one after the other. */
  readonly transfersMax: number;
  /** The pause after a failed transfer. It doubles with each further failure, up to `retryMsMax`. */
  readonly retryMsMin: number;
  readonly retryMsMax: number;
}
export const BALANCER_DEFAULTS: BalancerSettings = {
  periodMs: 3_000,
  stableMs: 8_000,
  transfersMax: 50,
  retryMsMin: 10_000,
  retryMsMax: 300_000,
};

/** The pause after a check that has reached `transfersMax`. Thousands of leaderships thus return within minutes. */
const FULL_PAUSE_MS = 500;

/** After this time, a new replica has the records that most consumers read, and an even load matters more. */
const SHORT_LOG_MS = 600_000;

/** A partition whose leader is not its preferred broker. */
export interface Misplaced {
  readonly at: TopicPartition;
  readonly replicaSetId: ReplicaSetId;
  readonly leader: NodeId;
  readonly preferred: NodeId;
  readonly ledForMs: number;
  /** Undefined while the preferred broker is not connected. */
  readonly preferredAliveForMs: number | undefined;
  /**
   * The rest of the pause after a failed transfer, or for a short log; 0 or less if the pause is over. Infinity while
   * the preferred broker has a sick disk or a broken link, or is starting.
   */
  readonly holdMs: number;
}

export interface TransferPlan {
  readonly transfers: readonly Misplaced[];
  /** Whether more transfers may become possible later even if the cluster does not change. */
  readonly checkAgain: boolean;
}

/** Chooses the leaderships that can be moved to their preferred brokers now. */
export function planTransfers(
  misplaced: Iterable<Misplaced>,
  { stableMs, transfersMax }: Pick<BalancerSettings, "stableMs" | "transfersMax">,
): TransferPlan {
  const transfers: Misplaced[] = [];
  let checkAgain = false;
  for (const candidate of misplaced) {
    if (candidate.preferredAliveForMs === undefined) continue;
    const stable = candidate.preferredAliveForMs >= stableMs && candidate.ledForMs >= stableMs && candidate.holdMs <= 0;
    if (stable && transfers.length < transfersMax) transfers.push(candidate);
    else checkAgain = true;
    if (checkAgain && transfers.length === transfersMax) break;
  }
  return { transfers, checkAgain };
}

export interface LeaderBalancerOptions {
  readonly view: LocalView;
  /** Calls `ClusterAdmin.transferLeader` at the partition's leader, which may be this broker. */
  readonly transfer: (leader: NodeId, at: TopicPartition, to: NodeId) => Promise<void>;
  /**
   * Whether the preferred broker has much less of a tiered topic on its disk than the leader, so that it would serve
   * recent records from the store.
   */
  readonly hasShortLog?: (topic: string, brokers: Pick<Misplaced, "leader" | "preferred">) => boolean;
  /** Whether a broker still opens its replicas, and accepts no clients yet. Must not reject. */
  readonly isStarting?: (broker: NodeId) => Promise<boolean>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly settings?: BalancerSettings;
}

/**
 * Moves leaderships back to the preferred brokers, unless these are drained or leaving. Exists on every broker, but
 * only the controller moves leaderships. Sets no timer while every partition is led by its preferred broker.
 */
export class LeaderBalancer {
  readonly #options: LeaderBalancerOptions;
  readonly #settings: BalancerSettings;
  readonly #failures = new Map<ReplicaSetId, { readonly delayMs: number; readonly untilMs: number }>();
  readonly #shortSinceMs = new Map<ReplicaSetId, number>();
  readonly #unwatch: () => void;
  #timer: Timer | undefined;
  #busy = false;
  /** The last check has moved as many leaderships as it may. */
  #wasFull = false;
  #stopped = false;

  constructor(options: LeaderBalancerOptions) {
    this.#options = options;
    this.#settings = options.settings ?? BALANCER_DEFAULTS;
    this.#unwatch = options.view.watch(() => this.#arm());
    this.#arm();
  }

  stop(): void {
    this.#stopped = true;
    this.#unwatch();
    this.#timer?.cancel();
  }

  #arm(): void {
    const { view, clock } = this.#options;
    if (
      this.#stopped ||
      this.#busy ||
      this.#timer !== undefined ||
      view.controller !== view.self ||
      view.misplaced().size === 0
    )
      return;
    this.#timer = clock.after(Math.min(this.#settings.periodMs, this.#wasFull ? FULL_PAUSE_MS : Infinity), () => {
      this.#timer = undefined;
      this.#busy = true;
      void this.#check().then((again) => {
        this.#busy = false;
        if (again) this.#arm();
      });
    });
  }

  async #check(): Promise<boolean> {
    const { view, transfer, logger, clock } = this.#options;
    for (const notes of [this.#failures, this.#shortSinceMs])
      for (const id of notes.keys()) if (!view.misplaced().has(id)) notes.delete(id);
    if (view.controller !== view.self) return false;
    const { transfers, checkAgain } = await this.#plan();
    this.#wasFull = transfers.length === this.#settings.transfersMax;
    for (const { at, leader, preferred, replicaSetId } of transfers) {
      if (this.#stopped || view.controller !== view.self) return false;
      try {
        await transfer(leader, at, preferred);
        logger.debug({ ...at, to: preferred }, "leadership moved to the preferred broker");
      } catch (error) {
        this.#wasFull = false;
        const delayMs = Math.min(
          (this.#failures.get(replicaSetId)?.delayMs ?? this.#settings.retryMsMin / 2) * 2,
          this.#settings.retryMsMax,
        );
        this.#failures.set(replicaSetId, { delayMs, untilMs: clock.monotonicMs() + delayMs });
        logger.info(
          { ...at, to: preferred, why: toQuireError(error).message, retryInMs: delayMs },
          "could not move leadership to the preferred broker",
        );
      }
    }
    return checkAgain || transfers.length > 0;
  }

  /** Plans again without the brokers that turn out to be starting. */
  async #plan(): Promise<TransferPlan> {
    const starting = new Set<NodeId>();
    for (;;) {
      const plan = planTransfers(this.#misplaced(starting), this.#settings);
      const before = starting.size;
      for (const broker of new Set(plan.transfers.map(({ preferred }) => preferred)))
        if (await this.#options.isStarting?.(broker)) starting.add(broker);
      if (starting.size === before) return plan;
    }
  }

  #shortUntilMs(id: ReplicaSetId, topic: string, brokers: Pick<Misplaced, "leader" | "preferred">): number {
    const { view, clock, hasShortLog } = this.#options;
    if (hasShortLog?.(topic, brokers) !== true || view.diskHealthOf(brokers.leader) !== "healthy") return 0;
    const sinceMs = this.#shortSinceMs.getOrInsertComputed(id, () => clock.monotonicMs());
    return sinceMs + SHORT_LOG_MS;
  }

  *#misplaced(starting: ReadonlySet<NodeId>): Iterable<Misplaced> {
    const { view, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    for (const replicaSetId of view.misplaced()) {
      const found = view.partitionOf(replicaSetId);
      const preferred = found?.partition.replicas[0]?.nodeId;
      const leader = view.leader(replicaSetId)?.nodeId;
      if (found === undefined || preferred === undefined || leader === undefined) continue;
      if (view.broker(preferred)?.state !== undefined) continue;
      const untilMs = Math.max(
        this.#failures.get(replicaSetId)?.untilMs ?? nowMs,
        this.#shortUntilMs(replicaSetId, found.topic.name, { leader, preferred }),
      );
      const mayLead = isFit(view, preferred) && !starting.has(preferred);
      yield {
        at: { topic: found.topic.name, partition: found.partition.partition },
        replicaSetId,
        leader,
        preferred,
        ledForMs: view.ledForMs(replicaSetId),
        preferredAliveForMs: view.aliveForMs(preferred),
        holdMs: mayLead ? untilMs - nowMs : Number.POSITIVE_INFINITY,
      };
    }
  }
}
