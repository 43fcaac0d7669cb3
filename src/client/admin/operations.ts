import { type BrokerStateName, brokerStateNumber } from "../../base/cluster/broker-state.ts";
import type { RequestedVerification, VerificationStatus } from "../../base/cluster/verification-status.ts";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { limits as bounds } from "../../base/limits.ts";
import type { Clock } from "../../base/ports.ts";
import { Backoff } from "../../base/retry.ts";
import { shown } from "../../base/shown.ts";
import { anySignal, pause } from "../../base/waiting.ts";
import type { PartitionTargetMessage, PlanMovesRequest } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { UnaryMethod } from "../../wire/method.ts";
import { operationsService, statisticsService } from "../../wire/services.ts";
import { type CallLimits, LIMIT_NAMES } from "../connection/calls.ts";
import type { Metadata } from "../connection/metadata.ts";
import { checkNames, refuse } from "../options/option-checks.ts";
import { clusterStatistics } from "./cluster-statistics.ts";
import {
  type BrokerProgress,
  brokerProgress,
  type MoveDescription,
  type MoveList,
  type MovePlan,
  type MoveTotals,
  moveDescription,
  movePlan,
  moveTotals,
  type PartitionTarget,
} from "./move-description.ts";

/** Without `topic`, all moves are selected. */
export interface MoveSelection {
  readonly topic?: string;
  /** Selects one partition of `topic`. */
  readonly partition?: number;
}

export interface PlanOptions extends CallLimits {
  /** The throttle for which the time is estimated. Default: the present one. */
  readonly bytesPerSecond?: number;
}

export interface SuccessorOption {
  /** The node id of the broker that receives the replicas. Default: they are spread over the other brokers. */
  readonly successor?: number;
}

export interface RemovalOptions extends SuccessorOption {
  /**
   * Allows a removal after which there are fewer machines or racks than replicas, so that several replicas fail
   * together. Default: false.
   */
  readonly allowFewerDomains?: boolean;
}

/**
 * A wait has no time limit, and continues through failures of brokers. `timeoutMs` limits only each of its requests.
 */
export interface WaitOptions<Progress> extends CallLimits {
  /** Called at least every second while the wait continues and the cluster answers. */
  readonly onProgress?: (progress: Progress) => void;
  /** Called when a request has failed, for example during the election of a controller. The wait continues. */
  readonly onError?: (error: QuireError) => void;
}

export interface BrokerVerification {
  readonly nodeId: number;
  /** Undefined while the broker does not report, for example because it is down. */
  readonly verification: VerificationStatus | undefined;
}

const SELECTION_NAMES = ["topic", "partition", ...LIMIT_NAMES];
const WAIT_NAMES = ["onProgress", "onError", ...LIMIT_NAMES];
const POLL_MS_MIN = 50;
const POLL_MS_MAX = 1_000;

/**
 * Drains and removes brokers, and moves partitions. A change resolves when the cluster has stored it. The cluster then
 * carries it out, even if this client or the controller ends; `waitForBroker` and `waitForMoves` wait for that. All
 * methods can be repeated without harm.
 */
export class Operations {
  readonly #metadata: Metadata;
  readonly #adminTimeoutMs: number;
  readonly #clock: Clock;
  readonly #closing: AbortSignal;

  /** @internal */
  constructor(metadata: Metadata, adminTimeoutMs: number, clock: Clock, closing: AbortSignal) {
    this.#metadata = metadata;
    this.#adminTimeoutMs = adminTimeoutMs;
    this.#clock = clock;
    this.#closing = closing;
  }

  /**
   * Moves the leaderships of a broker to others, until `resumeBroker`. The broker keeps its replicas.
   *
   * @throws QuireError BROKER_NOT_FOUND
   */
  drainBroker(nodeId: number, limits: CallLimits = {}): Promise<void> {
    return this.#setState(nodeId, "drained", {}, limits);
  }

  /** Ends a drain, or cancels a removal. Replicas that have moved do not return. @throws QuireError BROKER_NOT_FOUND */
  resumeBroker(nodeId: number, limits: CallLimits = {}): Promise<void> {
    return this.#setState(nodeId, "active", {}, limits);
  }

  /**
   * Moves all replicas of a broker to others, and then removes it from the cluster. The broker need not be running.
   * Does nothing if the cluster has no such broker.
   *
   * @throws QuireError NOT_ENOUGH_BROKERS if a topic needs the broker, its machine or its rack; INVALID_FIELD for an
   *   unfit successor
   */
  async removeBroker(nodeId: number, options: RemovalOptions & CallLimits = {}): Promise<void> {
    checkNames("removeBroker", options, ["successor", "allowFewerDomains", ...LIMIT_NAMES]);
    try {
      await this.#setState(nodeId, "leaving", options, options);
    } catch (error) {
      if (
        !(error instanceof QuireError) ||
        error.reason !== "BROKER_NOT_FOUND" ||
        (await this.broker(nodeId, options)).state !== "removed"
      )
        throw error;
    }
  }

  /** Returns the state of a broker, and the progress of its drain or removal. */
  async broker(nodeId: number, limits: CallLimits = {}): Promise<BrokerProgress> {
    return brokerProgress(
      nodeId,
      await this.#call(operationsService.GetBrokerState, { nodeId: whole("nodeId", nodeId, 1) }, limits),
    );
  }

  /**
   * Waits until a drained broker leads only partitions that no other broker can lead, or until a leaving broker is
   * removed and may be switched off. Also resolves if the broker is active, for example because somebody has resumed
   * it, so check the returned state.
   */
  async waitForBroker(nodeId: number, options: WaitOptions<BrokerProgress> = {}): Promise<BrokerProgress> {
    checkNames("waitForBroker", options, WAIT_NAMES);
    const isDone = ({ state, leaders, keptLeaders }: BrokerProgress): boolean =>
      state !== "leaving" && (state !== "drained" || leaders === keptLeaders);
    return await this.#poll(() => this.broker(nodeId, options), isDone, options);
  }

  /**
   * Returns few moves that spread bytes, replicas and preferred leaders evenly, and each partition over the racks.
   * Changes nothing.
   */
  planRebalance(options: PlanOptions = {}): Promise<MovePlan> {
    return this.#plan({ rebalance: {} }, options);
  }

  /** Returns the bytes and the time of `removeBroker`, or throws its refusal. Changes nothing. */
  async planRemoval(nodeId: number, options: RemovalOptions & PlanOptions = {}): Promise<MovePlan> {
    return await this.#plan({ removal: { nodeId: whole("nodeId", nodeId, 1), ...removalFields(options) } }, options);
  }

  /**
   * Returns the bytes and the time of one move. Changes nothing.
   *
   * @throws QuireError TOPIC_NOT_FOUND, PARTITION_NOT_FOUND, INVALID_FIELD
   */
  async planMove(move: PartitionTarget, options: PlanOptions = {}): Promise<MovePlan> {
    return await this.#plan({ move: targetMessage(move) }, options);
  }

  /**
   * Returns the bytes and the time of `Topic.update({ replicas })`. Changes nothing.
   *
   * @throws QuireError TOPIC_NOT_FOUND
   */
  async planReplicas(topic: string, replicas: number, options: PlanOptions = {}): Promise<MovePlan> {
    return await this.#plan({ replicaCount: { topic, replicas: whole("replicas", replicas, 1) } }, options);
  }

  /**
   * Moves partitions to other brokers. A move replaces the earlier move of its partition. With `pin`, the cluster's
   * automatic moves leave these partitions alone from now on; a later move without `pin` ends that. More than 1,000
   * moves take several requests, so a failure can leave some of them started.
   *
   * @throws QuireError TOPIC_NOT_FOUND, PARTITION_NOT_FOUND, INVALID_FIELD
   */
  async startMoves(
    moves: readonly PartitionTarget[],
    options: CallLimits & { readonly pin?: boolean } = {},
  ): Promise<void> {
    checkNames("startMoves", options, ["pin", ...LIMIT_NAMES]);
    const messages = moves.map(targetMessage);
    for (let first = 0; first < messages.length; first += bounds.movesPerRequest) {
      await this.#call(
        operationsService.StartMoves,
        { moves: messages.slice(first, first + bounds.movesPerRequest), pin: options.pin === true },
        options,
      );
    }
  }

  /** Returns the moves that are not complete. `limit` is the maximum number in the list; default 1,000. */
  async moves(options: MoveSelection & CallLimits & { readonly limit?: number } = {}): Promise<MoveList> {
    checkNames("moves", options, ["limit", ...SELECTION_NAMES]);
    const limit = whole("limit", options.limit ?? bounds.pageSize, 1);
    const moves: MoveDescription[] = [];
    for (let pageToken = ""; ;) {
      const request = { ...selectionOf(options), pageSize: Math.min(bounds.pageSize, limit - moves.length), pageToken };
      const page = await this.#call(operationsService.ListMoves, request, options);
      moves.push(...page.moves.map(moveDescription));
      if (page.nextPageToken === "" || moves.length >= limit)
        return { moves, totals: moveTotals(page.totals), bytesPerSecond: page.bytesPerSecond };
      pageToken = page.nextPageToken;
    }
  }

  /** Waits until the selected moves are complete or cancelled. */
  async waitForMoves(options: MoveSelection & WaitOptions<MoveTotals> = {}): Promise<void> {
    checkNames("waitForMoves", options, [...WAIT_NAMES, "topic", "partition"]);
    const request = { ...selectionOf(options), pageSize: 1 };
    const ask = async (): Promise<MoveTotals> =>
      moveTotals((await this.#call(operationsService.ListMoves, request, options)).totals);
    await this.#poll(ask, ({ moves }) => moves === 0, options);
  }

  /**
   * Cancels the moves of a topic or a partition, or all moves. A move continues if it is switching, takes a replica
   * from a leaving broker, or changes the number of replicas. The cluster does not start cancelled moves again by
   * itself.
   */
  async cancelMoves(
    selection: "all" | (MoveSelection & { readonly topic: string }),
    limits: CallLimits = {},
  ): Promise<{ readonly cancelled: number; readonly continuing: number }> {
    if (selection !== "all") checkNames("cancelMoves", selection, ["topic", "partition"]);
    const { cancelled, continuing } = await this.#call(
      operationsService.CancelMoves,
      selection === "all" ? { all: true } : selectionOf(selection),
      limits,
    );
    return { cancelled, continuing };
  }

  /**
   * Limits the bytes per second that each broker sends to new replicas, for present and future moves. 0 means no
   * throttle: moves then slow down only while producers' batches are late.
   */
  async throttleMoves(bytesPerSecond: number, limits: CallLimits = {}): Promise<void> {
    await this.#call(
      operationsService.ThrottleMoves,
      { bytesPerSecond: whole("bytesPerSecond", bytesPerSecond, 0, Number.MAX_SAFE_INTEGER) },
      limits,
    );
  }

  /**
   * Lets the given brokers, or all, read their stored data now and repair damage. A cycle that is running ends first.
   * A broker that does not answer has an `error` in the result. `Statistics.cluster` shows the progress.
   *
   * @throws QuireError BROKER_NOT_FOUND
   */
  async startVerification(
    options: CallLimits & { readonly brokers?: readonly number[] } = {},
  ): Promise<readonly RequestedVerification[]> {
    checkNames("startVerification", options, ["brokers", ...LIMIT_NAMES]);
    const nodeIds = (options.brokers ?? []).map((nodeId) => whole("brokers", nodeId, 1));
    return (await this.#call(operationsService.StartVerification, { nodeIds }, options)).brokers;
  }

  /**
   * Waits until the cycles that `startVerification` has started have ended, and returns the state of their brokers.
   * Check `damagedFiles` there. `onProgress` gets the brokers that have not finished.
   */
  async waitForVerification(
    requested: readonly RequestedVerification[],
    options: WaitOptions<readonly BrokerVerification[]> = {},
  ): Promise<readonly BrokerVerification[]> {
    checkNames("waitForVerification", options, WAIT_NAMES);
    const cycles = new Map(requested.filter(({ cycle }) => cycle > 0).map(({ nodeId, cycle }) => [nodeId, cycle]));
    let brokers: readonly BrokerVerification[] = [];
    const askUnfinished = async (): Promise<readonly BrokerVerification[]> => {
      const all = clusterStatistics(await this.#call(statisticsService.GetClusterStatistics, {}, options)).brokers;
      brokers = all
        .filter(({ nodeId }) => cycles.has(nodeId))
        .map(({ nodeId, verification }) => ({ nodeId, verification }));
      return brokers.filter(
        ({ nodeId, verification }) => (verification?.last?.number ?? 0) < (cycles.get(nodeId) ?? 0),
      );
    };
    await this.#poll(askUnfinished, (unfinished) => unfinished.length === 0, options);
    return brokers;
  }

  async #setState(nodeId: number, state: BrokerStateName, removal: RemovalOptions, limits: CallLimits): Promise<void> {
    await this.#call(
      operationsService.SetBrokerState,
      { nodeId: whole("nodeId", nodeId, 1), state: brokerStateNumber(state), ...removalFields(removal) },
      limits,
    );
  }

  async #plan(goal: Init<PlanMovesRequest>, options: PlanOptions): Promise<MovePlan> {
    const { bytesPerSecond } = options;
    if (bytesPerSecond !== undefined) whole("bytesPerSecond", bytesPerSecond, 0, Number.MAX_SAFE_INTEGER);
    return movePlan(await this.#call(operationsService.PlanMoves, { ...goal, bytesPerSecond }, options));
  }

  async #call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Init<Request>,
    { timeoutMs, signal }: CallLimits,
  ): Promise<Response> {
    return await this.#metadata.calls.call(method, request, {
      timeoutMs: timeoutMs ?? this.#adminTimeoutMs,
      ...(signal !== undefined && { signal }),
    });
  }

  async #poll<Progress>(
    ask: () => Promise<Progress>,
    isDone: (progress: Progress) => boolean,
    options: WaitOptions<Progress>,
  ): Promise<Progress> {
    const ended = anySignal(options.signal, this.#closing);
    const backoff = new Backoff(POLL_MS_MIN, POLL_MS_MAX);
    for (;;) {
      const outcome = await ask().catch(toQuireError);
      options.signal?.throwIfAborted();
      if (outcome instanceof QuireError) {
        if (outcome.retry === "never") throw outcome;
        options.onError?.(outcome);
      } else if (isDone(outcome)) return outcome;
      else options.onProgress?.(outcome);
      await pause(this.#clock, backoff.next(), ended);
    }
  }
}

/**
 * Refuses a number that the request would change, because protobuf drops fractions and high bits.
 *
 * @throws QuireError INVALID_SETTING
 */
function whole(name: string, value: number, min: number, max = 2 ** 31 - 1): number {
  if (!Number.isInteger(value) || value < min || value > max)
    refuse(name, `${name} is ${shown(value)}; use a whole number from ${min} to ${max}`);
  return value;
}

const removalFields = ({
  successor,
  allowFewerDomains,
}: RemovalOptions): { readonly successorNodeId: number; readonly allowFewerDomains: boolean } => ({
  successorNodeId: successor === undefined ? 0 : whole("successor", successor, 1),
  allowFewerDomains: allowFewerDomains === true,
});

const selectionOf = ({
  topic = "",
  partition,
}: MoveSelection): { readonly topic: string; readonly partition: number | undefined } => ({
  topic,
  partition: partition === undefined ? undefined : whole("partition", partition, 0),
});

const targetMessage = ({ topic, topicId = "", partition, target }: PartitionTarget): PartitionTargetMessage => ({
  topic,
  topicId,
  partition: whole("partition", partition, 0),
  targetNodeIds: target.map((nodeId) => whole("target", nodeId, 1)),
});
