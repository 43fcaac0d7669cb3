import type { Permission } from "../../base/access/access.ts";
import type { Clock, ClusterTime, Metrics, Random } from "../../base/ports.ts";
import type { Scheduler } from "../../base/scheduler/scheduler.ts";
import type { DataPlane } from "../../core/broker/data-plane-port.ts";
import type { GroupCoordinator } from "../../core/broker/groups/group-coordinator.ts";
import type { LocalQueues } from "../../core/broker/queues/local-queues.ts";
import type { LocalTransactions } from "../../core/broker/transactions/local-transactions.ts";
import type { InflightBytes } from "../../core/broker/write/inflight-bytes.ts";
import type { AccessAdmin } from "../../core/cluster/access-info.ts";
import type { GroupsAdmin, GroupsView } from "../../core/cluster/group-info.ts";
import type { QueuesAdmin } from "../../core/cluster/queue-info.ts";
import type { ClusterAdmin, ClusterView } from "../../core/cluster/view.ts";
import type { StuckClients } from "../observe/stuck-clients.ts";
import type { Audit } from "../security/audit.ts";
import type { AuthorRights } from "../security/author-rights.ts";
import type { AccessCatchUp } from "./access-catch-up.ts";
import type { AskFenceDistances } from "./find-waits.ts";
import type { Forwarder } from "./forwarder.ts";
import type { AskFence } from "./growth/ask-fence.ts";
import type { ControllerCalls } from "./operations/controller-calls.ts";
import type { OperationsAdmin } from "./operations/operations-admin.ts";
import type { Dial } from "./peers/lines.ts";
import type { Peers } from "./peers/peers.ts";
import type { ProducerIds } from "./producer-ids.ts";
import type { QueueCalls } from "./queues/queue-calls.ts";
import type { AskParkedOffsets } from "./shown-offsets.ts";
import type { Feeds } from "./streams/follow/feeds.ts";
import type { OpenWorkChannel } from "./streams/work/work-channel.ts";
import type { Writer } from "./streams/write/writer.ts";
import type { TopicLookup } from "./topic-lookup.ts";
import type { BrokerTraffic } from "./traffic/broker-traffic.ts";
import type { TransactionCalls } from "./transactions/transaction-calls.ts";

/** The components of this broker that are needed to answer requests. */
export interface LocalBroker {
  readonly view: ClusterView;
  readonly admin: ClusterAdmin;
  readonly dataPlane: DataPlane;
  readonly groups: GroupsView;
  readonly groupsAdmin: GroupsAdmin;
  readonly coordinator: GroupCoordinator;
  readonly queues: LocalQueues;
  readonly queuesAdmin: QueuesAdmin;
  readonly transactions: LocalTransactions;
  readonly accessAdmin: AccessAdmin;
  readonly operationsAdmin: OperationsAdmin;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly time: ClusterTime;
  readonly random: Random;
  /** The users of `auth.administrators`. */
  readonly administrators?: readonly string[];
  readonly brokerMetrics?: Metrics;
  readonly audit?: Audit | undefined;
  readonly stuckClients?: StuckClients | undefined;
  /** See `RunningProtocol.toDeleteTopic`. */
  readonly toDeleteTopic?: ((topic: string) => readonly Permission[]) | undefined;
}

/** This broker and its access to other brokers: the first argument of most functions in this folder. */
export interface Routing extends LocalBroker {
  readonly brokerMetrics: Metrics;
  readonly authorRights: AuthorRights;
  readonly forwarder: Forwarder;
  readonly peers: Peers;
  readonly controllerCalls: ControllerCalls;
  readonly queueCalls: QueueCalls;
  readonly transactionCalls: TransactionCalls;
  readonly fenceDistances: AskFenceDistances;
  readonly parkedOffsets: AskParkedOffsets;
  readonly askFence: AskFence;
  /** Opens the line of a group member to its coordinator. */
  readonly memberLines: Dial;
  readonly feeds: Feeds;
  readonly traffic: BrokerTraffic;
  readonly topicLookup: TopicLookup;
  readonly accessCatchUp: AccessCatchUp;
  /** Limits the total size of the batches in forwarded requests that are still unanswered. */
  readonly forwardedBytes: InflightBytes;
  /** The ids of the producers that this broker runs itself. */
  readonly ownProducerIds: ProducerIds;
  readonly writer: Writer;
  readonly openWorkChannel: OpenWorkChannel;
}
