import type { Permission } from "../../base/access/access.js";
import type { Clock, ClusterTime, Metrics, Random } from "../../base/ports.js";
import type { Scheduler } from "../../base/scheduler/scheduler.js";
import type { DataPlane } from "../../core/broker/data-plane-port.js";
import type { GroupCoordinator } from "../../core/broker/groups/group-coordinator.js";
import type { LocalQueues } from "../../core/broker/queues/local-queues.js";
import type { LocalTransactions } from "../../core/broker/transactions/local-transactions.js";
import type { InflightBytes } from "../../core/broker/write/inflight-bytes.js";
import type { AccessAdmin } from "../../core/cluster/access-info.js";
import type { GroupsAdmin, GroupsView } from "../../core/cluster/group-info.js";
import type { QueuesAdmin } from "../../core/cluster/queue-info.js";
import type { ClusterAdmin, ClusterView } from "../../core/cluster/view.js";
import type { StuckClients } from "../observe/stuck-clients.js";
import type { Audit } from "../security/audit.js";
import type { AuthorRights } from "../security/author-rights.js";
import type { RuleWaivers } from "../security/rule-waivers.js";
import type { AccessCatchUp } from "./access-catch-up.js";
import type { AskFenceDistances } from "./find-waits.js";
import type { Forwarder } from "./forwarder.js";
import type { AskFence } from "./growth/ask-fence.js";
import type { ControllerCalls } from "./operations/controller-calls.js";
import type { OperationsAdmin } from "./operations/operations-admin.js";
import type { Dial } from "./peers/lines.js";
import type { Peers } from "./peers/peers.js";
import type { ProducerIds } from "./producer-ids.js";
import type { QueueCalls } from "./queues/queue-calls.js";
import type { AskParkedOffsets } from "./shown-offsets.js";
import type { Feeds } from "./streams/follow/feeds.js";
import type { OpenWorkChannel } from "./streams/work/work-channel.js";
import type { Writer } from "./streams/write/writer.js";
import type { TopicLookup } from "./topic-lookup.js";
import type { BrokerTraffic } from "./traffic/broker-traffic.js";
import type { TransactionCalls } from "./transactions/transaction-calls.js";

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
  readonly waivers?: RuleWaivers | undefined;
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
