/** Builds the routing of a broker from its components. */
import { WRITER_OWNER } from "../../base/access/producer-owner.ts";
import { noOpMetrics } from "../../base/ports.ts";
import { InflightBytes } from "../../core/broker/write/inflight-bytes.ts";
import { AuthorRights } from "../security/author-rights.ts";
import { AccessCatchUp } from "./access-catch-up.ts";
import { defineFenceDistances } from "./find-waits.ts";
import { Forwarder } from "./forwarder.ts";
import { defineAskFence } from "./growth/ask-fence.ts";
import { defineControllerCalls } from "./operations/controller-calls.ts";
import { type DialPipe, Peers } from "./peers/peers.ts";
import { ProducerIds } from "./producer-ids.ts";
import { defineQueueCalls } from "./queues/queue-calls.ts";
import type { ConnectBroker } from "./remote-broker.ts";
import type { LocalBroker, Routing } from "./routing.ts";
import { defineParkedOffsets } from "./shown-offsets.ts";
import { defineMemberLines } from "./streams/consume/member-lines.ts";
import { Feeds } from "./streams/follow/feeds.ts";
import type { RemoteReads } from "./streams/follow/partition-read.ts";
import type { OpenWorkChannel } from "./streams/work/work-channel.ts";
import { Writer, type WriterSettings } from "./streams/write/writer.ts";
import { TopicLookup } from "./topic-lookup.ts";
import { BrokerTraffic } from "./traffic/broker-traffic.ts";
import { defineTransactionCalls } from "./transactions/transaction-calls.ts";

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
    stuckClients: broker.stuckClients,
    toDeleteTopic: broker.toDeleteTopic,
    authorRights: new AuthorRights({
      view,
      clock,
      administrators: broker.administrators ?? [],
      audit: broker.audit,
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
