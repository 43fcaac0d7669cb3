import type { TestContext } from "node:test";
import type { CallContext } from "../../../src/base/call-context.ts";
import { QuireError } from "../../../src/base/errors.ts";
import { MIB } from "../../../src/base/limits.ts";
import { NoAnswerError } from "../../../src/base/no-answer-error.ts";
import type { BrokerInfo } from "../../../src/core/cluster/view.ts";
import { append } from "../../../src/server/routing/append.ts";
import { awaitVersions } from "../../../src/server/routing/await-brokers.ts";
import { deleteGroup } from "../../../src/server/routing/change-group.ts";
import { readCopy, writeCopy } from "../../../src/server/routing/copies.ts";
import { createRouting } from "../../../src/server/routing/create-routing.ts";
import { describeGroup } from "../../../src/server/routing/describe-group.ts";
import { raiseClusterFeatureLevel } from "../../../src/server/routing/feature-level.ts";
import { fetch } from "../../../src/server/routing/fetch.ts";
import { commitOffsets, committedOffsets } from "../../../src/server/routing/group-offsets.ts";
import { summarizeGroups } from "../../../src/server/routing/list-groups.ts";
import { listOffsets } from "../../../src/server/routing/list-offsets.ts";
import { ProducerIds } from "../../../src/server/routing/producer-ids.ts";
import type { RemoteBroker } from "../../../src/server/routing/remote-broker.ts";
import type { Routing } from "../../../src/server/routing/routing.ts";
import { createTopic, deleteTopic, transferLeader, trim, updateTopic } from "../../../src/server/routing/topics.ts";
import { createLocalBroker } from "../../support/local-broker.ts";
import { noPipes } from "../../support/local-peers.ts";
import { localWrites } from "../../support/local-writes.ts";
import { noWorkChannel } from "../../support/no-queues.ts";
import { noRemoteReads } from "../../support/no-remote-reads.ts";

const noAnswer = new NoAnswerError(new QuireError("BROKER_UNREACHABLE", "the connection was closed"), true);

/** Reaches another broker of the same process by function calls: no protocol, no messages. */
function remoteBroker(routing: Routing, { caller, signal, remainingMs }: CallContext): RemoteBroker {
  const context: CallContext = { caller, signal, remainingMs, forwarded: true };
  const ids = new ProducerIds(routing);
  const { view, groups } = routing;
  return {
    createTopic: (request) => createTopic(routing, request, context),
    updateTopic: (name, change) => updateTopic(routing, name, change, context),
    deleteTopic: (name) => deleteTopic(routing, name, context),
    transferLeader: (at, to) => transferLeader(routing, at, to, context),
    trim: (at, before) => trim(routing, at, before, context),
    raiseFeatureLevel: () => raiseClusterFeatureLevel(routing, context),
    topics: async (names) => names.flatMap((name) => view.topic(name) ?? []),
    append: (request) => append(routing, request, context),
    initProducer: (name) => ids.initNamed(name, context),
    reserveProducerIds: (count) => ids.reserve(count, context),
    fetch: (request) => fetch(routing, request, context),
    readCopy: (request) => readCopy(routing, request, context),
    writeCopy: (request) => writeCopy(routing, request, context),
    listOffsets: (queries) => listOffsets(routing, queries, context),
    commitOffsets: (commits) => commitOffsets(routing, commits, context),
    committedOffsets: (queries) => committedOffsets(routing, queries, context),
    groupStates: async (selection) => {
      const own = groups.groups().filter(({ coordinator }) => coordinator === view.self);
      const summaries = await summarizeGroups(routing, own, selection, context);
      return new Map(summaries.flatMap(({ name, state }) => (state === undefined ? [] : [[name, state]])));
    },
    deleteGroup: (name) => deleteGroup(routing, name, context),
    describeGroup: (name, after) => describeGroup(routing, name, after, context),
    ask: (rpc, request) => routing.peers.answer(rpc, request, context),
    awaitVersions: (versions) => awaitVersions(routing, versions, context),
    changeAccess: (command) => routing.accessAdmin.changeAccess(command),
    newestAccessVersion: () => routing.accessAdmin.newestAccessVersion(),
    listConnections: () => Promise.reject(noAnswer),
    getLoad: () => Promise.reject(noAnswer),
    closeConnection: () => Promise.reject(noAnswer),
  };
}

/**
 * Two brokers that know each other. Broker 2 is the controller and leads the two partitions of `orders`; requests are
 * sent to broker 1.
 */
export function linkBrokers(context: TestContext) {
  const brokers = new Map<number, Routing>();
  /** Requests to other brokers that get no answer. */
  const unanswered = new Set<keyof RemoteBroker>();
  const connect = ({ nodeId }: BrokerInfo, call: CallContext): RemoteBroker => {
    const routing = brokers.get(nodeId);
    if (routing === undefined) throw new Error(`there is no broker ${nodeId}`);
    return new Proxy(remoteBroker(routing, call), {
      get: (broker, method: keyof RemoteBroker) =>
        unanswered.has(method) ? () => Promise.reject(noAnswer) : broker[method],
    });
  };
  const start = (nodeId: number) => {
    const broker = createLocalBroker(context, { nodeId });
    const routing = createRouting(broker, {
      connect,
      dialPipe: noPipes,
      remoteReads: noRemoteReads,
      leaderWaitMsMax: 200,
      forwardedBytesMax: MIB,
      writes: localWrites,
      openWorkChannel: noWorkChannel,
    });
    brokers.set(nodeId, routing);
    broker.view.setAlive(3, false);
    broker.view.addTopic("orders", 2);
    return { ...broker, routing };
  };
  const [asked, leader] = [start(1), start(2)];
  for (const { view } of [asked, leader]) view.controller = leader.view.self;
  const replicas = [0, 1].map((partition) => {
    asked.view.setLeader({ topic: "orders", partition }, 2, 3);
    return leader.lead("orders", partition);
  });
  return { asked, leader, replicas, unanswered };
}
