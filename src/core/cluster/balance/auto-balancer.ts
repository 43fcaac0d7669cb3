import { toQuireError } from "../../../base/errors.ts";
import type { NodeId, ReplicaSetId } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import type { Clock, Logger, Timer } from "../../../base/ports.ts";
import { formatBytes } from "../../../base/text/format.ts";
import { allTopics, presentTopicIds } from "../all-topics.ts";
import type { BalanceAdmin } from "../balance-info.ts";
import { brokersPerMachine } from "../failure-domains.ts";
import type { MovesAdmin } from "../move-info.ts";
import { hasStalledMove } from "../moves/stalled-move.ts";
import type { ClusterView, PartitionInfo } from "../view.ts";
import type { BalanceGoal, PlannedMove } from "./balance-types.ts";
import { type DiskLimits, type DiskUse, needsRelief, roomBytesOf } from "./disk-limits.ts";

export interface AutoBalancerOptions {
  readonly view: Pick<
    ClusterView,
    "self" | "controller" | "ready" | "brokers" | "isAlive" | "topics" | "topic" | "partition" | "watch"
  >;
  readonly admin: Pick<MovesAdmin, "startMoves"> & BalanceAdmin;
  /** Measures the cluster and plans. Fails if a broker does not report its sizes. */
  readonly plan: (goal: BalanceGoal, pinned: ReadonlySet<ReplicaSetId>) => Promise<readonly PlannedMove[]>;
  /** The settings `balance.*`. */
  readonly settings: { readonly newBrokers: boolean; readonly delayMs: number; readonly fullDisks: boolean };
  readonly diskLimits: DiskLimits;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The time after which a share that had to wait is tried again, unless `delayMs` is shorter. */
const RETRY_MS = 10_000;
/** The time after which a relief that found no move is planned again. */
const RELIEF_RETRY_MS = 300_000;

/**
 * Starts moves while this broker is the controller: new brokers receive their share of the partitions, and disks that
 * fill up are relieved.
 *
 * The job never works against an operator. A share only adds to new brokers, and is given once. Partitions that were
 * placed by hand are pinned. A cancellation is noted before its moves are cancelled, so no controller restarts them.
 */
export class AutoBalancer {
  readonly #options: AutoBalancerOptions;
  readonly #unwatch: () => void;
  /** Runs only while a new broker waits. */
  #timer: Timer | undefined;
  #waiting: readonly NodeId[] = [];
  #loggedObstacle: string | undefined;
  /**
   * The brokers that needed a relief at the last measurement. A relief needs two in a row, because moved data is
   * deleted a little after its move.
   */
  #filling: ReadonlySet<NodeId> = new Set();
  /** The last plan that found no move. It is repeated after a pause, or as soon as another disk needs a relief. */
  #fruitless: { readonly brokers: readonly NodeId[]; readonly retryAtMs: number } | undefined;
  /** One plan at a time, because a plan does not know the moves of another. */
  #isBusy = false;
  #isStopped = false;

  constructor(options: AutoBalancerOptions) {
    this.#options = options;
    this.#unwatch = options.view.watch(() => this.#watchNewcomers());
    this.#watchNewcomers();
  }

  stop(): void {
    this.#isStopped = true;
    this.#unwatch();
    this.#timer?.cancel();
  }

  /**
   * Relieves the disks that need it. Takes the disks of the brokers that have reported, at the intervals of the
   * statistics. Never rejects.
   */
  async disksMeasured(disks: ReadonlyMap<NodeId, DiskUse>): Promise<void> {
    if (!this.#isInCharge || !this.#options.settings.fullDisks || this.#isBusy) return;
    this.#isBusy = true;
    try {
      await this.#relieve(disks);
    } catch (thrown) {
      this.#options.logger.warn({ why: toQuireError(thrown).message }, "could not relieve a disk; trying again");
    }
    this.#isBusy = false;
  }

  get #isInCharge(): boolean {
    const { view } = this.#options;
    return !this.#isStopped && view.ready && view.controller === view.self;
  }

  #newcomers(): NodeId[] {
    const { view, admin } = this.#options;
    const { newcomers } = admin.balanceNotes();
    return !this.#isInCharge || newcomers.size === 0
      ? []
      : view.brokers().flatMap(({ nodeId }) => (newcomers.has(nodeId) ? nodeId : []));
  }

  /** Each new broker begins the delay again, so that brokers that join one after the other share one plan. */
  #watchNewcomers(): void {
    const { settings, logger } = this.#options;
    const before = this.#waiting;
    const brokers = this.#newcomers();
    this.#waiting = brokers;
    if (brokers.length === 0) this.#timer?.cancel();
    if (brokers.every((nodeId) => before.includes(nodeId))) return;
    if (settings.newBrokers)
      logger.info(
        { brokers, delayMs: settings.delayMs },
        "new brokers receive their share of the partitions after a delay",
      );
    this.#loggedObstacle = undefined;
    this.#shareAfter(settings.newBrokers ? settings.delayMs : 0);
  }

  #shareAfter(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#options.clock.after(delayMs, () => void this.#tryToShare());
  }

  async #tryToShare(): Promise<void> {
    const { settings, logger } = this.#options;
    const timer = this.#timer;
    if (!this.#isBusy && this.#newcomers().length > 0) {
      this.#isBusy = true;
      const why = await this.#share(this.#newcomers()).catch((thrown: unknown) => toQuireError(thrown).message);
      this.#isBusy = false;
      if (why !== undefined && why !== this.#loggedObstacle)
        logger.info({ brokers: this.#waiting, why }, "new brokers wait for their share of the partitions");
      this.#loggedObstacle = why;
    }
    this.#watchNewcomers();
    if (this.#waiting.length > 0 && this.#timer === timer) this.#shareAfter(Math.min(RETRY_MS, settings.delayMs));
  }

  /** Returns why the brokers must wait, or undefined if they no longer do. */
  async #share(brokers: readonly NodeId[]): Promise<string | undefined> {
    const { admin, settings, logger } = this.#options;
    if (!settings.newBrokers) {
      // Otherwise the brokers would receive their share whenever the setting is turned on, perhaps years later.
      await admin.changeBalanceNotes({ served: brokers });
      logger.info(
        { brokers },
        "new brokers receive no existing partitions, because balance.newBrokers is off; " +
          "to move some, run: quire cluster rebalance",
      );
      return undefined;
    }
    const earlyObstacle = this.#obstacle();
    if (earlyObstacle !== undefined) return earlyObstacle;
    const moves = await this.#plan({ kind: "share", receivers: brokers });
    const obstacle = this.#obstacle();
    if (obstacle !== undefined) return obstacle;
    // The moves start before the note changes. If the controller fails in between, the next one waits for the moves,
    // and then plans the rest.
    if (!(await this.#start(moves, () => brokers.every((nodeId) => admin.balanceNotes().newcomers.has(nodeId)))))
      return "an operator has cancelled moves";
    await admin.changeBalanceNotes({ served: brokers });
    if (moves.length > 0)
      logger.info(
        { brokers, ...summaryOf(moves) },
        "started moves that give new brokers their share of the partitions",
      );
    else
      logger.info(
        { brokers },
        "no partition moves to the new brokers: they have their share, or no room on their disks",
      );
    return undefined;
  }

  #obstacle(): string | undefined {
    const { view } = this.#options;
    for (const { nodeId, state } of view.brokers()) {
      if (!view.isAlive(nodeId)) return `broker ${nodeId} is not connected`;
      if (state !== undefined) return `broker ${nodeId} is ${state}`;
    }
    return this.#moving().length > 0 ? "other moves are under way" : undefined;
  }

  #moving(): PartitionInfo[] {
    const moving: PartitionInfo[] = [];
    for (const { assignments } of allTopics(this.#options.view))
      for (const partition of assignments) if (partition.move !== undefined) moving.push(partition);
    return moving;
  }

  async #relieve(disks: ReadonlyMap<NodeId, DiskUse>): Promise<void> {
    const { view, admin, diskLimits, clock, logger } = this.#options;
    const full = new Map([...disks].filter(([, disk]) => needsRelief(disk, diskLimits)));
    const allowReliefs = [...admin.balanceNotes().declinedReliefs].filter(
      (nodeId) => disks.has(nodeId) && !full.has(nodeId),
    );
    if (allowReliefs.length > 0) await admin.changeBalanceNotes({ allowReliefs });
    const isAllowed = (nodeId: NodeId): boolean => !admin.balanceNotes().declinedReliefs.has(nodeId);
    const canReceive = (nodeId: NodeId): boolean => view.isAlive(nodeId) && disks.get(nodeId)?.refusesRecords !== true;
    const moving = full.size === 0 ? [] : this.#moving().filter((partition) => !hasStalledMove(partition, canReceive));
    const before = this.#filling;
    this.#filling = new Set(
      [...full.keys()].filter(
        (nodeId) => isAllowed(nodeId) && !moving.some((partition) => movesOff(partition, nodeId)),
      ),
    );
    const brokers = [...this.#filling].filter((nodeId) => before.has(nodeId));
    const paused =
      this.#fruitless !== undefined && clock.monotonicMs() < this.#fruitless.retryAtMs ? this.#fruitless.brokers : [];
    if (brokers.every((nodeId) => paused.includes(nodeId))) return;
    // The brokers of a machine usually share a disk, and each of them reports its whole excess.
    const sharers = brokersPerMachine(view.brokers());
    const excessBytes = new Map(
      brokers.map((nodeId) => [nodeId, -roomBytesOf(full.get(nodeId) ?? {}, diskLimits) / (sharers.get(nodeId) ?? 1)]),
    );
    const isRoomElsewhere = disks.values().some((disk) => roomBytesOf(disk, diskLimits) > 0);
    // Brokers that share one disk, as in development, have nowhere to move to. The problems of the statistics warn
    // about such a disk.
    if (!isRoomElsewhere) return;
    const moves = await this.#plan({ kind: "relieve", excessBytes });
    const fields = { brokers, percentMax: diskLimits.percentMax };
    if (moves.length === 0) {
      this.#fruitless = { brokers, retryAtMs: clock.monotonicMs() + RELIEF_RETRY_MS };
      logger.warn(
        fields,
        "a disk is nearly full, but none of its replicas can move to a broker with room; " +
          "add a broker, or shorten retention",
      );
    } else if (await this.#start(moves, () => brokers.every(isAllowed))) {
      this.#filling = new Set();
      logger.info({ ...fields, ...summaryOf(moves) }, "started moves that relieve a nearly full disk");
    }
  }

  /**
   * Reads the ids of the topics first, so that the controller refuses the moves of a topic that is deleted and created
   * again during the planning.
   */
  async #plan(goal: BalanceGoal): Promise<PlannedMove[]> {
    const { view, admin, plan } = this.#options;
    const idOf = presentTopicIds(view);
    const moves = await plan(goal, admin.balanceNotes().pinned);
    return moves.map((move) => ({ ...move, topicId: idOf(move.topic) }));
  }

  /**
   * Starts the moves whose partitions nobody has changed since the plan was made. Returns false if the moves were no
   * longer wanted before all had started.
   */
  async #start(moves: readonly PlannedMove[], isWanted: () => boolean): Promise<boolean> {
    const { view, admin } = this.#options;
    const isUnchanged = (move: PlannedMove): boolean => {
      const info = view.partition(move);
      if (info === undefined || info.move !== undefined || admin.balanceNotes().pinned.has(info.replicaSetId))
        return false;
      return info.replicas.map(({ nodeId }) => nodeId).join() === move.present.join();
    };
    for (let first = 0; first < moves.length; first += limits.movesPerRequest) {
      if (this.#isStopped || !isWanted()) return false;
      const part = moves.slice(first, first + limits.movesPerRequest).filter(isUnchanged);
      if (part.length > 0)
        await admin.startMoves(
          part.map(({ topic, topicId, partition, target }) => ({ topic, topicId, partition, target })),
        );
    }
    return true;
  }
}

const movesOff = ({ replicas, move }: PartitionInfo, nodeId: NodeId): boolean =>
  move !== undefined &&
  !move.target.includes(nodeId) &&
  [...replicas, ...move.leaving].some((replica) => replica.nodeId === nodeId);

const summaryOf = (moves: readonly PlannedMove[]): { readonly moves: number; readonly size: string } => ({
  moves: moves.length,
  size: formatBytes(moves.reduce((sum, { bytes }) => sum + bytes, 0)),
});
