import type { NodeId, ReplicaSetId } from "../base/ids.ts";
import { type Controller, createController } from "../core/cluster/controller/controller.ts";
import type { LocalView } from "../core/cluster/local-view.ts";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.ts";
import { MoveJob } from "../core/cluster/moves/move-job.ts";
import { MoveReporter } from "../core/cluster/moves/move-report.ts";
import type { Sizes } from "../core/cluster/moves/plan-evacuation.ts";
import type { OwnLeaderships } from "../core/cluster/own-leaderships.ts";
import { ProducerUses } from "../core/cluster/producer-uses.ts";
import type { Absence } from "../core/cluster/rebuild/absence.ts";
import { Reconciler } from "../core/cluster/reconciler.ts";
import { askForMoveReports } from "../core/links/ask-for-move-reports.ts";
import { ControllerGroups } from "../core/links/controller-groups.ts";
import type { LocalReplicaManager } from "../core/replica/replica-manager.ts";
import { measureCluster } from "../server/statistics/plans/measure-cluster.ts";
import type { Statistics } from "../server/statistics/statistics.ts";
import type { BrokerContext } from "./broker-context.ts";
import { CompletenessReports } from "./completeness-reports.ts";
import { diskLimitsOf } from "./create-auto-balancer.ts";
import { logSettingsOf, topicDefaultsOf } from "./topic-defaults.ts";

interface ControlPlaneParts {
  /** See `ReconcilerOptions.isHeld`. */
  readonly isHeld: (id: ReplicaSetId) => boolean;
  readonly view: LocalView;
  readonly metadata: MetadataMachine;
  readonly replicas: LocalReplicaManager;
  readonly ownLeaderships: OwnLeaderships;
  readonly hasRoomAt: (broker: NodeId) => boolean;
}

export interface ControlPlane {
  /** Starts, changes and removes the replicas of this broker according to the cluster metadata. */
  readonly reconciler: Reconciler;
  /** Changes the cluster metadata while this broker is the controller. */
  readonly controller: Controller;
  /**
   * Changes the consumer groups in the cluster metadata. If another broker is the controller, forwards the change to
   * it.
   */
  readonly groups: ControllerGroups;
  /** The named producers that have used this broker. Their names do not expire. */
  readonly producerUses: ProducerUses;
  readonly completeness: CompletenessReports;
  readonly moveReporter: MoveReporter;
  /** Starts the job that leads moves through their phases while this broker is the controller. */
  startMoveJob(statistics: Statistics): MoveJob;
  /** Returns the sizes of the partitions, and the room of the brokers that have reported it. */
  measure(statistics: Statistics): Promise<Sizes>;
  /** Returns the brokers that are down, with the state of their rebuild. */
  readonly absences: () => readonly Absence[];
}

export function createControlPlane(
  context: BrokerContext,
  { view, metadata, replicas, ownLeaderships, hasRoomAt, isHeld }: ControlPlaneParts,
): ControlPlane {
  const { self, config, peerClient, logger, fatal } = context;
  const { clock, random } = context.ports;
  const topicDefaults = topicDefaultsOf(config);
  const reconciler = new Reconciler({
    self: self.nodeId,
    incarnation: self.incarnation,
    machine: metadata,
    host: replicas,
    stored: () => replicas.stored(),
    isHeld,
    takeAwaited: () => replicas.takeAwaited(),
    logSettings: logSettingsOf(topicDefaults),
    clock,
    scheduler: context.scheduler,
    logger: logger.child({ part: "reconciler" }),
    onRemoved: (id) => ownLeaderships.removed(id),
    onReplaced: fatal,
  });
  const moveReporter = new MoveReporter(replicas, clock);
  const reportMoves = askForMoveReports({ view, local: moveReporter, peerClient });
  const options = {
    view,
    machine: metadata,
    host: replicas,
    reportMoves,
    hasRoom: hasRoomAt,
    clock,
    scheduler: context.scheduler,
    logger: logger.child({ part: "controller" }),
  };
  const controller = createController({
    ...options,
    topicDefaults,
    hasStore: config.tiering.store !== "",
    localRetentionMs: config.topics.localRetentionMs,
    random,
  });
  const measure = async (statistics: Statistics): Promise<Sizes> => {
    const { brokers, partitions, silent } = await measureCluster({
      view,
      statistics,
      diskLimits: diskLimitsOf(config),
      lane: context.scheduler.background("balancing"),
    });
    return { brokers: brokers.filter(({ nodeId }) => !silent.includes(nodeId)), partitions };
  };
  return {
    reconciler,
    controller,
    groups: new ControllerGroups({ view, local: controller, peerClient }),
    producerUses: new ProducerUses(() => metadata.state.sections.producers),
    completeness: new CompletenessReports({
      view,
      machine: metadata,
      host: replicas,
      peerClient,
      clock,
      scheduler: context.scheduler,
    }),
    moveReporter,
    startMoveJob: (statistics) => new MoveJob({ ...options, admin: controller, measure: () => measure(statistics) }),
    measure,
    // Without a controller the notes are out of date, and no rebuild can happen.
    absences: () => (view.controller === undefined ? [] : metadata.state.sections.rebuilds.absences),
  };
}
