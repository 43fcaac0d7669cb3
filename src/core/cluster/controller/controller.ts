import { METADATA_REPLICA_SET, type NodeId } from "../../../base/ids.ts";
import type { Clock, Logger, Random } from "../../../base/ports.ts";
import type { Scheduler } from "../../../base/scheduler/scheduler.ts";
import type { ReplicaManager } from "../../replica/replica-ports.ts";
import type { AccessAdmin } from "../access-info.ts";
import type { BalanceAdmin } from "../balance-info.ts";
import type { BrokersAdmin } from "../broker-info.ts";
import type { LocalView } from "../local-view.ts";
import type { MetadataMachine } from "../metadata/metadata-machine.ts";
import type { MovesAdmin } from "../move-info.ts";
import type { ReportMoves } from "../moves/move-report.ts";
import type { QueuesAdmin } from "../queue-info.ts";
import type { SectionsAdmin } from "../section-info.ts";
import type { ClusterAdmin, TopicPartition, TopicSettings } from "../view.ts";
import { brokersAdmin, type EvacuationAdmin } from "./brokers-admin.ts";
import { groupsAdmin } from "./groups-admin.ts";
import { MetadataLeader } from "./metadata-leader.ts";
import { movesAdmin } from "./moves-admin.ts";
import { type ProducerNamesAdmin, producersAdmin } from "./producers-admin.ts";
import { queuesAdmin } from "./queues-admin.ts";
import { type QuorumAdmin, quorumAdmin } from "./quorum-admin.ts";
import { type GrowthAdmin, topicsAdmin } from "./topics-admin.ts";
import { transferLeader } from "./transfer-leader.ts";

export interface ControllerOptions {
  readonly view: LocalView;
  readonly machine: MetadataMachine;
  readonly host: Pick<ReplicaManager, "get">;
  readonly topicDefaults: TopicSettings;
  /** Whether this broker has `tiering.store`. Default: false. */
  readonly hasStore?: boolean;
  /**
   * The default for new topics. It is not in `topicDefaults`, because internal topics and those of AMQP queues do not
   * get it.
   */
  readonly localRetentionMs?: number;
  readonly reportMoves: ReportMoves;
  /** Whether a broker's disk has room for records. */
  readonly hasRoom: (broker: NodeId) => boolean;
  readonly clock: Clock;
  readonly scheduler: Pick<Scheduler, "background">;
  readonly random: Random;
  readonly logger: Logger;
}

export type Controller = ClusterAdmin &
  BrokersAdmin &
  EvacuationAdmin &
  MovesAdmin &
  GrowthAdmin &
  BalanceAdmin &
  QueuesAdmin &
  AccessAdmin &
  SectionsAdmin &
  QuorumAdmin &
  ProducerNamesAdmin &
  ReturnType<typeof groupsAdmin>;

/**
 * Creates the interface through which a broker changes the cluster. Every broker has one, but only the metadata's
 * leader accepts changes to the metadata. The other brokers refuse them.
 */
export function createController(options: ControllerOptions): Controller {
  const leader = new MetadataLeader(options);
  return {
    ...topicsAdmin(leader, options),
    ...brokersAdmin(leader, options),
    ...movesAdmin(leader, options),
    ...balanceAdmin(leader, options),
    ...producersAdmin(leader, options),
    ...groupsAdmin(leader, options),
    ...queuesAdmin(leader, options),
    ...accessAdmin(leader, options),
    ...sectionsAdmin(leader, options),
    ...quorumAdmin(leader, options.view.self),
    transferLeader: (at: TopicPartition, to: NodeId) => transferLeader(options, at, to),
  };
}

const accessAdmin = (leader: MetadataLeader, { view }: Pick<ControllerOptions, "view">): AccessAdmin => ({
  changeAccess: (command) => leader.confirmRefusals(() => leader.propose(command)),
  async newestAccessVersion() {
    await leader.check().readIndex();
    return view.access.version;
  },
});

const balanceAdmin = (leader: MetadataLeader, { machine }: Pick<ControllerOptions, "machine">): BalanceAdmin => ({
  balanceNotes: () => machine.state.sections.balance,
  changeBalanceNotes: (change) => leader.propose({ kind: "change-balance-notes", ...change }),
});

function sectionsAdmin(
  leader: MetadataLeader,
  { host, topicDefaults }: Pick<ControllerOptions, "host" | "topicDefaults">,
): SectionsAdmin {
  return {
    changeSection: async (key, decide) =>
      await leader.confirmRefusals(() => leader.proposeTo(key, decide(topicDefaults))),
    newestMetadataIndex: async () => await leader.check().readIndex(),
    appliedMetadataIndex: () => host.get(METADATA_REPLICA_SET)?.appliedIndex ?? 0,
  };
}
