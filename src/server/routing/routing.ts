import type { Permission } from "../../base/access/access.js";
import { WRITER_OWNER } from "../../base/access/producer-owner.js";
import { type Clock, type ClusterTime, type Metrics, noOpMetrics, type Random } from "../../base/ports.js";
import type { Scheduler } from "../../base/scheduler/scheduler.js";
import type { DataPlane } from "../../core/broker/data-plane-port.js";
import type { GroupCoordinator } from "../../core/broker/groups/group-coordinator.js";
import type { LocalQueues } from "../../core/broker/queues/local-queues.js";
import type { LocalTransactions } from "../../core/broker/transactions/local-transactions.js";
import { InflightBytes } from "../../core/broker/write/inflight-bytes.js";
import type { AccessAdmin } from "../../core/cluster/access-info.js";
import type { GroupsAdmin, GroupsView } from "../../core/cluster/group-info.js";
import type { QueuesAdmin } from "../../core/cluster/queue-info.js";
import type { ClusterAdmin, ClusterView } from "../../core/cluster/view.js";
import type { Audit } from "../security/audit.js";
import { AuthorRights } from "../security/author-rights.js";
import type { RuleWaivers } from "../security/rule-waivers.js";
import { AccessCatchUp } from "./access-catch-up.js";
import { type AskFenceDistances, defineFenceDistances } from "./find-waits.js";
import { Forwarder } from "./forwarder.js";
import { type AskFence, defineAskFence } from "./growth/ask-fence.js";
import { type ControllerCalls, defineControllerCalls } from "./operations/controller-calls.js";
import type { OperationsAdmin } from "./operations/operations-admin.js";
import type { Dial } from "./peers/lines.js";
import { type DialPipe, Peers } from "./peers/peers.js";
import { ProducerIds } from "./producer-ids.js";
import { defineQueueCalls, type QueueCalls } from "./queues/queue-calls.js";
import type { ConnectBroker } from "./remote-broker.js";
import { defineMemberLines } from "./streams/consume/member-lines.js";
import { Feeds } from "./streams/follow/feeds.js";
import type { RemoteReads } from "./streams/follow/partition-read.js";
import type { OpenWorkChannel } from "./streams/work/work-channel.js";
import { Writer, type WriterSettings } from "./streams/write/writer.js";
import { TopicLookup } from "./topic-lookup.js";
import { BrokerTraffic } from "./traffic/broker-traffic.js";
import { defineTransactionCalls, type TransactionCalls } from "./transactions/transaction-calls.js";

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
  /** Present unless `auth.strictRules` is set. */
  readonly waivers?: RuleWaivers | undefined;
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

export interface RoutingOptions {
  readonly connect: ConnectBroker;
  readonly dialPipe: DialPipe;
  readonly remoteReads: RemoteReads;
  /** The maximum time that a request waits for a leader. It waits less if its deadline is earlier. */
  readonly leaderWaitMsMax: number;
  readonly forwardedBytesMax: number;
  readonly openWorkChannel: OpenWorkChannel;
  readonly writes: WriterSettings;
}

export function createRouting(
  broker: LocalBroker,
  { connect, dialPipe, remoteReads, leaderWaitMsMax, forwardedBytesMax, writes, openWorkChannel }: RoutingOptions,
): Routing {
  const {
    view,
    admin,
    dataPlane,
    groups,
    groupsAdmin,
    coordinator,
    queues,
    queuesAdmin,
    transactions,
    accessAdmin,
    clock,
    time,
    random,
  } = broker;
  const topicLookup = new TopicLookup({ view, clock, connect });
  const forwarder = new Forwarder({ view, clock, connect, topicLookup, leaderWaitMsMax });
  const peers = new Peers({ view, clock, forwarder, dialPipe });
  const routing: Routing = {
    view,
    admin,
    dataPlane,
    groups,
    groupsAdmin,
    coordinator,
    queues,
    queuesAdmin,
    transactions,
    accessAdmin,
    operationsAdmin: broker.operationsAdmin,
    clock,
    scheduler: broker.scheduler,
    time,
    random,
    administrators: broker.administrators ?? [],
    brokerMetrics: broker.brokerMetrics ?? noOpMetrics,
    waivers: broker.waivers,
    toDeleteTopic: broker.toDeleteTopic,
    authorRights: new AuthorRights({
      view,
      clock,
      administrators: broker.administrators ?? [],
      audit: broker.audit,
      waivers: broker.waivers,
      metrics: broker.brokerMetrics ?? noOpMetrics,
    }),
    feeds: new Feeds({ view, dataPlane, clock, random, remoteReads }),
    topicLookup,
    accessCatchUp: new AccessCatchUp({ view, clock, accessAdmin, forwarder }),
    forwarder,
    peers,
    traffic: new BrokerTraffic({ clock, peers, lane: () => broker.scheduler.background("statistics") }),
    get controllerCalls() {
      return controllerCalls;
    },
    get queueCalls() {
      return queueCalls;
    },
    get transactionCalls() {
      return transactionCalls;
    },
    get fenceDistances() {
      return fenceDistances;
    },
    get askFence() {
      return askFence;
    },
    get memberLines() {
      return memberLines;
    },
    openWorkChannel,
    forwardedBytes: new InflightBytes(forwardedBytesMax, clock),
    get ownProducerIds() {
      return producerIds;
    },
    writer: new Writer({ ...writes, view, clock, dataPlane, takeProducerId: () => producerIds.take(WRITER_OWNER) }),
  };
  const controllerCalls = defineControllerCalls(routing);
  const queueCalls = defineQueueCalls(routing);
  const transactionCalls = defineTransactionCalls(routing);
  const fenceDistances = defineFenceDistances(routing);
  const askFence = defineAskFence(routing);
  const memberLines = defineMemberLines(routing);
  const producerIds = new ProducerIds(routing);
  return routing;
}
