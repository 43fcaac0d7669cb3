import { toQuireError } from "../../../base/errors.ts";
import type { NodeId, ReplicaSetId } from "../../../base/ids.ts";
import type { Timer } from "../../../base/ports.ts";
import { COORDINATOR_REPLICAS, INTERNAL_TOPICS } from "../../../base/topics/coordinator-topic.ts";
import type { Controller, ControllerOptions } from "../controller/controller.ts";
import { MetadataLeader } from "../controller/metadata-leader.ts";
import { MOVES_PER_COMMAND } from "../controller/moves-admin.ts";
import { countMachines } from "../failure-domains.ts";
import { pausedRebuilds } from "../rebuild/paused-rebuilds.ts";
import { currentEvacuation } from "./current-plan.ts";
import { collectReports } from "./move-report.ts";
import type { Sizes } from "./plan-evacuation.ts";
import { type MovingPartition, needsReport, planSteps } from "./plan-steps.ts";

export interface MoveJobOptions
  extends Pick<
    ControllerOptions,
    "view" | "machine" | "host" | "clock" | "logger" | "reportMoves" | "hasRoom" | "scheduler"
  > {
  readonly admin: Pick<Controller, "evacuate" | "updateTopic">;
  /** Returns the sizes of the partitions, and the room of the brokers that have reported it. */
  readonly measure?: () => Promise<Sizes>;
}

/**
 * The pause between two rounds. Each round changes the metadata at most twice, and clients get a changed topic as a
 * whole.
 */
const ROUND_MS = 200;

/**
 * Leads moves through their phases, and starts those that nobody has to ask for. Exists on every broker, but works only
 * on the controller. All progress is in the metadata, so the next controller continues where this one has ended. Sets
 * no timer while nothing has to move.
 */
export class MoveJob {
  readonly #options: MoveJobOptions;
  readonly #leader: MetadataLeader;
  readonly #unwatch: () => void;
  #timer: Timer | undefined;
  #isBusy = false;
  #isStopped = false;
  #lastFailure: string | undefined;

  constructor(options: MoveJobOptions) {
    this.#options = options;
    this.#leader = new MetadataLeader(options);
    this.#unwatch = options.view.watch(() => this.#arm());
    this.#arm();
  }

  stop(): void {
    this.#isStopped = true;
    this.#unwatch();
    this.#timer?.cancel();
  }

  #arm(): void {
    if (this.#isStopped || this.#isBusy || this.#timer !== undefined || !this.#hasWork()) return;
    this.#timer = this.#options.clock.after(ROUND_MS, () => {
      this.#timer = undefined;
      this.#isBusy = true;
      void this.#round().then(() => {
        this.#isBusy = false;
        this.#arm();
      });
    });
  }

  #hasWork(): boolean {
    const { view, machine } = this.#options;
    if (view.controller !== view.self) return false;
    return (
      machine.state.sections.topics.moving.size > 0 ||
      view.brokers().some(({ state }) => state === "leaving") ||
      INTERNAL_TOPICS.some((topic) => this.#lacksCoordinatorReplicas(topic))
    );
  }

  /** Users cannot change an internal topic, which was created with as many replicas as the cluster had machines. */
  #lacksCoordinatorReplicas(topic: string): boolean {
    const { view, hasRoom } = this.#options;
    if ((view.topic(topic)?.replicas ?? COORDINATOR_REPLICAS) >= COORDINATOR_REPLICAS) return false;
    return (
      countMachines(
        view.brokers().filter(({ nodeId, state }) => state !== "leaving" && view.isAlive(nodeId) && hasRoom(nodeId)),
      ) >= COORDINATOR_REPLICAS
    );
  }

  async #round(): Promise<void> {
    const { view, admin, logger } = this.#options;
    try {
      this.#leader.check();
      await this.#advance();
      await this.#evacuate();
      for (const topic of INTERNAL_TOPICS)
        if (this.#lacksCoordinatorReplicas(topic)) await admin.updateTopic(topic, { replicas: COORDINATOR_REPLICAS });
      this.#lastFailure = undefined;
    } catch (error) {
      const { message } = toQuireError(error);
      if (message !== this.#lastFailure && view.controller === view.self)
        logger.warn({ why: message }, "could not advance the moves yet; trying again");
      this.#lastFailure = message;
    }
  }

  async #evacuate(): Promise<void> {
    const { admin, measure } = this.#options;
    // A measurement asks all brokers, and most rounds have no move to start.
    if ((await currentEvacuation(this.#options)).length === 0) return;
    const sizes = await measure?.();
    if (!this.#isStopped) await admin.evacuate(sizes);
  }

  async #advance(): Promise<void> {
    const { view, machine, reportMoves, hasRoom, logger } = this.#options;
    // The moves are read before the reports are collected. A step for a move that changes meanwhile is ignored.
    const moving = this.#moving();
    const asked = moving.filter(needsReport).map(({ partition }) => partition.replicaSetId);
    const reports = await collectReports({ view, reportMoves }, asked);
    const hasLeader = (id: ReplicaSetId): boolean => view.leader(id) !== undefined;
    const isAlive = (nodeId: NodeId): boolean => view.isAlive(nodeId);
    const evidence = { reports, hasLeader, isAlive, hasRoom, isPaused: pausedRebuilds(view) };
    const steps = planSteps(moving, evidence).slice(0, MOVES_PER_COMMAND);
    if (steps.length === 0 || this.#isStopped) return;
    await this.#leader.propose({ kind: "advance-moves", steps });
    if (machine.state.sections.topics.moving.size === 0) logger.info({}, "all moves are complete");
  }

  #moving(): MovingPartition[] {
    const { topics } = this.#options.machine.state.sections;
    return [...topics.moving].flatMap((id) => {
      const found = topics.partitionOf(id);
      const move = found?.partition.move;
      return found === undefined || move === undefined
        ? []
        : { partition: found.partition, move, quorums: found.topic };
    });
  }
}
