/** Builds the routing of a broker from its components. */
import { WRITER_OWNER } from "../../base/access/producer-owner.js";
import { noOpMetrics } from "../../base/ports.js";
import { InflightBytes } from "../../core/broker/write/inflight-bytes.js";
import { AuthorRights } from "../security/author-rights.js";
import { AccessCatchUp } from "./access-catch-up.js";
import { defineFenceDistances } from "./find-waits.js";
import { Forwarder } from "./forwarder.js";
import { defineAskFence } from "./growth/ask-fence.js";
import { defineControllerCalls } from "./operations/controller-calls.js";
import { type DialPipe, Peers } from "./peers/peers.js";
import { ProducerIds } from "./producer-ids.js";
import { defineQueueCalls } from "./queues/queue-calls.js";
import type { ConnectBroker } from "./remote-broker.js";
import type { LocalBroker, Routing } from "./routing.js";
import { defineParkedOffsets } from "./shown-offsets.js";
import { defineMemberLines } from "./streams/consume/member-lines.js";
import { Feeds } from "./streams/follow/feeds.js";
import type { RemoteReads } from "./streams/follow/partition-read.js";
import type { OpenWorkChannel } from "./streams/work/work-channel.js";
import { Writer, type WriterSettings } from "./streams/write/writer.js";
import { TopicLookup } from "./topic-lookup.js";
import { BrokerTraffic } from "./traffic/broker-traffic.js";
import { defineTransactionCalls } from "./transactions/transaction-calls.js";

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
    stuckClients: broker.stuckClients,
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
    get parkedOffsets() {
      return parkedOffsets;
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
  const parkedOffsets = defineParkedOffsets(routing);
  const fenceDistances = defineFenceDistances(routing);
  const askFence = defineAskFence(routing);
  const memberLines = defineMemberLines(routing);
  const producerIds = new ProducerIds(routing);
  return routing;
}
