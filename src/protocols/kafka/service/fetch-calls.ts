/** The requests with which brokers find out whether a fetch may begin a child of a growth. */

import { SharedCalls } from "../../../base/algorithms/shared-calls.ts";
import { countdown, ownCall } from "../../../base/call-context.ts";
import { QuireError, toRefusal } from "../../../base/errors.ts";
import { KAFKA_GROUPS_PARTITIONS, KAFKA_GROUPS_TOPIC } from "../../../base/topics/coordinator-topic.ts";
import type { TopicPartition } from "../../../core/cluster/view.ts";
import { brokersOnly } from "../../../server/routing/needs.ts";
import { confirmTopic } from "../../../server/routing/newest-topic.ts";
import type { Routing } from "../../../server/routing/routing.ts";
import type { Claim } from "../state/groups/child-waits.ts";
import { type FetchesQuery, type FoundFetches, isActive } from "../state/groups/fetch-progress.ts";
import { partitionKey } from "../state/groups/inspect-group.ts";
import { kafkaGroupsOf } from "../state/groups/local-kafka-groups.ts";
import { FetchPositions } from "./fetch-positions.ts";

/** Asks one coordinator. */
interface ClaimsRequest extends TopicPartition {
  readonly clientId: string;
  readonly children: readonly TopicPartition[];
}

export interface FoundClaims {
  readonly claims: readonly Claim[];
  /** Whether all coordinators have answered. */
  readonly isComplete: boolean;
}

/** No method rejects. */
export interface FetchCalls {
  readonly positions: FetchPositions;
  /** Asks the coordinators about their members with this client id that have one of the children. */
  findClaims(clientId: string, children: readonly TopicPartition[]): Promise<FoundClaims>;
  /** Asks all connected brokers, because a consumer may read from a follower. */
  findFetches(queries: readonly FetchesQuery[]): Promise<FoundFetches[]>;
}

/** A coordinator asks for fetches before it answers with its claims. */
const FETCHES_MS_MAX = 750;
const CLAIMS_MS_MAX = 2_500;

export function defineFetchCalls(routing: Routing): FetchCalls {
  const { peers, view, clock } = routing;
  const positions = new FetchPositions(clock);
  const row = { writes: false, needs: brokersOnly };
  const askClaims = peers.defineForPartitions<ClaimsRequest, Claim[]>({
    ...row,
    kind: "kafka-claims",
    requestsPerCall: () => KAFKA_GROUPS_PARTITIONS,
    answer: (request) => claimsAt(routing, request),
  });
  const askFetches = peers.defineForBrokers<{ readonly queries: readonly FetchesQuery[] }, FoundFetches[]>({
    ...row,
    kind: "kafka-fetches",
    answer: ({ queries }) => fetchesHere(routing, positions, queries),
  });
  const askCoordinators: FetchCalls["findClaims"] = async (clientId, children) => {
    const call = ownCall(countdown(clock, CLAIMS_MS_MAX));
    const hasGroups = (): boolean => view.topic(KAFKA_GROUPS_TOPIC) !== undefined;
    const failure = hasGroups() ? undefined : await confirmTopic(routing, KAFKA_GROUPS_TOPIC, call).catch(toRefusal);
    if (!hasGroups()) return { claims: [], isComplete: failure === undefined };
    const requests = Array.from({ length: KAFKA_GROUPS_PARTITIONS }, (_, partition) => ({
      topic: KAFKA_GROUPS_TOPIC,
      partition,
      clientId,
      children,
    }));
    const outcomes = await askClaims.each(requests, call).catch(toRefusal);
    if (outcomes instanceof QuireError) return { claims: [], isComplete: false };
    const answers = outcomes.filter((outcome): outcome is Claim[] => !(outcome instanceof QuireError));
    return { claims: answers.flat(), isComplete: answers.length === requests.length };
  };
  // Hundreds of groups may have the default client id. Each question then concerns all of them.
  const claimCalls = new SharedCalls<FoundClaims>();
  return {
    positions,
    findClaims: (clientId, children) =>
      claimCalls.run(JSON.stringify([clientId, children]), () => askCoordinators(clientId, children)),
    async findFetches(queries) {
      const call = ownCall(countdown(clock, FETCHES_MS_MAX));
      const connected = view.brokers().filter(({ nodeId }) => view.isAlive(nodeId));
      const outcomes = await Promise.all(
        connected.map(({ nodeId }) => askFetches(nodeId, { queries }, call).catch(toRefusal)),
      );
      const answers = outcomes.filter((outcome): outcome is FoundFetches[] => !(outcome instanceof QuireError));
      return queries.map((_, at) => ({
        connections: answers.flatMap((answer) => answer[at]?.connections ?? []),
        rivals: answers.flatMap((answer) => answer[at]?.rivals ?? []),
      }));
    },
  };
}

async function claimsAt({ dataPlane, scheduler }: Routing, request: ClaimsRequest): Promise<Claim[]> {
  const coordinator = kafkaGroupsOf(dataPlane).at(request);
  const claims: Promise<Claim[]>[] = [];
  await scheduler.background("groups").each(coordinator.memberships, ([, members]) => {
    const readers = members.readers(request.clientId);
    if (readers.length > 0) claims.push(members.waits.claims(request.children, readers, members));
  });
  return (await Promise.all(claims)).flat();
}

async function fetchesHere(
  { dataPlane, view, scheduler }: Routing,
  positions: FetchPositions,
  queries: readonly FetchesQuery[],
): Promise<FoundFetches[]> {
  const found = queries.map((query) => {
    const id = view.partition(query)?.replicaSetId;
    const connections = id === undefined ? [] : positions.find(query.clientId, id, query.withinMs);
    return { query, connections, rivals: [] as string[] };
  });
  const byPartition = new Map(found.map((each) => [partitionKey(each.query), each]));
  const clientIds = new Set(queries.map(({ clientId }) => clientId));
  for (const { memberships } of kafkaGroupsOf(dataPlane).coordinators()) {
    await scheduler.background("groups").each(memberships, ([groupId, members]) => {
      for (const clientId of clientIds) {
        for (const { clientHost, partitions } of members.readers(clientId).filter(isActive))
          for (const { query, rivals } of partitions.flatMap((at) => byPartition.get(partitionKey(at)) ?? []))
            if (query.groupId !== groupId && query.clientId === clientId) rivals.push(clientHost);
      }
    });
  }
  return found.map(({ connections, rivals }) => ({ connections, rivals }));
}
